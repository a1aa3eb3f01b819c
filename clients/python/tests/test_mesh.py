import asyncio
import contextlib
import importlib
import io
import os
import signal
import subprocess
import sys
import tempfile
import textwrap
import threading
import time
import unittest
from concurrent.futures import CancelledError, as_completed, wait
from functools import partial
from pathlib import Path
from typing import Any, Callable, Optional
from unittest import mock

import labmesh
from labmesh import Mesh
from labmesh.calls import shipment

from . import called
from .fake_node import FakeNode

PACKAGE = Path(__file__).resolve().parent.parent


def until(true: Callable[[], Any], seconds: float = 30.0) -> Any:
    deadline = time.monotonic() + seconds
    while not true():
        if time.monotonic() > deadline:
            raise AssertionError("it has not come true")
        time.sleep(0.01)


class Case(unittest.TestCase):
    old: Optional[tuple[int, dict[str, str]]] = None

    def mesh(self, slots: int = 2, **options: Any) -> Mesh:
        self.node = FakeNode(self, slots, self.old)
        mesh = Mesh(client=self.client(), **{"bundle": PACKAGE, "progress": False, **options})
        self.addCleanup(mesh.shutdown)
        self.addCleanup(mesh.cancel)
        return mesh

    def client(self) -> labmesh.Client:
        return labmesh.Client(self.node.url, "key", patience=2)


