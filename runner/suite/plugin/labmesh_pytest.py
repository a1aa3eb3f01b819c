"""Runs or collects pytest tests by a plan, and says as an event what became of each.

Started as a program: python3 labmesh_pytest.py plan.json [ARGUMENT...]. It needs
no place on PYTHONPATH, so nothing of it is seen by tests or by what they start.
"""
import copy
import os
import re
import sys
from collections import Counter
from contextlib import ExitStack
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator
    from types import ModuleType
    from typing import Any

    from _pytest.fixtures import FixtureDef, SubRequest
    from pytest import Collector, Config, Item, Parser, Session, TestReport

    from labmesh_events import Events
    from labmesh_machine import Vocabulary

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)
if __name__ == "__main__":  # children that are spawned import this file too
    import labmesh_eager as eager

    eager.begin()
    from labmesh_compiled import keep_compiled, keep_ours, keep_rewritten

    keep_ours()
from labmesh_capture import CAPTURE_MAX, bound_capture, name_capture
from labmesh_exit import leave, note_threads
from labmesh_names import Names, measure_without, only, places_of, rename, without
from labmesh_order import Order, tear_down
from labmesh_progress import gather_dots
from labmesh_reports import final, judge, properties, reason, sections, subtest
from labmesh_seat import Seat, feeds_workers, leave_unspread, shown
from labmesh_setups import exits_as_skips, keep_exit, sets_up
from labmesh_shared import excuses, fixture_line, shared_by, stints, takes_down
from labmesh_status import FAIL_FAST, Status, deselected, told_to_stop
from labmesh_typed import Typed

sys.path.remove(HERE)

REASON_MAX = 1000  # characters
IN_USE = re.compile(r"already in use|EADDRINUSE|ort \d+ (is )?(in use|not free)")  # in what a test has printed
NO_TESTS = 5  # exit code of pytest
WARNINGS_MAX, WARNING_MAX = 100, 300  # of one interpreter, and characters of each


