"""A node that runs tasks on this machine, in copies of their bundles, as far as calls of functions need one."""

import contextlib
import json
import os
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Optional
from urllib.parse import urlsplit

from labmesh.blake3 import digest

MAGIC = b"labmesh tree 1\r\n"


class Job:
    """One task and its process."""

    def __init__(self, spec: dict[str, Any], work: Path) -> None:
        self.spec = spec
        self.work = work
        self.cause: Any = None
        self.status = "running"
        config = spec["config"]
        self.process = subprocess.Popen(
            [sys.executable, *config["args"]], cwd=work, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True
        )

    def feed(self) -> None:
        assert self.process.stdin
        try:
            self.process.stdin.write(self.spec["config"].get("stdin", "").encode())
            self.process.stdin.close()
        except BrokenPipeError:
            pass

    def kill(self, status: str, cause: Any = None) -> None:
        self.status, self.cause = status, cause
        subprocess.run(["pkill", "-KILL", "-s", str(self.process.pid)], check=False)

    def ended(self) -> None:
        code = self.process.wait()
        if self.status == "running":
            self.status = "completed" if code == 0 else "failed"
            self.cause = None if code == 0 else "signal" if code < 0 else "exit"


class FakeNode:
    """An HTTP server with the routes that calls use. What a test wants to happen to a task it does to ``jobs``."""

    def __init__(self, test: unittest.TestCase, slots: int = 2, old: Optional[tuple[int, dict[str, str]]] = None) -> None:
        self.chunks: dict[str, bytes] = {}
        self.received = 0
        self.jobs: dict[str, Job] = {}
        self.refuse: list[tuple[int, dict[str, Any]]] = []
        self.slots = slots
        self.old = old
        self._directory = tempfile.TemporaryDirectory()
        self._lock = threading.Lock()
        node = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
                path = urlsplit(self.path).path
                if path.endswith("/attach"):
                    self.close_connection = True
                    self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: labmesh-stdio/1\r\n\r\n")
                    return node.attach(path.split("/")[3], self.rfile, self.wfile)
                status, answer = node.post(path, body)
                self.answer(status, answer)

            def do_GET(self) -> None:
                path = urlsplit(self.path).path
                if path.endswith("/logs"):
                    self.send_response(200)
                    self.end_headers()
                    try:
                        node.follow(path.split("/")[3], self.wfile)
                    except (BrokenPipeError, ValueError):
                        pass  # it has heard enough, or the test is over
                else:
                    self.answer(200, node.get(path))

            def answer(self, status: int, answer: Any) -> None:
                data = json.dumps(answer).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            def log_message(self, *_: Any) -> None:
                pass

        class Server(ThreadingHTTPServer):
            request_queue_size = 128  # on a busy machine more than the usual 5 come before one is taken

        self.server = Server(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        thread = threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()

        def close() -> None:
            self.server.shutdown()
            self.server.server_close()
            thread.join()
            for job in self.jobs.values():
                if job.process.poll() is None:
                    try:
                        os.killpg(job.process.pid, signal.SIGKILL)
                    except ProcessLookupError:
                        pass  # it has just ended
                job.process.wait()
                for pipe in (job.process.stdin, job.process.stdout, job.process.stderr):
                    assert pipe
                    with contextlib.suppress(BrokenPipeError):
                        pipe.close()
            self._directory.cleanup()

        test.addCleanup(close)

    def post(self, path: str, body: bytes) -> tuple[int, Any]:
        if path == "/api/bundles/missing":
            return 200, {"missing": [name for name in json.loads(body)["chunks"] if name not in self.chunks]}
        if path == "/api/bundles/chunks":
            while body:
                size = struct.unpack(">I", body[:4])[0]
                self.chunks[digest(body[4 : 4 + size]).hex()] = body[4 : 4 + size]
                self.received += size
                body = body[4 + size :]
            return 200, {}
        if path == "/api/bundles":
            if any(body[at : at + 32].hex() not in self.chunks for at in range(len(MAGIC) + 24, len(body), 36)):
                return 409, {"error": "some of its chunks are not here"}
            name = digest(body).hex()
            self.chunks[name] = body
            return 200, {"id": name}
        if path == "/api/tasks":
            if self.refuse:
                return self.refuse.pop(0)
            spec = json.loads(body)
            if self.old and "attach" in spec:
                return self.old
            with self._lock:
                name = f"t{len(self.jobs)}"
                work = Path(self._directory.name) / name
                self.unpack(spec["bundle"], work)
                self.jobs[name] = Job(spec, work)
            if "attach" not in spec:
                threading.Thread(target=self.jobs[name].feed).start()
            return 201, {"task_id": name}
        self.jobs[path.split("/")[3]].kill("cancelled", "cancelled")
        return 200, {}

    def get(self, path: str) -> Any:
        if path == "/api/workers":
            return {"workers": [{"worker_id": "w", "status": "active", "slots": self.slots}]}
        name = path.split("/")[3]
        job = self.jobs[name]
        return {
            "task_id": name, "type": "custom", "status": job.status, "cause": job.cause, "worker_id": "w",
            "started": "2026-11-23T21:59:29Z", "error": f"it is {job.status}: {job.cause}",
        }

    def attach(self, name: str, source: Any, to: Any) -> None:
        """Give a program what the other side sends, as ``labmesh-stdio/1`` has it."""
        program = self.jobs[name].process
        assert program.stdin
        to.write(struct.pack(">cQI", b"h", 0, 1) + b"1")
        try:
            while True:
                head = source.read(13)
                if len(head) < 13:
                    return
                kind, at, length = struct.unpack(">cQI", head)
                data = source.read(length)
                if kind == b"d":
                    program.stdin.write(data)
                    program.stdin.flush()
                    to.write(struct.pack(">cQI", b"g", at + length, 0))
                if kind == b"e":
                    program.stdin.close()
                    return
        except (BrokenPipeError, ConnectionResetError):
            pass  # one of them has gone

    def follow(self, name: str, to: Any) -> None:
        job, at = self.jobs[name], 0
        assert job.process.stderr
        while True:
            data = os.read(job.process.stderr.fileno(), 1 << 16)
            if not data:
                break
            to.write(b"data 1 %d %d\n" % (at, len(data)) + data)
            at += len(data)
        job.ended()
        to.write(b"end 1 %d 0\n" % at)

    def unpack(self, name: str, to: Path) -> None:
        manifest = self.chunks[name]
        assert manifest.startswith(MAGIC)
        files, size, index, chunks = struct.unpack(">IQQI", manifest[len(MAGIC) : len(MAGIC) + 24])
        rest = manifest[len(MAGIC) + 24 :]
        stream = b"".join(self.chunks[rest[i * 36 : i * 36 + 32].hex()] for i in range(chunks))
        assert len(stream) == size + index
        at, listed, before, count = 0, stream[size:], b"", 0

        def number() -> int:
            nonlocal listed
            n = shift = 0
            while True:
                byte, listed = listed[0], listed[1:]
                n |= (byte & 0x7F) << shift
                shift += 7
                if byte < 0x80:
                    return n

        def text(n: int) -> bytes:
            nonlocal listed
            found, listed = listed[:n], listed[n:]
            return found

        while listed:
            kind = text(1)
            same = number()
            path = before[:same] + text(number())
            assert before.replace(b"/", b"\0") < path.replace(b"/", b"\0"), (before, path)
            target = to / os.fsdecode(path)
            target.parent.mkdir(parents=True, exist_ok=True)
            if kind == b"l":
                target.symlink_to(os.fsdecode(text(number())))
            else:
                length = number()
                target.write_bytes(stream[at : at + length])
                at += length
            before, count = path, count + 1
        assert (at, count) == (size, files)
