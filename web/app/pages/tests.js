// Tests: which suites ran and how they ended, and what is flaky, slow or failing over all of them.
import { html } from "../vendor/preact.js";
import { report } from "../lib/api.js";
import { count, counted } from "../lib/format.js";
import { useData } from "../lib/live.js";
import { href, route } from "../lib/route.js";
import { suiteName } from "../lib/task.js";
import { Choice, Empty, Filter, Head, Loading, Pages, Section, State, Table, Time, Trouble, WorkerLink } from "../lib/ui.js";
import Case from "./tests/case.js";
import { aboutTests, CaseLink, Commit, LogLink, seconds } from "./tests/parts.js";
import Run from "./tests/run.js";

const size = 50; // rows of a page

const tabs = { "": "Runs", failing: "Failing now", flaky: "Flaky", slow: "Slowest" };

export default function Tests() {
  const { args, query } = route.value;
  if (args[0] === "case" && args.length > 3) return html`<${Case} key=${args.join("\n")} />`;
  if (args[0]) return html`<${Run} key=${args[0]} run=${args[0]} />`;
  const view = query.view ?? "";
  return html`
    <${Head} title="Tests"><div class="tabs">${Object.entries(tabs).map(([v, title]) => html`<a href=${href("tests", [], { view: v })} aria-current=${v === view ? "page" : undefined}>${title}</a>`)}</div><//>
    ${view in views ? html`<${View} key=${view} of=${views[view]} />` : html`<${Runs} />`}`;
}

/** @param {Record<string, string>} query */
const first = (query) => Math.max(0, Math.floor(Number(query.cursor)) || 0);

function Runs() {
  const { query } = route.value;
  const { data, error, reload } = useData((signal) => report("test-runs", { q: query.q, branch: query.branch, limit: size, from: query.cursor }, signal), [query.q, query.branch, query.cursor], { on: aboutTests, after: 3000 });
  const branches = useData((signal) => report("test-branches", {}, signal), []);
  const names = (branches.data ?? []).map((b) => b.branch);
  return html`
    <div class="filters">
      <${Filter} name="q" label="Name, id or commit" wide />
      ${(names.length > 0 || query.branch) && html`<${Choice} name="branch" label="Branch" options=${[...new Set([...names, ...(query.branch ? [query.branch] : [])])].map((b) => [b, b])} />`}
    </div>
    <${Trouble} error=${error} retry=${reload} />
    ${!data ? !error && html`<${Loading} />` : !data.length ? (query.q || query.branch || query.cursor ? html`<${Empty} title="No run fits">Of all runs of suites, none has this.<//>` : html`
      <${Empty} title="No tests have run here yet" command="labmesh test tests/">pytest, unittest, go test, and anything that writes JUnit XML run on all machines at once; each result is kept.<//>`) : html`
      <${Section} title="Runs of suites" aside=${html`<${Pages} from=${first(query)} shown=${data.length} total=${data[0].total} size=${size} />`}>
        <${Table} label="Runs of suites" rows=${data} id=${(/** @type {any} */ r) => r.run} to=${(/** @type {any} */ r) => href("tests", [r.run])} columns=${runColumns} />
      <//>`}`;
}

/** How a run stands, in one state. Its own task has the last word, where it has one. @param {any} r */
function ending(r) {
  if (r.status ? r.status === "completed" : !r.failed) return html`<${State} of="passed">passed<//>`;
  return r.failed ? html`<${State} of="failed">${count(r.failed)} failed<//>` : html`<${State} of=${r.status} />`;
}