class Plugin:
    def __init__(self, pytest, helpers, plan, events, watch, chance, fixtures, make_claims):
        self.pytest = pytest
        self.helpers = helpers
        self.plan = plan
        self.events = events
        self.stack = helpers.open_stack(plan)
        helpers.dump_when_late(plan, self.stack)
        self.reports = []  # of the test at hand
        self.earlier = 0  # how many of them are failures in tries before its last
        self.beside, self.unannounced = {}, {}  # and of those that a plugin runs itself, perhaps several at once: with a start, and without
        self.watch = watch
        self.chance = chance
        self.fixtures = fixtures
        self.finished = None  # its run, once a try of it has ended
        self.said = False  # whether there was a start or a report of it
        self.within = False  # pytest's own protocol for a test; plugins may run tests without
        self.silent = {}  # tests that a plugin took and said nothing of
        self.share = plan.get("share")
        self.ids = {}  # how others know the tests, by what pytest calls them: that may depend on the machine, and tests may look at it
        self.names = {}  # and by their objects: a plugin may give one another name when it runs
        self.times = Counter()  # how often each has ended
        self.skips = Counter()  # and each file has skipped itself
        self.claims = make_claims(plan, self.events, self.id_of)
        self.warned = set()
        self.order = Order(self.claims, watch)
        self.naming = Names(helpers.here)
        self.needs, self.aside = None, False  # what tests depend on, and whether that runs
        self.unmet = ""  # the last of those that failed; suite/skips.go reads it
        self.successor, self.predecessor = {}, {}  # of each test, among all that were collected
        self.item, self.midway = None, set()  # the test at hand, and nodes of which others ran the first tests
        self.stints = {}  # once a shared fixture has failed
        self.want = None
        if not plan.get("collect") and not self.share:
            self.want = set(plan["cases"])
        self.config, self.words, self.status = None, None, Status()

    # The session.

    def pytest_addoption(self, parser: "Parser") -> None:
        parser.addini("cache_dir", "cache directory path", default=".pytest_cache")  # main sets it, also under -p no:cacheprovider

    def pytest_configure(self, config):
        self.config = config
        root = self.naming.root = os.path.relpath(str(getattr(config, "rootpath", None) or config.rootdir), self.helpers.here)
        deselect = config.option.deselect or []  # they begin at the root of the bundle, and pytest's own ids at its rootdir
        deselect += [name[len(root) + 1:] for name in deselect if name.startswith(root + "/")]
        if self.plan.get("collect"):
            config.option.no_summary = True

    def pytest_sessionstart(self, session):
        self.helpers.dump_on_crash(self.stack)
        gather_dots(session.config, self.helpers.clock)

    def pytest_sessionfinish(self, session):
        """The summary is to have what plugins add. Pytest's own part of it was printed: each failure as it came."""
        self.events.write("ahead", ahead=[])  # what is left is to tear down, as after --maxfail
        why = self.status.ends(session)
        if why or told_to_stop(session):
            self.events.write("stopped", text=first_line(why), stops=first_line(told_to_stop(session)))
        terminal = self.config.pluginmanager.get_plugin("terminalreporter")
        if terminal is not None:
            self.config.option.tbstyle, terminal.reportchars = "no", ""

    def pytest_keyboard_interrupt(self, excinfo):
        if excinfo.type.__name__ == "Interrupted":
            return  # as by session.shouldstop, between two tests
        # As by pytest.exit(returncode=0); a subtest may have failed before.
        well = getattr(excinfo.value, "returncode", None) == 0 and not any(report.failed for some in (self.reports, *self.beside.values()) for report in some)
        if well and not hasattr(self.config, "labmesh_session"):  # before it knows its tests; suite/run/doc.go reads the reason
            self.helpers.say_skipped(self.events, self.share, "pytest", "pytest.exit: %s" % excinfo.value)
        stops = "" if well or not isinstance(excinfo.value, self.pytest.exit.Exception) else first_line(str(excinfo.value)) or "pytest.exit"
        if stops and any(report.failed for report in self.reports):  # as by a hook that ends the session for that failure
            self.end(self.run_of(self.item.nodeid), self.reports, stops)
        self.events.write("interrupted", text=self.helpers.clip(str(excinfo.exconly()), 3000), verdict="skipped" if well else "crashed", stops=stops)

    def pytest_internalerror(self, excinfo):
        """A hook has raised. The stack is in pytest's output."""
        why = first_line(str(excinfo.exconly())) or excinfo.typename
        self.events.write("interrupted", text="an internal error of pytest, " + why, verdict="crashed")

    # Collection.

    def id_of(self, item):
        return self.names.get(id(item)) or self.ids.get(item.nodeid, item.nodeid)

    def pytest_collectstart(self, collector):
        if isinstance(collector, self.pytest.File):
            self.events.write("importing", id=self.naming.of(collector.nodeid, collector))

    def pytest_warning_recorded(self, warning_message):
        path = str(warning_message.filename).replace(self.helpers.here + os.sep, "")
        text = "%s:%s: %s: %s" % (path, warning_message.lineno, warning_message.category.__name__, warning_message.message)
        if text not in self.warned and len(self.warned) < WARNINGS_MAX:
            self.warned.add(text)
            self.events.write("warning", text=self.helpers.clip(text, WARNING_MAX))

    def pytest_collectreport(self, report):
        if report.failed:
            self.events.write("error", id=self.naming.of(report.nodeid), text=self.helpers.clip(self.helpers.with_root(str(report.longrepr))))
        elif report.skipped:
            name = self.naming.of(report.nodeid) or "."
            self.skips[name] += 1
            if self.skips[name] > 1 and "::" not in name:  # suite/others.go knows such a name
                name += "::(collector %d)" % self.skips[name]
            self.helpers.say_skipped(self.events, self.share, name, reason(report))

    def say_words(self, words: "Vocabulary", items: "list[Item]") -> None:
        """Says what pytest knows here, and what the suite uses beyond that."""
        self.words, unknown = words, words.unknown_options + words.unknown_marks(items)
        self.events.write("modules", modules=words.known + ["unknown " + name for name in unknown], text=not_known(words.unknown_options))

    def choose(self, items: list) -> None:
        """Leaves of all items those that this interpreter is to run."""
        self.order.know(items)
        self.successor, self.predecessor = dict(zip(items, items[1:])), dict(zip(items[1:], items))
        if self.share:
            self.claims.know(items)
            self.helpers.list_all(self.plan, self.events, [self.id_of(item) for item in items])
            items[:] = [item for item in items if self.helpers.in_share(self.share, self.id_of(item))]
        elif self.want is not None:
            for at, name in self.helpers.find_by_place(self.plan.get("places") or {}, [self.id_of(item) for item in items]).items():
                self.ids[items[at].nodeid] = name
            items[:] = [item for item in items if self.id_of(item) in self.want]
        self.names = {id(item): self.id_of(item) for item in self.order.all}

    def collected(self, session: "Session") -> None:
        """Says which items were chosen, or which of those asked for are not there."""
        if self.want is None:
            self.events.items([self.id_of(item) for item in session.items])
        else:
            missing = self.want.difference(self.id_of(item) for item in session.items)
            for nodeid in self.plan["cases"]:
                if nodeid in missing:
                    self.events.write("missing", id=nodeid)
        if not self.plan.get("collect"):
            self.claims.next(session.items, 0, "collected")

    # One test.

    def begin(self):
        """A test begins. Plugins may try it several times, each with a start and a finish in the log."""
        self.reports, self.earlier, self.finished, self.said = [], 0, None, False
        self.watch.own = 0

    def at_hand(self, nodeid: str) -> bool:
        return self.within and (nodeid == self.item.nodeid or nodeid not in self.ids)

    def reports_of(self, nodeid: str) -> "list[TestReport]":
        if nodeid in self.beside:
            return self.beside[nodeid]
        if self.at_hand(nodeid):
            return self.reports
        if self.beside and nodeid not in self.ids:  # the report was given another name
            return list(self.beside.values())[-1]
        return self.unannounced.setdefault(nodeid, [])

    def run_of(self, nodeid: str) -> dict:
        """How events name the run of a test. One that nobody has collected is a case of its own, and says which it is of: a plugin
        may run a test several times, or make tests as it goes."""
        name = self.at_hand(nodeid) and self.names.get(id(self.item)) or self.ids.get(nodeid)
        if name and not self.times[name]:
            return {"id": name}
        name = name or self.helpers.short_id(self.naming.of(nodeid))
        return self.helpers.run_after(name, self.times[name])

    def pytest_runtest_protocol(self, item: "Item") -> "bool | None":
        """Passes over a test that others run by now: a plugin's loop may have its own list of them."""
        return None if self.within else self.claims.is_given(item) or None

    def pytest_runtest_logstart(self, nodeid, location):
        self.silent.pop(nodeid, None)
        if self.at_hand(nodeid):
            self.finished, self.said = None, True
        else:
            self.beside.setdefault(nodeid, self.unannounced.pop(nodeid, []))
        self.start(nodeid)

    def start(self, nodeid: str) -> None:
        self.events.write("start", **self.run_of(nodeid))
        self.watch.skip()

    def pytest_runtest_logreport(self, report):
        reports = self.reports_of(report.nodeid)
        self.said = self.said or reports is self.reports
        self.watch.lap()
        if report.when == "teardown" and any(IN_USE.search(text) for _, text in sections(report)):
            self.events.write("in use")
        if report.outcome == "rerun":
            reports[:] = [r for r in reports if r.failed]  # what this try passed does not count
            self.earlier = len(reports) if reports is self.reports else self.earlier
            return
        reports.append(report)
        if report.failed:
            self.show(report)
        if report.when == "teardown" and report.nodeid in self.unannounced:  # as of another process
            self.silent.pop(report.nodeid, None)
            self.pytest_runtest_logfinish(report.nodeid, None)

    def pytest_runtest_logfinish(self, nodeid, location):
        if self.at_hand(nodeid) and nodeid not in self.beside:
            cut_off = sys.exc_info()[1] is not None  # pytest 10 says this also while pytest.exit or the like ends the session
            self.finished = None if cut_off else self.run_of(nodeid)
        else:
            self.end(self.run_of(nodeid), self.beside.pop(nodeid, None) or self.unannounced.pop(nodeid, []))

    def end(self, run: "dict | None", reports: "list[TestReport]", stops: str = "") -> None:
        """A test is over, whichever of its tries was the last."""
        if run is None or not reports:
            return
        verdict, text = final(reports)
        if verdict in ("failed", "error") and self.words and self.item:
            text += not_known(self.words.unknown_marks([self.item])) + self.chance.note(self.config)
            run = dict(run, stops=stops or first_line(told_to_stop(self.item.session)))
        if verdict == "skipped" and " depends on " in text:
            text += self.unmet
        name = run.get("of", run["id"])
        self.times[name] += 1
        self.fixtures.test_ended(name, verdict, text)
        self.status.test_ended(verdict)
        self.events.write("end", **run, verdict=verdict, seconds=round(self.watch.own, 6), text=self.helpers.clip(self.helpers.with_root(text)), **properties(reports))
        reports[:], self.watch.own = [], 0
        if self.plan.get("fail_fast") and verdict in ("failed", "error") and name not in self.plan.get("quarantine", ()):
            self.config.labmesh_session.shouldstop = FAIL_FAST

    def end_unfinished(self) -> None:
        """Ends the tests of which a plugin has given reports and no finish. One that began and was not torn down has ended the session."""
        for nodeid, reports in self.beside.items():
            if any(report.when == "teardown" for report in reports):
                self.end(self.run_of(nodeid), reports)
        for nodeid, reports in self.unannounced.items():
            if any(report.failed or report.when == "call" and not self.times[self.ids.get(nodeid)] for report in reports):
                self.end(self.run_of(nodeid), reports)

    def arrive(self, item: "Item") -> None:
        """Notes which modules and classes this interpreter comes to after their first test."""
        before = self.predecessor.get(item)
        if before is not None and before is not self.item:
            self.midway.update(before.listchain())
        self.item = item

    def timed(self, fixture: "FixtureDef", request: "SubRequest") -> "Generator[None, Any, Any]":
        """Is around the set-up of a fixture that tests share, and has its tear-down timed too."""
        node = request.node
        vars(fixture)["labmesh_request"] = request  # for shared_by
        holder, counts = self.holder_of(fixture, request)

        def down() -> None:
            after = self.successor.get(self.item)
            self.watch.enter(holder, (id(fixture), "down"), fixture.scope != "session" and (after is None or node not in after.listchain()))
            self.events.write("tear down", text=fixture_line(fixture, request))

        def gone() -> None:
            self.watch.leave()
            self.events.write("tear down")

        fixture.addfinalizer(gone)  # the last is called first
        self.watch.enter(holder, (id(fixture), "up"), counts)
        took = yield
        self.watch.leave()
        fixture.addfinalizer(down)
        return took

    def holder_of(self, fixture: "FixtureDef", request: "SubRequest") -> "tuple[str, bool]":
        """Whose a fixture is that is set up now, and whether its time is that of the test at hand. One of the session that few
        tests use, or that has parameters, is work to share out like theirs: it is taken for one of their file."""
        varies = hasattr(request, "param")
        before = getattr(getattr(self.predecessor.get(self.item), "callspec", None), "indices", {})
        anew = varies and before.get(fixture.argname) != request.param_index  # also where the suite is not shared out
        if fixture.scope != "session":
            node = request.node
            return self.naming.of(node.nodeid, node.getparent(self.pytest.File)).replace("::()", ""), anew or node not in self.midway
        users = [item for item in self.order.all if fixture.argname in getattr(item, "fixturenames", ())]
        if self.item is None or 2 * len(users) > len(self.order.all) and not varies:
            return "", False
        return self.id_of(self.item).partition("::")[0], anew or not users or users[0] is self.item

    def torn_down(self, item: "Item", report: "TestReport", error: BaseException) -> None:
        """Has the report of a tear-down that failed say whose error it is, where tests share the fixture. suite/teardown.go reads that."""
        line, holder = shared_by(item, error)
        if holder is None:
            vars(report)["labmesh_also"] = line and "\nin teardown: " + line
            return
        self.stints = self.stints or stints(self.order.all)
        if self.stints.get((item, holder), 1) > 1:  # pytest alone sets it up as often, and has an error each time
            line = "%s, time %d\n" % (line.rstrip("\n"), self.stints[item, holder])
        last = item  # after which pytest alone takes the fixture down, and whose mark alone can excuse it
        while last in self.successor and holder in self.successor[last].listchain():
            last = self.successor[last]
        known = last is not item and "] of " not in line  # one with parameters may go before
        if last is not item and (report.failed or hasattr(report, "wasxfail")):
            report.__dict__.pop("wasxfail", None)
            report.outcome = "passed" if known and excuses(last) else "failed"
        own = judge(self.beside.get(item.nodeid, self.reports))[0]
        if own not in ("failed", "error") and (known or own != "passed"):
            line += "this test: %s%s\n" % (own, "; the last to share it: " + self.id_of(last) if known else "")
        vars(report)["labmesh_of"] = line

    def prepare(self, item):
        """Runs what a test depends on and did not run here. What happens is for the test."""
        from _pytest.runner import runtestprotocol

        for needed in self.needs.before(item):
            self.events.write("start", id=self.id_of(item))
            self.aside = True
            try:
                tear_down(item.session, needed)  # what stays up for the test may not be for this one
                verdict, text = judge(runtestprotocol(needed, log=False, nextitem=item))
                if verdict in ("failed", "error"):
                    self.unmet = "\nran before it, and failed here: %s\n%s" % (self.id_of(needed), text)
            finally:
                self.aside = False

    def show(self, report):
        """Prints a failure when it happens: at the end may be too late."""
        terminal = self.config.pluginmanager.get_plugin("terminalreporter")
        if terminal is None:
            return
        capture = self.config.pluginmanager.get_plugin("capturemanager")
        try:
            with capture.global_and_fixture_disabled() if capture and subtest(report) else ExitStack():  # that fails amid its test
                writer = terminal._tw
                writer.line()
                terminal.write_sep("_", "%s of %s failed" % (subtest(report) or report.when, report.nodeid))
                report.toterminal(writer)
                for name, content in sections(report):
                    terminal.write_sep("-", name)
                    writer.line(content[-CAPTURE_MAX:].rstrip("\n"))
                terminal.currentfspath = None
                writer.flush()
                self.helpers.until_read(writer._file)
        except Exception as e:  # it is for people; the event matters more
            print("labmesh: this failure could not be printed: %r" % e, file=sys.__stderr__)