class Calls(Case):
    def test_results_come_in_order_and_many_calls_share_a_task(self) -> None:
        mesh = self.mesh()
        self.assertEqual(list(mesh.map(called.square, range(1000))), [x * x for x in range(1000)])
        self.assertLess(len(self.node.jobs), 30)
        self.assertEqual({job.spec["name"] for job in self.node.jobs.values()}, {"square"})

    def test_it_is_an_executor(self) -> None:
        mesh = self.mesh()
        calls = [mesh.submit(called.pause, s) for s in (0.01, 0.02)]
        self.assertEqual({c.result() for c in as_completed(calls)}, {0.01, 0.02})
        self.assertEqual(len(wait(calls).done), 2)

        async def two() -> Any:
            return await asyncio.gather(
                asyncio.wrap_future(mesh.submit(called.square, 3)), asyncio.get_running_loop().run_in_executor(mesh, called.square, 4)
            )

        self.assertEqual(asyncio.run(two()), [9, 16])
        with self.assertRaises(TimeoutError if sys.version_info >= (3, 11) else Exception):
            next(mesh.map(called.pause, [5], timeout=0.1))
        mesh.shutdown(wait=False)
        with self.assertRaisesRegex(RuntimeError, "cannot schedule new futures after shutdown"):
            mesh.submit(called.square, 1)

    def test_a_buffer_bounds_how_far_ahead_calls_are(self) -> None:
        mesh, taken = self.mesh(), []

        def numbers() -> Any:
            for n in range(20):
                taken.append(n)
                yield n

        results = mesh.map(called.square, numbers(), buffersize=3)
        self.assertEqual((next(results), len(taken)), (0, 4))
        self.assertEqual(list(results), [x * x for x in range(1, 20)])
        for wrong, error in ((0, ValueError), ("2", TypeError)):
            with self.assertRaises(error):
                mesh.map(called.square, [1], buffersize=wrong)  # type: ignore[arg-type]

    def test_what_a_call_raises_has_its_traceback(self) -> None:
        mesh = self.mesh()
        with self.assertRaises(ValueError) as caught:
            list(mesh.map(called.fail, range(4)))
        self.assertEqual(caught.exception.args, ("two", 2))
        self.assertIn('raise ValueError("two", x)', str(caught.exception.__cause__))
        self.assertNotIn("labmesh_remote.py", str(caught.exception.__cause__))
        with self.assertRaisesRegex(labmesh.RemoteError, "OddError: odd"):
            mesh.submit(called.fail_oddly).result()

    def test_a_call_that_ends_its_interpreter_costs_no_other_its_result(self) -> None:
        mesh = self.mesh(max_workers=1)
        got = [c.exception() or c.result() for c in [mesh.submit(called.crash, n) for n in range(6)]]
        self.assertEqual([got[n] for n in (0, 2, 4)], [0, 2, 4])
        for n, text in ((1, "SIGSEGV"), (3, "exit code 7"), (5, "exit code 0|ended its interpreter")):
            self.assertIsInstance(got[n], labmesh.CrashedError)
            self.assertRegex(str(got[n]), text)

    def test_calls_do_not_wait_for_a_long_one(self) -> None:
        mesh = self.mesh()
        began = time.monotonic()
        calls = [mesh.submit(called.pause, s) for s in (3, *[0.01] * 20)]
        wait(calls[1:])
        self.assertFalse(calls[0].done(), time.monotonic() - began)

    def test_a_call_has_its_time(self) -> None:
        mesh = self.mesh(timeout_seconds=0.3)
        calls = [mesh.submit(called.pause, s) for s in (0.01, 20, 0.02)]
        self.assertEqual((calls[0].result(), calls[2].result()), (0.01, 0.02))
        self.assertIsInstance(calls[1].exception(), TimeoutError)

    def test_what_calls_print_is_printed_here(self) -> None:
        mesh, out = self.mesh(), io.StringIO()
        with contextlib.redirect_stdout(out):
            list(mesh.map(called.speak, range(3)))
        self.assertEqual(sorted(out.getvalue().splitlines()), ["call 0", "call 1", "call 2"])

    def test_answers_may_be_large_and_break_off(self) -> None:
        mesh = self.mesh(max_workers=1)
        got = [c.exception() or len(c.result()) for c in [mesh.submit(called.large, n) for n in range(4)]]
        self.assertEqual([got[n] for n in (0, 1, 3)], [1_000_000] * 3)
        self.assertRegex(str(got[2]), "killed by SIGKILL: perhaps memory ran out")

    def test_large_arguments_are_sent_once(self) -> None:
        mesh = self.mesh()
        mesh.submit(called.square, 1).result()
        before, big = self.node.received, os.urandom(90_000)
        self.assertEqual([mesh.submit(called.length, big, n).result()[:2] for n in range(3)], [(90_000, n) for n in range(3)])
        self.assertEqual(mesh.submit(called.length, big, 1, more=big).result(), (90_000, 1, True))
        self.assertEqual([n for _, n, _ in mesh.map(partial(called.length, big), range(5))], list(range(5)))
        self.assertLess(self.node.received - before, 250_000)  # by itself, and as a part of the function
        self.assertEqual([size for size, _, _ in mesh.map(called.length, [os.urandom(80_000)] * 2, range(2))], [80_000] * 2)

    def test_interpreters_go_on_with_what_they_have(self) -> None:
        mesh = self.mesh(slots=1)
        self.assertEqual(len({mesh.submit(called.process, n).result() for n in range(20)}), 1)

    def test_a_module_that_was_edited_is_loaded_again(self) -> None:
        with tempfile.TemporaryDirectory() as directory, mock.patch.object(shipment, "LOOK_SECONDS", 0), mock.patch.object(sys, "path", [directory, *sys.path]):
            module = Path(directory) / "edited.py"
            module.write_text("def word(): return 'old'")
            function = importlib.import_module("edited").word
            mesh = self.mesh(slots=1, bundle=directory)
            self.assertEqual(mesh.submit(function).result(), "old")
            Path(directory, "notes.txt").write_text("no module")
            self.assertEqual(mesh.submit(function).result(), "old")
            self.assertEqual(len(self.node.jobs), 1)
            module.write_text("def word(): return 'new one'")
            self.assertEqual(mesh.submit(function).result(), "new one")
            mesh.shutdown()

    def test_options_are_fields_of_the_task(self) -> None:
        mesh = self.mesh(labels={"sweep": "one"})
        mesh.options(gpus=1, where="memory_gb > 1", name="train").submit(called.square, 2).result()
        list(mesh.map(called.square, [1], cpus=2))
        one, two = (job.spec for job in self.node.jobs.values())
        self.assertEqual((one["requirements"], one["name"]), ({"gpus": 1, "where": "memory_gb > 1", "tools": ["python3"]}, "train"))
        self.assertEqual((two["requirements"]["cpus"], two["labels"]), (2, {"sweep": "one"}))
        with self.assertRaisesRegex(TypeError, "did you mean gpus"):
            mesh.map(called.square, [1], gpu=1)

    def test_what_must_be_installed_is_said_to_the_mesh(self) -> None:
        mesh = self.mesh(requirements=["numpy>=1.26", "pandas"], python="3.12")
        mesh.submit(called.square, 2).result()
        job = self.node.jobs["t0"]
        self.assertEqual(job.spec["environment"]["python"], "3.12")
        (file,) = job.spec["environment"]["files"]
        self.assertEqual((job.work / file).read_text(), "numpy>=1.26\npandas\n")


