// One run of a suite: what failed and whether that is new, what was flaky, what took long, and which machine did what.
import { html, useState } from "../../vendor/preact.js";
import { report } from "../../lib/api.js";
import { count, counted, duration } from "../../lib/format.js";
import { useData } from "../../lib/live.js";
import { suiteName } from "../../lib/task.js";
import { Copy, Empty, Figure, Head, Loading, Note, Section, State, Table, Time, Trouble, WorkerLink } from "../../lib/ui.js";
import { aboutTests, CaseLink, Commit, LogLink, seconds } from "./parts.js";

const casesMax = 200; // tests of a group that it can name
const casesStep = 50; // and how many at once
const listMax = 20; // rows of the other lists

/**
 * @typedef {{mark: string, cases: number, runs: number, flaky_runs: number, failing: number, since: string | null, sha: string | null, text: string, ids: number[], marks: Record<string, number>, groups: number,
 *   first: import("./parts.js").Case & import("./parts.js").Place}} Group
 */

/** What the mark of a group says. @type {Record<string, (g: Group) => any>} */
const marks = {
  new: (g) => (g.runs ? "passed in the run before" : "has not run before"),
  known_flaky: (g) => `in ${count(g.flaky_runs)} of ${counted(g.runs, "earlier run")}`,
  failing_before: (g) => html`in ${counted(g.failing, "run")} before this one, since <${Time} at=${g.since} />${g.sha && html` with <${Commit} sha=${g.sha} />`}`,
  in_quarantine: () => "not counted",
};

/** @param {{run: string}} props */
export default function Run({ run }) {
  const { data, error, reload } = useData(async (signal) => (await report("test-run", { run }, signal))[0], [run], { on: aboutTests, after: 3000 });
  const title = suiteName(data ?? {}) || run;
  if (!data) return html`<${Head} title=${title} />${error ? html`<${Trouble} error=${error} retry=${reload} />` : html`<${Loading} />`}`;
  const unwell = data.status && data.status !== "completed" && html`<${Note} tone=${data.error ? "bad" : "idle"}>
    <${State} of=${data.status} /> ${data.error ?? "It has not ended"}. For its report: <code>labmesh test --follow ${run}</code><//>`;
  if (!data.cases && unwell) return html`<${Head} title=${title}><a href="#/tests">all runs</a><//>${unwell}`;
  if (!data.cases) return html`<${Head} title=${title} /><${Empty} title="No results of a run with this id are here">It may have recorded none yet. <a href="#/tests">All runs</a><//>`;
  return html`
    <${Head} title=${title}><a href="#/tests">all runs</a><span class="dim">${data.framework}, ${data.status === "running" ? "last result" : "ended"} <${Time} at=${data.ended} />${(data.sha || data.branch) && html`, <${Commit} sha=${data.sha} branch=${data.branch} />`}</span><//>
    <div class="figures" style=${{ marginBottom: "16px" }}>
      <${Figure} n=${data.cases} name="tests" />
      <${Figure} n=${data.failed} name="failed" tone=${data.failed ? "bad" : ""} />
      <${Figure} n=${data.flaky} name="passed on a retry" tone=${data.flaky ? "warn" : ""} />
      ${data.quarantined > 0 && html`<${Figure} n=${data.quarantined} name="failed in quarantine" />`}
      ${data.skipped > 0 && html`<${Figure} n=${data.skipped} name="skipped" />`}
      <${Figure} n=${duration((Date.parse(data.ended) - Date.parse(data.began)) / 1000)} name="took" />
      <${Figure} n=${duration(data.seconds)} name="test time" />
    </div>
    ${unwell}
    ${(!unwell || data.failed + data.quarantined > 0) && html`<${Failures} run=${run} failed=${data.failed + data.quarantined} newest=${data.last} />`}
    ${data.flaky > 0 && html`<${Retried} run=${run} flaky=${data.flaky} newest=${data.last} />`}
    <div class="columns"><${Slowest} run=${run} cases=${data.cases} newest=${data.last} /><${Machines} run=${run} newest=${data.last} /></div>`;
}

/** @param {{run: string, failed: number, newest: number}} props */
function Failures({ run, failed, newest }) {
  const { data, error, reload } = useData((signal) => (failed ? report("test-failures", { run }, signal) : Promise.resolve([])), [run, newest]);
  if (!failed) return html`<${Note} tone="ok"><${State} of="passed">Nothing failed.<//><//>`;
  const of = /** @type {Record<string, number>} */ (data?.[0]?.marks ?? {});
  const said = [
    of.new && `${count(of.new)} of them ${of.new === 1 ? "is" : "are"} new`, of.known_flaky && `${count(of.known_flaky)} known to be flaky`,
    of.failing_before && `${count(of.failing_before)} failed before`, of.in_quarantine && `${count(of.in_quarantine)} in quarantine`,
  ].filter(Boolean);
  return html`<${Section} title=${`${counted(failed, "test")} failed${said.length ? ": " + said.join(", ") : ""}`}
      aside=${data && data.length < data[0]?.groups && `${count(data.length)} of ${counted(data[0].groups, "kind")} of message`}>
    <${Trouble} error=${error} retry=${reload} />
    ${!data && !error && html`<${Loading} />`}
    ${data && html`<ul class="faults flush">${data.map((g) => html`<${Fault} key=${g.ids[0]} group=${g} />`)}</ul>`}
  <//>`;
}