def beginning(pytest: "ModuleType", typed: Typed, seat: Seat) -> object:
    """Hooks by which a conftest.py finds pytest started as at home."""

    class InWorker:
        @pytest.hookimpl(hookwrapper=True, trylast=True)
        def pytest_runtest_setup(self, item: "Item") -> "Iterator[None]":
            with shown(seat.worker, item.config):
                yield

        pytest_runtest_call = pytest_runtest_teardown = pytest_runtest_setup

    class Beginning:
        @pytest.hookimpl(hookwrapper=True)
        def pytest_load_initial_conftests(self, early_config: "Config") -> "Iterator[None]":
            typed.as_invoked(early_config)
            typed.keep_to_copy(early_config)
            seat.take(getattr(early_config.known_args_namespace, "numprocesses", None))
            yield

        @pytest.hookimpl(hookwrapper=True)
        def pytest_cmdline_main(self, config: "Config") -> "Iterator[None]":
            typed.as_parsed(config)
            leave_unspread(config)
            yield

        @pytest.hookimpl(trylast=True)  # after that of a conftest.py, before that of pytest-xdist
        def pytest_configure(self, config: "Config") -> None:
            if getattr(config.option, "tx", None) and not seat.worker:
                seat.take(len(config.option.tx))
            if seat.worker and not feeds_workers(config):
                config.pluginmanager.register(InWorker())
            leave_unspread(config)

    return Beginning()


