"""Has pytest print the dots of fast tests several at once. Each write wakes the worker, which costs more than many a test."""
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import TextIO

    from pytest import Config

DOTS_EVERY = 0.1  # seconds


class Dots:
    """Stands for the stream that pytest prints to. What it holds back comes before the next text."""

    def __init__(self, stream: "TextIO", clock: "Callable[[], float]") -> None:
        self._stream, self._clock = stream, clock
        self._held, self._due = "", 0.0
        self.flush = stream.flush

    def __getattr__(self, name: str) -> object:
        return getattr(self._stream, name)

    def write(self, text: str) -> int:
        if text in (".", "s") and self._clock() < self._due:
            self._held += text
            return 1
        held, self._held, self._due = self._held, "", self._clock() + DOTS_EVERY
        if held:
            self._stream.write(held)  # by itself: pytest writes a text again that cannot be encoded
        return self._stream.write(text)


def gather_dots(config: "Config", clock: "Callable[[], float]") -> None:
    """Not where tests print between the dots."""
    writer = getattr(config.pluginmanager.get_plugin("terminalreporter"), "_tw", None)
    if writer is not None and hasattr(writer, "_file") and getattr(config.option, "capture", "") in ("fd", "sys"):
        writer._file = Dots(writer._file, clock)
