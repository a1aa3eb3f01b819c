"""Has the interpreters of a suite agree where chance orders its tests."""
import contextlib
import re
from typing import TYPE_CHECKING, Callable

from labmesh_events import kin_of, unsteady

if TYPE_CHECKING:
    from pytest import Config, Item, Metafunc

ADDRESS = re.compile(r" at 0x[0-9a-f]+")


class Chance:
    """A plugin of pytest. The seed is the same for a whole run of a suite, and "" for a chunk of none."""

    def __init__(self, seed: str) -> None:
        self._seed = seed
        self._collected: list[Item] = []

    def pytest_cmdline_main(self, config: "Config") -> None:
        """Gives pytest-randomly and pytest-random-order one seed, as pytest-xdist does, unless they were given one."""
        if self._seed and getattr(config.option, "randomly_seed", None) in ("default", "last"):  # the cache with the last one is not here
            config.option.randomly_seed = int(self._seed)
        if self._seed and str(getattr(config.option, "random_order_seed", None)).startswith("default:"):
            config.option.random_order_seed = "default:" + self._seed

    def pytest_generate_tests(self, metafunc: "Metafunc") -> None:
        """Sorts a set of parameters that pytest numbers. Its order follows from addresses, or from the path of the copy."""
        for mark in metafunc.definition.iter_markers("parametrize"):
            values = mark.args[1] if len(mark.args) == 2 else None
            if isinstance(values, (set, frozenset)) and "ids" not in mark.kwargs and not all(isinstance(v, (str, bytes, int, float)) for v in values):
                with contextlib.suppress(Exception):  # of a repr
                    object.__setattr__(mark, "args", (mark.args[0], sorted(values, key=looks)))

    def pytest_itemcollected(self, item: "Item") -> None:
        self._collected.append(item)

    def unshuffle(self, items: "list[Item]", name: "Callable[[Item], str]") -> None:
        """Puts tests back in their order among themselves that others find by their place in a function. Else one might run for
        another, and that one never."""
        collected, self._collected = self._collected, []
        rest = iter(collected)
        if all(item in rest for item in items):  # some may be deselected
            return
        kin: dict[str, list[int]] = {}
        for at, item in enumerate(items):
            kin.setdefault(kin_of(name(item)), []).append(at)
        by_place = [places for places in kin.values() if len(places) > 1 and any(unsteady(name(items[at])) for at in places)]
        rank = {item: at for at, item in enumerate(by_fixtures(collected) if by_place else ())}
        for places in by_place:
            for at, item in zip(places, sorted((items[at] for at in places), key=lambda item: rank.get(item, len(rank)))):
                items[at] = item

    def note(self, config: "Config") -> str:
        """What a failure ends in that may come from the order, or from the seed."""
        option = vars(config.option)
        if isinstance(option.get("randomly_seed"), int):
            return "\n--- pytest had --randomly-seed=%d ---" % option["randomly_seed"]
        given = any(not str(option.get(name, "default:")).startswith("default:") for name in ("random_order_bucket", "random_order_seed"))  # each turns it on
        if "random_order_seed" in option and (given or option.get("random_order_enabled")):
            return "\n--- pytest had --random-order-seed=%s ---" % str(option["random_order_seed"]).replace("default:", "")
        return ""


def looks(value: object) -> str:
    """What tells a value from others, in each interpreter alike."""
    return ADDRESS.sub("", repr((value, getattr(value, "__dict__", None) if type(value).__repr__ is object.__repr__ else None)))


def by_fixtures(items: "list[Item]") -> "list[Item]":
    """Tests in pytest's own order, in which shared fixtures with parameters are set up least often."""
    try:
        from _pytest.fixtures import reorder_items

        return list(reorder_items(items))
    except Exception:  # it is pytest's own
        return items