def hooks(pytest, plugin, typed, seat, needs, cover, machine):
    """Hooks whose options need pytest itself."""

    def refusal(text: str) -> BaseException:
        return pytest.fail.Exception(text, pytrace=False)  # a traceback takes longer than most tests

    class Wrapped:
        required = None  # of coverage, by arguments or the configuration
        asked = None  # what pytest-cov was to report

        @pytest.hookimpl(hookwrapper=True)
        def pytest_load_initial_conftests(self, early_config: "Config") -> "Iterator[None]":
            if getattr(early_config.known_args_namespace, "cov_source", None):  # pytest-cov is about to start
                cover.measure_into(plugin.plan["coverage"])
            yield

        @pytest.hookimpl(hookwrapper=True)
        def pytest_cmdline_main(self, config):
            if not os.path.abspath(getattr(config.option, "basetemp", None) or ".").startswith(plugin.helpers.here):
                config.option.basetemp = None  # pytest would clear it while other interpreters use it
            if hasattr(config.option, "color") and not any(arg.startswith("--color") for arg in plugin.plan.get("args", [])):
                config.option.color = "no"  # not as an argument: under -p no:terminal there is no such
            for name in ("stepwise", "stepwise_skip", "stepwise_reset"):  # it would stop this part alone, and fail it as interrupted
                setattr(config.option, name, False)
            self.required = getattr(getattr(config.pluginmanager.get_plugin("_cov"), "options", None), "cov_fail_under", None)
            yield

        @pytest.hookimpl(hookwrapper=True)
        def pytest_collection(self, session: "Session") -> "Iterator[None]":
            """Files that cannot be collected do not count for --maxfail here: another worker may have what they lack."""
            option = session.config.option
            most, option.maxfail = option.maxfail, 0
            yield
            most = option.maxfail or most
            option.maxfail = most and most + session.testsfailed

        @pytest.hookimpl(hookwrapper=True, trylast=True)
        def pytest_runtestloop(self, session: "Session") -> "Generator[None, Any, None]":
            if plugin.plan.get("collect"):
                plugin.events.write("collected")
                session.items = []  # a loop of the suite's own may not look at --collect-only
            note_threads()
            looped = yield
            if len(session.items) < len(plugin.order.all):
                spare_snapshots(session.config, plugin.events)
                typed.as_part(session.config)
                plugin.status.of_part = None if looped.excinfo else int(session.testsfailed > 0)
            # pytest-cov is about to report. Until now a conftest.py may have changed what it is asked for.
            coverage = session.config.pluginmanager.get_plugin("_cov")
            if coverage is not None and not getattr(coverage.options, "no_cov", False):
                now = coverage.options.cov_fail_under
                self.asked = cover.leave_reports(coverage, session.config.option.cov_fail_under if now == self.required else now or 0)

        @pytest.hookimpl(tryfirst=True)
        def pytest_sessionfinish(self, session: "Session") -> None:
            plugin.status.watch(session)
            if self.asked:
                cover.say_asked(session.config.pluginmanager.get_plugin("_cov"), self.asked, plugin.plan["coverage"])

        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_protocol(self, item):
            if plugin.claims.is_given(item):
                yield
                return
            session, before, failed = item.session, item.session.items, item.session.testsfailed
            plugin.order.begin(item)
            plugin.arrive(item)
            plugin.prepare(item)
            plugin.begin()
            plugin.within = True
            took = yield
            if plugin.finished is None and not took.excinfo and any(r.when != "setup" or not r.passed for r in plugin.reports):
                plugin.pytest_runtest_logfinish(item.nodeid, None)  # a protocol of the suite's own need not say that
            plugin.within, session.items = False, before
            if not (plugin.said or took.excinfo):
                plugin.silent[item.nodeid] = True
            if session.testsfailed == failed:  # the plugin that tried it again has taken its subtests back
                del plugin.reports[:plugin.earlier]
            plugin.end(plugin.finished, plugin.reports)
            if plugin.order.over is not item:  # another process took it down
                plugin.order.look(item)

        @pytest.hookimpl(hookwrapper=True)
        def pytest_fixture_setup(self, fixturedef: "FixtureDef", request: "SubRequest") -> "Generator[None, Any, None]":
            plugin.fixtures.begins(fixturedef, request)
            if fixturedef.scope == "function" or request.node is plugin.item:  # as with the scope of a class, outside of any
                took = yield
            else:
                key = plugin.fixtures.shared_key(fixturedef.argname, request.node.nodeid)
                with shown(seat.told(fixturedef.argname), request.config), sets_up(plugin.plan, plugin.events, key, fixturedef, "func", refusal):
                    took = yield from plugin.timed(fixturedef, request)
            if took.excinfo:
                keep_exit(pytest, fixturedef, request, took.excinfo[1])
            plugin.fixtures.ended(fixturedef, request, took.excinfo and took.excinfo[1])

        @pytest.hookimpl(hookwrapper=True)
        def pytest_runtest_makereport(self, item, call):
            made = yield
            if call.when == "setup" and call.excinfo and not made.excinfo and takes_down(call.excinfo.tb):
                made.get_result().labmesh_of = "what the test before had is replaced\nin teardown: " + shared_by(item, call.excinfo.value)[0]
            if call.when == "teardown" and call.excinfo and not made.excinfo:
                plugin.torn_down(item, made.get_result(), call.excinfo.value)

        @pytest.hookimpl(tryfirst=True)
        def pytest_runtest_setup(self, item: "Item") -> None:
            if plugin.within and not plugin.said and plugin.claims.decides():  # a protocol of the suite's own need not say when a test begins
                plugin.start(item.nodeid)
            if plugin.within:
                plugin.order.before_setup(item)

        @pytest.hookimpl(tryfirst=True)
        def pytest_runtest_teardown(self, item, nextitem):
            if plugin.claims.decides() and not plugin.aside:
                plugin.order.before_teardown(item, nextitem)

        @pytest.hookimpl(hookwrapper=True)
        def pytest_make_collect_report(self, collector: "Collector") -> "Generator[None, Any, None]":
            if (yield).excinfo and isinstance(collector, pytest.File):
                plugin.events.write("broke off", id=plugin.naming.of(collector.nodeid, collector))

        @pytest.hookimpl(hookwrapper=True)
        def pytest_collection_modifyitems(self, session, config):
            if not (yield).excinfo or plugin.want is not None:
                config.labmesh_session = session

        @pytest.hookimpl(hookwrapper=True, tryfirst=True)
        def pytest_collection_finish(self, session: "Session") -> "Iterator[None]":
            # Not earlier: a conftest.py may wrap pytest_collection_modifyitems, and here prepare each test, or drop it.
            if plugin.plan.get("collect"):
                session.config.option.verbose = -2  # else it prints them all
            whole = hasattr(session.config, "labmesh_session")
            if not whole and plugin.want is None:  # as for a -k that is no expression: the suite is wrong, not each test
                del session.items[:]
            yield
            if whole:
                settle_names(session.items, plugin, pytest.File)
                plugin.chance.unshuffle(session.items, plugin.id_of)
                plugin.say_words(machine.Vocabulary(session.config, pytest.__version__), session.items)
                plugin.events.write("modules", modules=machine.built(plugin.helpers.here), loaded=machine.loaded(plugin.helpers.here))
                plugin.needs = needs.Needs(session.config)
                plugin.needs.know(session.items)
                wanted = [item for item in session.items if plugin.want is None or plugin.id_of(item) in plugin.want]
                for item in filter(machine.marked, wanted):
                    plugin.events.write("marked", id=plugin.id_of(item))
                for item in filter(machine.excused, wanted):
                    plugin.events.write("excused", id=plugin.id_of(item))
                for files in needs.tied(session.items, plugin.id_of):
                    plugin.events.write("tied", more=sorted(files))
                plugin.events.write("deselected", count=deselected(session))
                plugin.choose(session.items)
            plugin.collected(session)

    return Wrapped()