class OldMesh(Case):
    """Nodes of earlier versions cannot write to programs that run: each batch of calls has a task of its own."""

    old = 400, {"error": "Unknown field: attach", "field": "attach"}
    test_results = Calls.test_results_come_in_order_and_many_calls_share_a_task
    test_crashes = Calls.test_a_call_that_ends_its_interpreter_costs_no_other_its_result
    test_long_calls = Calls.test_calls_do_not_wait_for_a_long_one
    test_large_arguments = Calls.test_large_arguments_are_sent_once


class UpgradingMesh(Case):
    """A node that was upgraded before others knows more than it may do."""

    old = 503, {"error": "the mesh is at feature level 12 until all of its replicas have been upgraded, and submit_task.v1 is of level 13"}
    test_results = Calls.test_results_come_in_order_and_many_calls_share_a_task


class Losses(Case):
    def test_calls_of_a_lost_machine_are_made_again(self) -> None:
        mesh = self.mesh()
        with tempfile.TemporaryDirectory() as directory:
            calls = [mesh.submit(called.append, f"{directory}/{n}") for n in range(3)]
            slow = mesh.submit(called.pause, 1.5)
            self.assertEqual([c.result() for c in calls], [1, 1, 1])
            until(slow.running)
            for job in list(self.node.jobs.values()):
                if job.process.poll() is None:
                    job.kill("failed", "worker_lost")
            self.assertEqual(slow.result(), 1.5)
            self.assertEqual([len(Path(f"{directory}/{n}").read_bytes()) for n in range(3)], [1, 1, 1])

    def test_with_one_attempt_a_call_is_not_made_again(self) -> None:
        mesh = self.mesh(max_attempts=1)
        call = mesh.submit(called.pause, 30)
        until(call.running)
        self.node.jobs["t0"].kill("failed", "worker_lost")
        with self.assertRaisesRegex(labmesh.CrashedError, "may have begun on w"):
            call.result(30)

    def test_a_task_that_is_killed_whole_costs_one_call(self) -> None:
        mesh = self.mesh(max_workers=1)
        mesh.submit(called.square, 1).result()
        calls = [mesh.submit(called.pause, s) for s in (30, 0.01, 0.02)]
        until(calls[0].running)
        list(self.node.jobs.values())[-1].kill("failed", "oom")
        self.assertIsInstance(calls[0].exception(30), labmesh.CrashedError)
        self.assertEqual([c.result(30) for c in calls[1:]], [0.01, 0.02])

    def test_a_bundle_that_is_gone_is_sent_again(self) -> None:
        mesh = self.mesh()
        mesh.submit(called.square, 1).result()
        self.node.chunks.clear()
        self.node.refuse.append((400, {"error": "no node has it", "field": "bundle"}))
        self.assertEqual(mesh.submit(called.square, 3).result(30), 9)

    def test_a_refusal_is_what_the_call_raises(self) -> None:
        mesh = self.mesh()
        self.node.refuse += [(400, {"error": "where: no such name", "field": "where"})] * 2
        with self.assertRaisesRegex(labmesh.InvalidError, "no such name"):
            mesh.submit(called.square, 3).result(30)