/** @param {{group: Group}} props */
function Fault({ group: g }) {
  const [open, setOpen] = useState(false);
  return html`<li>
    <p><${State} of=${g.mark} /> <span class="dim">${marks[g.mark](g)}</span></p>
    <p><${CaseLink} of=${g.first} />${g.cases > 1 && ` and ${counted(g.cases - 1, "other")}`} · <${LogLink} at=${g.first} /></p>
    <button class="message" aria-expanded=${open} onClick=${() => setOpen(!open)}><span aria-hidden="true">${open ? "▾" : "▸"}</span> <code>${g.text}</code></button>
    ${open && html`<${Cases} ids=${g.ids} all=${g.cases} />`}
  </li>`;
}

/** The tests of a group, and what the first of them said. @param {{ids: number[], all: number}} props */
function Cases({ ids, all }) {
  const [shown, setShown] = useState(casesStep);
  const { data, error, reload } = useData((signal) => report("test-results", { ids: ids.slice(0, shown).join(",") }, signal), [ids[0], shown]);
  if (!data) return error ? html`<${Trouble} error=${error} retry=${reload} />` : html`<${Loading} />`;
  const said = data[0]?.message ?? "";
  return html`${said && html`<div class="said"><pre>${said}</pre><${Copy} text=${said} /></div>`}
    <${Table} label="Tests that failed in this way" rows=${data} id=${(/** @type {any} */ r) => r.id} columns=${caseColumns} />
    ${all > data.length && html`<p>${count(data.length)} of ${counted(all, "test")}${data.length < ids.length && html` <button onClick=${() => setShown(shown + casesStep)}>Show more</button>`}</p>`}`;
}

/** @type {import("../../lib/ui.js").Column<any>} */
const test = { name: "test", wide: true, cell: (r) => html`<${CaseLink} of=${r} />` };
/** @type {import("../../lib/ui.js").Column<any>} */
const on = { name: "on", cell: (r) => html`<${WorkerLink} id=${r.worker_id} hostname=${r.hostname} />` };
/** @type {import("../../lib/ui.js").Column<any>} */
const output = { name: "output", cell: (r) => html`<${LogLink} at=${r} />` };
/** @type {import("../../lib/ui.js").Column<any>} */
const took = { name: "took", num: true, cell: (r) => seconds(r.seconds) };

const caseColumns = [test, { name: "verdict", cell: (/** @type {any} */ r) => html`<${State} of=${r.verdict} />` }, took, on, output];

/** @param {{run: string, flaky: number, newest: number}} props */
function Retried({ run, flaky, newest }) {
  const { data, error, reload } = useData((signal) => report("test-retried", { run, limit: casesMax }, signal), [run, newest]);
  return html`<${Section} title="Passed on a retry" aside=${data && data.length < flaky && `${count(data.length)} of ${count(flaky)}`}>
    <${Trouble} error=${error} retry=${reload} />
    ${data && html`<${Table} label="Tests that passed on a retry" rows=${data} id=${(/** @type {any} */ r) => [r.file, r.name, r.parameters].join("\n")} columns=${[
      test, { name: "tries", num: true, cell: (/** @type {any} */ r) => r.tries }, { name: "first it said", wide: true, cell: (/** @type {any} */ r) => html`<code>${r.text}</code>` },
      { name: "output", cell: (/** @type {any} */ r) => html`<${LogLink} at=${r.place} />` },
    ]} />`}
  <//>`;
}

/** @param {{run: string, cases: number, newest: number}} props */
function Slowest({ run, cases, newest }) {
  const { data, error, reload } = useData((signal) => report("test-slowest", { run, limit: listMax }, signal), [run, newest]);
  return html`<${Section} title="Slowest" aside=${data && data.length < cases && `${count(data.length)} of ${count(cases)}`}>
    <${Trouble} error=${error} retry=${reload} />
    ${data && html`<${Table} label="Slowest tests of this run" rows=${data} id=${(/** @type {any} */ r) => [r.file, r.name, r.parameters].join("\n")} columns=${[test, took, on]} />`}
  <//>`;
}

/** @param {{run: string, newest: number}} props */
function Machines({ run, newest }) {
  const { data, error, reload } = useData((signal) => report("test-machines", { run, limit: casesMax }, signal), [run, newest]);
  return html`<${Section} title="Machine by machine" aside=${data && data.length < data[0]?.total && `${count(data.length)} of ${count(data[0].total)}`}>
    <${Trouble} error=${error} retry=${reload} />
    ${data && html`<${Table} label="Machines of this run" rows=${data} id=${(/** @type {any} */ r) => r.worker_id} columns=${[
      on, { name: "tests run", num: true, cell: (/** @type {any} */ r) => count(r.runs) },
      { name: "failed", num: true, cell: (/** @type {any} */ r) => (r.failed ? html`<${State} of="failed">${count(r.failed)}<//>` : "0") },
      { name: "test time", num: true, cell: (/** @type {any} */ r) => seconds(r.seconds) }, { name: "tasks", num: true, cell: (/** @type {any} */ r) => count(r.tasks) },
    ]} />`}
  <//>`;
}