def settle_names(items, plugin, File):
    """Gives tests ids that are the same wherever they run, also with parameters that are paths, and tells those apart to which
    a collector of the suite's own gives the same name."""
    ids, names = {}, {}
    places = [(spelling, word) for at, word in places_of(plugin.plan, plugin.helpers.here)
              for spelling in {at, at.encode("unicode_escape").decode()}]  # pytest escapes parameters
    seen = set()
    for at, item in enumerate(items):
        if id(item) in seen:  # each run of it has a verdict
            items[at] = copy.copy(item)
            if hasattr(item, "_initrequest"):
                items[at]._initrequest()
        seen.add(id(item))
    for item in items:
        name = without(places, plugin.naming.of(item.nodeid, item.getparent(File)))
        rename(item, only(item.nodeid, names))
        plugin.ids[item.nodeid] = plugin.helpers.short_id(only(name, ids))


def first_line(text: str) -> str:
    """Of a reason. One that is too long is left out whole: half of a secret would not be hidden."""
    line = text.partition("\n")[0]
    return line if len(line) <= REASON_MAX else ""


def not_known(names: "list[str]") -> str:
    """What a failure ends in that may come from a missing plugin."""
    return "\n--- pytest on this worker does not know: %s ---" % ", ".join(names[:10]) if names else ""