class Cancelling(Case):
    def test_an_exception_that_leaves_the_block_cancels_all_calls(self) -> None:
        mesh = self.mesh()
        with self.assertRaises(KeyError), mesh:
            calls = [mesh.submit(called.pause, 60) for _ in range(9)]
            until(lambda: any(c.running() for c in calls))
            raise KeyError
        self.assertTrue(all(c.done() for c in calls))
        for call in calls:
            with self.assertRaises(CancelledError):
                call.result()
        until(lambda: all(job.process.poll() is not None for job in self.node.jobs.values()))

    def test_a_call_that_waits_can_be_cancelled_and_one_that_runs_cannot(self) -> None:
        mesh = self.mesh(max_workers=1)
        first, second = mesh.submit(called.pause, 0.5), mesh.submit(called.square, 2)
        until(first.running)
        self.assertEqual((first.cancel(), second.cancel(), second.cancelled()), (False, True, True))
        self.assertEqual(first.result(), 0.5)

    def test_who_takes_no_more_results_cancels_the_rest(self) -> None:
        mesh = self.mesh(max_workers=1)
        results = mesh.map(called.pause, [0.01, *[1] * 50])
        next(results)
        results.close()  # type: ignore[attr-defined]
        began = time.monotonic()
        mesh.shutdown()
        self.assertLess(time.monotonic() - began, 20)


SCRIPT = """
    import sys
    {before}
    from labmesh import Mesh
    factor = 3

    class Pair:
        def __init__(self, x): self.x = x

    def triple(x): return Pair(x.x * factor)

    if __name__ == "__main__":
        with Mesh(sys.argv[1], "key", progress=False) as mesh:
            {run}
"""


class Scripts(Case):
    """Functions of the program itself."""

    def run_script(self, run: str, before: str = "", **options: Any) -> "subprocess.CompletedProcess[str]":
        node = FakeNode(self)
        with tempfile.TemporaryDirectory() as directory:
            script = Path(directory) / "sums.py"
            script.write_text(textwrap.dedent(SCRIPT.format(run=run, before=before)))
            env = {**os.environ, "PYTHONPATH": str(PACKAGE)}
            return subprocess.run([sys.executable, str(script), node.url], env=env, cwd=directory, capture_output=True, text=True, timeout=60, **options)

    def test_functions_and_classes_of_the_script(self) -> None:
        run = "print([(type(p) is Pair, p.x) for p in mesh.map(triple, [Pair(1), Pair(2)])])"
        for before in ("", 'sys.modules["cloudpickle"] = None'):  # with the package, where it is installed, and without
            done = self.run_script(run, before)
            self.assertEqual((done.stdout, done.stderr), ("[(True, 3), (True, 6)]\n", ""), before)

    def test_lambdas_need_cloudpickle(self) -> None:
        done = self.run_script("mesh.submit(lambda: 1).result()", 'sys.modules["cloudpickle"] = None')
        self.assertIn("install the package cloudpickle", done.stderr)

    def test_a_script_without_a_guard_is_told(self) -> None:
        before = 'sys.modules["cloudpickle"] = None; import labmesh; labmesh.Mesh("http://127.0.0.1:1", "key")'
        done = self.run_script("mesh.submit(triple, Pair(1)).result()", before)
        self.assertIn('put what makes them below `if __name__ == "__main__":`', done.stderr)

    def test_an_interrupt_cancels_everything_and_says_so(self) -> None:
        node = FakeNode(self)
        program = "import time, sys; from labmesh import Mesh; m = Mesh(sys.argv[1], 'key'); f = [m.submit(time.sleep, 60) for _ in range(5)]; print('go', flush=True); time.sleep(60)"
        program = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler); " + program  # a shell has a background job ignore it
        env = {**os.environ, "PYTHONPATH": str(PACKAGE)}
        with subprocess.Popen([sys.executable, "-c", program, node.url], env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            assert process.stdout and process.stderr
            process.stdout.readline()
            until(lambda: node.jobs)
            process.send_signal(signal.SIGINT)
            said = process.stderr.read()
        self.assertIn("labmesh: interrupted: 5 calls cancelled", said)
        self.assertIn("KeyboardInterrupt", said)
        until(lambda: all(job.process.poll() is not None for job in node.jobs.values()))


class Threads(Case):
    def test_many_threads_may_submit(self) -> None:
        mesh, results = self.mesh(), []

        def use() -> None:
            results.append(sum(mesh.map(called.square, range(50))))

        threads = [threading.Thread(target=use) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(results, [sum(x * x for x in range(50))] * 8)


if __name__ == "__main__":
    unittest.main()