/** @type {import("../lib/ui.js").Column<any>[]} */
const runColumns = [
  { name: "suite", cell: (r) => suiteName(r) || r.run },
  { name: "ended", cell: (r) => html`<${Time} at=${r.ended} />` },
  { name: "result", cell: (r) => html`${ending(r)}${r.flaky > 0 && html` <${State} of="flaky">${count(r.flaky)} flaky<//>`}` },
  { name: "tests", num: true, cell: (r) => count(r.cases) },
  { name: "skipped", num: true, cell: (r) => count(r.skipped) },
  { name: "quarantined", num: true, title: "failed, and not counted", cell: (r) => count(r.quarantined) },
  { name: "took", num: true, title: "from the end of the first test to that of the last", cell: (r) => seconds((Date.parse(r.ended) - Date.parse(r.began)) / 1000) },
  { name: "test time", num: true, title: "the time of all its tests together", cell: (r) => seconds(r.seconds) },
  { name: "commit", cell: (r) => html`<${Commit} sha=${r.sha} branch=${r.branch} />` },
  { name: "by", cell: (r) => r.framework },
];

/** @type {import("../lib/ui.js").Column<any>} */
const test = { name: "test", wide: true, cell: (r) => html`<${CaseLink} of=${r} />` };

/**
 * @typedef {{title: string, from: string, about: string, none: string, order: string, sorts: string[], columns: import("../lib/ui.js").Column<any>[]}} Ready
 *   a ready view: the report that it is from, its default order, and what it may be sorted by
 * @type {Record<string, Ready>}
 */
const views = {
  failing: {
    title: "Failing now", from: "failing-tests", about: "Tests that ended badly in their newest run.", none: "No test fails", order: "-last", sorts: ["runs", "since", "last"],
    columns: [
      test,
      { name: "verdict", cell: (r) => html`<${State} of=${r.verdict} />${r.quarantined && html` <span class="tag">quarantined</span>`}` },
      { name: "runs", num: true, sort: "runs", title: "failures in a row", cell: (r) => count(r.runs) },
      { name: "since", sort: "since", cell: (r) => html`<${Time} at=${r.since} />` },
      { name: "last", sort: "last", cell: (r) => html`<${Time} at=${r.last} />` },
      { name: "message", wide: true, cell: (r) => r.text },
      { name: "output", cell: (r) => html`<${LogLink} at=${{ ...r, attempt: null }} />` },
    ],
  },
  flaky: {
    title: "Flaky tests", from: "flaky-tests", about: "Tests that failed and then passed on the same files, or failed in one run between two in which they passed. The most certain ones come first.",
    none: "No test is flaky", order: "-rate_at_least", sorts: ["rate_at_least", "rate", "runs", "last_flaky"],
    columns: [
      test,
      { name: "flaky", num: true, sort: "rate", cell: (r) => `${count(r.flaky_runs)} of ${counted(r.runs, "run")}` },
      { name: "at least", num: true, sort: "rate_at_least", title: "the lower bound of the 95 % interval of its rate", cell: (r) => `${(100 * r.rate_at_least).toFixed(1)} %` },
      { name: "last", sort: "last_flaky", cell: (r) => html`<${Time} at=${r.last_flaky} />${r.quarantined && html` <span class="tag">quarantined</span>`}` },
      { name: "message", wide: true, cell: (r) => r.text },
    ],
  },
  slow: {
    title: "Slowest tests", from: "slowest-tests", about: "By the median of the newest 50 runs of each test.", none: "No tests have run here yet", order: "-median_seconds",
    sorts: ["runs", "median_seconds", "p95_seconds", "total_seconds"],
    columns: [
      test,
      { name: "median", num: true, sort: "median_seconds", cell: (r) => seconds(r.median_seconds) },
      { name: "95 % below", num: true, sort: "p95_seconds", cell: (r) => seconds(r.p95_seconds) },
      { name: "all runs", num: true, sort: "total_seconds", cell: (r) => seconds(r.total_seconds) },
      { name: "runs", num: true, sort: "runs", cell: (r) => count(r.runs) },
      { name: "slowest on", cell: (r) => html`<${WorkerLink} id=${r.slowest_worker} hostname=${r.hostname} />` },
    ],
  },
};

/** @param {{of: Ready}} props */
function View({ of }) {
  const { query } = route.value;
  const sort = of.sorts.includes((query.sort ?? "").replace(/^-/, "")) ? query.sort : of.order;
  const { data, error, reload } = useData((signal) => report(of.from, { q: query.q, sort, limit: size, from: query.cursor }, signal),
  [query.q, query.cursor, sort], { on: aboutTests, after: 5000 });
  return html`
    <div class="filters"><${Filter} name="q" label="File or name" wide /></div>
    <${Trouble} error=${error} retry=${reload} />
    ${!data ? !error && html`<${Loading} />` : !data.length ? html`<${Empty} title=${query.q ? "No test of this name is here" : of.none}>${of.about}<//>` : html`
      <${Section} title=${of.title} aside=${html`<${Pages} from=${first(query)} shown=${data.length} total=${data[0].total} size=${size} />`}>
        <p class="dim">${of.about}</p>
        <${Table} label=${of.title} rows=${data} sorted=${sort} id=${(/** @type {any} */ r) => [r.framework, r.file, r.name, r.parameters].join("\n")} columns=${of.columns} />
      <//>`}`;
}