# Options whose paths come as seen from the root; cmd/labmesh/pytestargs.go writes them so.
LOCATED = re.compile(r"(-c|--(?:ignore|ignore-glob|confcutdir|rootdir|config-file|cov|cov-config)=)(.+)")


def arguments(plan: dict, helpers: "ModuleType") -> "list[str]":
    """The arguments of the suite, with their paths as seen from where pytest runs."""
    def moved(arg: str) -> str:
        found = LOCATED.fullmatch(arg)
        if found and (os.path.exists(os.path.join(helpers.here, found[2])) or re.search(r"[*?[]", found[2])):
            return found[1] + helpers.from_start(found[2])
        return arg

    return [moved(arg) for arg in plan.get("args", [])]


def configuration(args: "list[str]", paths: "list[str]", here: str) -> "list[str]":
    """Keeps pytest from taking a root, or a configuration, above what was sent: that is the worker's."""
    if any(arg.startswith(("-c", "--config-file")) for arg in args):
        return []
    try:
        import inspect
        from pathlib import Path

        from _pytest.config.findpaths import determine_setup

        known = inspect.signature(determine_setup).parameters
        given: dict[str, Any] = {"inifile": None, "args": paths, "rootdir_cmd_arg": None, "config": None, "invocation_dir": Path.cwd(), "override_ini": None}
        root, file = determine_setup(**{name: value for name, value in given.items() if name in known})[:2]
        if os.path.commonpath([here, str(root)]) == here:
            return []
        own = here if any(path.startswith("..") for path in paths) else os.getcwd()
        return ["--rootdir=" + own] + (["-c", os.devnull, "--confcutdir=" + own] if file else [])
    except Exception:
        return ["--rootdir=" + here]


