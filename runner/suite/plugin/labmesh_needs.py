"""Runs what tests depend on before them, where another interpreter may have run it.

pytest-dependency skips a test unless what it depends on has passed in the same interpreter. So that comes first here too,
and without a verdict of its own: it has that where it is run for its own sake. The same goes for the examples of a
document, each of which goes on from those before it.
"""
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

    from pytest import Item

EXAMPLES = ("SybilItem", "IPyNbCell")  # as Sybil and nbval call their tests


def tied(items: "list[Item]", id_of: "Callable[[Item], str]") -> "list[set[str]]":
    """Sets of files that have tests of one xdist_group, also by way of others."""
    groups: dict[str, set[str]] = {}
    for item in items:
        for mark in item.iter_markers("xdist_group") if "xdist_group" in item.keywords else ():
            name = mark.args[0] if mark.args else mark.kwargs.get("name", "default")
            groups.setdefault(str(name), set()).add(id_of(item).partition("::")[0])
    sets: list[set[str]] = []
    for files in groups.values():
        if len(files) > 1:
            sets = [other for other in sets if not other & files] + [files.union(*(other for other in sets if other & files))]
    return sets


class Needs:
    def __init__(self, config):
        self.manager = None
        plugin = config.pluginmanager.get_plugin("dependency")
        if plugin is not None:
            self.manager = getattr(plugin, "DependencyManager", None)
            self.asks = getattr(plugin, "depends", None)  # a function by which tests depend on others as they run
        self.places, self.named, self.ran = {}, {}, set()
        self.follows = {}  # of each example, the one before it in its document

    def know(self, items):
        """Takes all tests that were collected, in their order."""
        last = {}
        for item in items:
            if type(item).__name__ in EXAMPLES:
                self.follows[item], last[item.parent] = last.get(item.parent), item
        if self.manager is None or not any(item.get_closest_marker("dependency") for item in items):
            self.manager = None
            return
        for at, item in enumerate(items):
            self.places[item] = at
            marker = item.get_closest_marker("dependency")
            for scope, kind in self.manager.ScopeCls.items():
                holder = item.getparent(kind)
                if holder is not None:
                    own = item.nodeid.split("::", {"module": 1, "class": 2}.get(scope, 0))[-1]
                    self.named.setdefault((scope, holder), {}).setdefault(marker and marker.kwargs.get("name") or own, []).append(item)

    def before(self, item):
        """The tests that are to run before one, in their order, but for those that have."""
        if item in self.follows:
            return self._examples_before(item)
        if self.manager is None:
            return []
        found = set()
        self._find(item, found)
        self.ran.update(found, [item])
        return sorted(found, key=self.places.get)

    def _examples_before(self, item: object) -> list:
        found, one = [], self.follows[item]
        while one is not None and one not in self.ran:
            found.append(one)
            one = self.follows[one]
        self.ran.update(found, [item])
        return found[::-1]

    def _find(self, item, found):
        marker = item.get_closest_marker("dependency")
        names, scope = (), "module"
        if marker is not None:
            names, scope = marker.kwargs.get("depends") or (), marker.kwargs.get("scope", "module")
        among = self.named.get((scope, item.getparent(self.manager.ScopeCls.get(scope, object))), {})
        needed = [one for name in names for one in among.get(name, ())]
        if self.asks is not None and getattr(getattr(item, "module", None), "depends", None) is self.asks:
            needed += [one for some in self.named[("module", item.getparent(self.manager.ScopeCls["module"]))].values() for one in some if one.get_closest_marker("dependency")]
        for one in needed:
            if one not in self.ran and one not in found and self.places[one] < self.places[item]:
                found.add(one)
                self._find(one, found)
