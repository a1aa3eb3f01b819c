"""Says which ports an interpreter uses: others of its suite on this machine may want the same."""
import errno
import re
import sys
from _thread import get_ident
from _weakref import ref
from functools import partial, update_wrapper, wraps
from types import MethodType

from labmesh_events import Events, unseen

TYPE_CHECKING = False  # unittest starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Callable

THIS_MACHINE = ("127.", "localhost", "::", "0.0.0.0")  # how its addresses begin
IN_COMMAND = re.compile(r" (?:--(?:\w+-)*port[= ]|--(?:bind|listen)[= ]\S*:|(?:http\.server|runserver) (?:\S*:)?)([1-9]\d{1,4})\b")
NAMED_MAX = 32  # ports in the commands of one interpreter


class Commands:
    """Says which ports the commands of tests name. Such a program may be a server that fails to start where nobody reads it, or a
    client: so the port counts as reached, and whoever listens there decides."""

    def __init__(self, events: Events) -> None:
        self._events = events
        self._said: set[int] = set()

    def hear(self, line: str) -> None:
        for port in map(int, IN_COMMAND.findall(line)):
            if port < 1 << 16 and port not in self._said and len(self._said) < NAMED_MAX:
                self._said.add(port)
                self._events.write("reached", port=port)


class Method(partial):
    """Stands for a method that is written in C. For a function in its place, the autospec of unittest.mock would expect self among the arguments."""

    unseen()

    def __get__(self, instance: object, _: object = None) -> object:
        return self if instance is None else MethodType(self.func, instance)

    def __reduce__(self) -> "tuple[object, ...]":
        return getattr, (sys.modules["socket"].socket, self.func.__name__)


def watch_ports(events: Events) -> bool:
    """Says when a port is in use that this interpreter never had. A server in a thread dies of that quietly, and tests wait for it
    for ever, or talk to that of another interpreter. Others first look whether one answers there: so it also says which fixed ports
    it binds, and which it has reached. Returns False while nobody has imported socket: a suite may have its own modules with the names
    of those that it needs."""
    sockets = getattr(sys.modules.get("socket"), "socket", None)
    if type(sockets) is not type or sockets.__module__ != "socket" or "bind" in vars(sockets) or not hasattr(sockets, "bind"):
        return False
    unseen()
    plain, name_of, had, refused = sockets.bind, sockets.getsockname, set(), {}  # type: ignore[attr-defined]  # the last port and its socket, by thread
    reached = set()

    def port_of(args: tuple) -> "int | None":
        """That of the address among the arguments of bind or connect."""
        return args[0][1] if args and isinstance(args[0], tuple) and len(args[0]) > 1 and isinstance(args[0][1], int) else None

    @wraps(plain)
    def bind(self: object, *args: object, **named: object) -> None:
        __tracebackhide__ = True
        port = port_of(args)
        try:
            plain(self, *args, **named)
        except OSError as e:
            if e.errno == errno.EADDRINUSE and port and port not in had:
                refused[get_ident()] = port, ref(self)
                events.write("taken")
            raise
        if port is None:
            return
        before, of = refused.pop(get_ident(), (port, None))
        if abs(before - port) == 1 or before != port and of and of() is self:  # it counts to a free one, or takes any
            events.write("next port")
        if port and port not in had:
            events.write("binds", port=port)
        had.add(port or name_of(self)[1])

    def watched(connect: "Callable[..., object]") -> "Callable[..., object]":
        @wraps(connect)
        def connects(self: object, *args: object, **named: object) -> object:
            __tracebackhide__ = True
            try:
                failed, port = connect(self, *args, **named), port_of(args)
            except OSError as e:
                e.__traceback__ = None  # from Python 3.11 on it is without this frame then
                raise
            if not failed and port and port not in had and port not in reached and str(args[0][0]).startswith(THIS_MACHINE):  # type: ignore[index]
                reached.add(port)
                events.write("reached", port=port)
            return failed

        return connects

    wrappers = {name: watched(getattr(sockets, name)) for name in ("connect", "connect_ex") if name not in vars(sockets)}
    wrappers["bind"] = bind
    for name, wrapper in wrappers.items():
        setattr(sockets, name, update_wrapper(Method(wrapper), wrapper))
    return True