def spare_snapshots(config: "Config", events: "Events") -> None:
    """Keeps syrupy from taking the snapshots of tests that others run for unused. It does not look for such under pytest-xdist either."""
    snapshots = getattr(config, "_syrupy", None)
    if snapshots is None or not config.pluginmanager.has_plugin("syrupy"):
        return
    if hasattr(snapshots, "flush_snapshot_write_queue"):
        snapshots.flush_snapshot_write_queue()
    config.pluginmanager.unregister(name="syrupy")
    events.write("warning", text="syrupy has not looked for unused snapshots: it does with --shards 1")


def main():
    sys.path.insert(0, HERE)
    import labmesh_cover as cover
    import labmesh_events as helpers
    import labmesh_machine as machine
    import labmesh_needs as needs
    from labmesh_chance import Chance
    from labmesh_claims import Claims
    from labmesh_fixtures import Fixtures
    from labmesh_installed import install
    from labmesh_limits import limit_open_files
    from labmesh_listing import Listing
    from labmesh_main import as_script
    from labmesh_paths import watch_paths
    from labmesh_ports import watch_ports
    from labmesh_restart import Restarts
    from labmesh_shortcuts import Shortcuts
    from labmesh_start import give_way
    from labmesh_times import Stopwatch

    plan = helpers.load_plan()
    events = helpers.Events(plan["events"], watch_ports)
    sys.path.remove(HERE)
    eager.end()
    limit_open_files()
    helpers.enter()
    as_script()
    give_way()
    install(plan)
    keep_compiled(plan["compiled"])
    watch_paths(plan, events)
    events.write("python", minor=sys.version_info.minor)
    events.write("modules", modules=machine.modules(helpers.here))
    import pytest

    measure_without(places_of(plan, helpers.here))
    bound_capture()
    name_capture(plan["stack"])
    keep_rewritten(plan["compiled"])
    paths, given = [helpers.from_start(path) for path in helpers.paths_of(plan, events)], arguments(plan, helpers) + sys.argv[2:]
    paths = ["./" + path if path.startswith(("-", "@")) else path for path in paths]  # else they are options
    args = ["-o", "cache_dir=" + plan["cache"], "--continue-on-collection-errors"] + configuration(given, paths, helpers.here)
    if plan.get("collect"):
        args += ["--collect-only"]
    args += paths + given  # in this order: an option such as --cov would take a path for its value
    code, failed_by, part, watch, fixtures = 0, "", False, Stopwatch(helpers.clock), Fixtures()
    if paths:
        plugin = Plugin(pytest, helpers, plan, events, watch, Chance(plan.get("hash_seed", "")), fixtures, Claims)
        own, typed, seat = sys.argv[:], Typed(paths, given, helpers.here), Seat(plan.get("repository", ""))
        typed.as_process()
        plugins = [plugin, plugin.chance, seat, beginning(pytest, typed, seat), hooks(pytest, plugin, typed, seat, needs, cover, machine),
                   exits_as_skips(pytest), Listing(), Shortcuts(), Restarts(own, typed.args)]
        try:
            code = int(pytest.main(args, plugins=plugins))
        except BaseException as e:  # as by pytest.fail in a hook, or for a file that is left open under -W error: its traceback is too long to be kept
            why = "%s: %s" % (type(e).__name__, first_line(str(e)))
            if not plugin.status.misses_passes(e):
                events.write("stopped", text=why)
                raise
            events.write("summary", text=why)
            code = plugin.status.of_part
        failed_by, part = plugin.status.failed_by(code), plugin.status.of_part is not None
        if code == NO_TESTS and not plan.get("collect") and plugin.order.over is None:
            code = 0  # all that it was to run skipped itself, or others run it
        plugin.end_unfinished()
        if part:
            one_of_each = {id(item.parent): item for item in plugin.order.all if isinstance(item, pytest.Function)}
            fixtures.add_guards((plugin.id_of(item), item.module, item.cls) for item in one_of_each.values())
        for nodeid in plugin.silent:
            events.write("end", id=plugin.ids.get(nodeid, nodeid), verdict="skipped", seconds=0, text="a plugin, or a conftest.py, had it not run")
        if helpers.own.access(plan["coverage"], os.F_OK):
            cover.free_of_place(plan["coverage"])
    events.write("done", code=code, text=failed_by, setups=watch.setups(), **fixtures.told())
    leave(events, code, part)


if __name__ == "__main__":
    main()
