"""Gives the tests a __main__ without the names of the runner. cProfile.run, pickles and debuggers write there, and pdb empties it."""
import sys
from importlib.util import find_spec, module_from_spec


def as_script() -> None:
    """As under the command pytest. Children that are spawned import the file of the runner, as they would that script."""
    ours = sys.modules["__main__"]
    theirs = sys.modules["__main__"] = type(ours)("__main__")
    vars(theirs).update((name, value) for name, value in vars(ours).items() if name.startswith("__") and name != "__doc__")


def as_unittest() -> None:
    """As under python3 -m unittest. Code may tell by that whether it is being tested, and take other settings then."""
    theirs = sys.modules["__main__"] = module_from_spec(find_spec("unittest.__main__"))  # type: ignore[arg-type]
    vars(theirs).update(__name__="__main__", __builtins__=sys.modules["builtins"], __unittest=True)
