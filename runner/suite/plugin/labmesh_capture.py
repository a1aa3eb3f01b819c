"""What pytest captures of the output of tests."""
import contextlib
import os

CAPTURE_MAX = 1 << 20  # bytes of captured output that are kept, from its beginning and its end each


def bound_capture():
    """Keeps a test that prints without end from filling the memory: of what it
    printed, only the beginning and the end are read back. A test that reads it itself, by capfd, gets all."""
    try:
        from _pytest.capture import CaptureManager, FDCapture

        plain, read, reports = FDCapture.snap, CaptureManager.read_global_capture, []
        fstat = os.fstat  # which tests may replace

        def read_for_report(self: CaptureManager) -> object:
            reports.append(self)
            try:
                return read(self)
            finally:
                reports.pop()

        def snap(self):
            try:
                self.tmpfile.flush()
                f = self.tmpfile.buffer
                size = fstat(f.fileno()).st_size
                if reports and not size:
                    return ""  # as after most phases: pytest takes many times as long to find that out
                if reports and size > 2 * CAPTURE_MAX:
                    f.seek(0)
                    head = f.read(CAPTURE_MAX)
                    f.seek(size - CAPTURE_MAX)
                    tail = f.read(CAPTURE_MAX)
                    self.tmpfile.seek(0)
                    self.tmpfile.truncate()
                    mark = "\n[labmesh: %d bytes left out here]\n" % (size - len(head) - len(tail))
                    return head.decode("utf-8", "replace") + mark + tail.decode("utf-8", "replace")
            except Exception:
                pass
            return plain(self)

        FDCapture.snap, CaptureManager.read_global_capture = snap, read_for_report
    except Exception:
        pass


def name_capture(beside: str) -> None:
    """Has pytest capture into files that outlast the interpreter: a test that ends it, or hangs, may have printed why.
    pycaptured.go reads them."""
    with contextlib.suppress(ImportError, AttributeError, KeyError):  # these are pytest's own
        from _pytest import capture

        module, manager, names = vars(capture), capture.CaptureManager, [beside + ".stdout", beside + ".stderr"]
        start, unnamed = manager.start_global_capturing, module["TemporaryFile"]

        def named(**how: int) -> object:
            try:
                return open(os.open(names.pop(0), os.O_RDWR | os.O_CREAT | os.O_TRUNC, 0o666), "rb+", buffering=0)
            except (IndexError, OSError):
                return unnamed(**how)

        def first_start(self: capture.CaptureManager) -> None:
            manager.start_global_capturing, module["TemporaryFile"] = start, named  # type: ignore[method-assign]
            try:
                start(self)
            finally:
                module["TemporaryFile"] = unnamed

        manager.start_global_capturing = first_start  # type: ignore[method-assign]
