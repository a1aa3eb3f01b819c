// What happens now, and what needs a person.
import { html, useMemo, useRef, useState } from "../vendor/preact.js";
import { get, may, report } from "../lib/api.js";
import { counter } from "../lib/counts.js";
import { count, counted, duration } from "../lib/format.js";
import { meshNow, now, useData, useEvents } from "../lib/live.js";
import { href } from "../lib/route.js";
import { nameOf, suiteOf } from "../lib/task.js";
import { Empty, Figure, Head, Loading, Note, Said, Section, State, Table, TaskLink, Time, Trouble, WorkerLink } from "../lib/ui.js";
import { TaskStream } from "./taskstream.js";

const hour = 3_600_000;
const machinesMax = 5, causesMax = 8, waitsMax = 4, queueMax = 12; // that are listed here

/** @param {{type: string}} e */
const aboutWorkers = (e) => e.type.startsWith("worker_");

export default function Now() {
  const fresh = useRef(false); // nothing has run yet: the first task changes the page
  const status = useData((signal) => get("status", { brief: "1" }, signal), [], { on: (e) => aboutWorkers(e) || (fresh.current && e.type === "task_submitted"), every: 10_000, after: 300 });
  const workers = useData(async (signal) => (await get("api/workers", {}, signal)).workers, [], { on: aboutWorkers, every: 60_000 });
  const s = status.data;
  if (!s) return html`<${Head} title="Now" />${status.error ? html`<${Trouble} error=${status.error} retry=${status.reload} />` : html`<${Loading} />`}`;
  fresh.current = s.tasks.total === 0;
  return html`
    <${Head} title="Now"><span class="dim">${survival(s)}</span><//>
    <${Figures} s=${s} />
    ${s.warnings.map((/** @type {string} */ w) => html`<${Note} tone="warn" key=${w}><${Said} text=${w} /><//>`)}
    <${Trouble} error=${workers.error} retry=${workers.reload} />
    <${Missing} machines=${workers.data ?? []} />
    ${s.tasks.total === 0 && html`<${Empty} title="Nothing has run here yet" command="labmesh run -- hostname">Any command runs on a machine that fits, and what it prints comes back.<//>`}
    <div class="columns">
      <${Failed} />
      <${Waiting} some=${(s.tasks.pending ?? 0) > 0} />
    </div>
    ${workers.data && s.tasks.total > 0 && html`<${TaskStream} machines=${workers.data} />`}
    ${may("query") && html`<${Queue} waiting=${s.tasks.pending ?? 0} />`}`;
}

/** The figures of the mesh, which events change at once. @param {{s: any}} props */
function Figures({ s }) {
  const known = useMemo(() => counter(s), [s]);
  const [, draw] = useState(0);
  useEvents((events) => {
    for (const e of events) known.apply(e);
    draw((n) => n + 1);
  });
  const { running = 0, assigned = 0, pending = 0 } = known.counts;
  return html`<div class="figures now">
    <${Figure} n=${running + assigned} name="running" tone="run" to=${href("tasks", [], { status: "running" })} />
    <${Figure} n=${pending} name="waiting" to=${href("tasks", [], { status: "pending" })} />
    <${Figure} n=${s.workers.active} name=${`of ${counted(s.workers.total, "machine")} take work`} tone=${s.workers.active ? "" : "warn"} to=${href("machines")} />
    <${Figure} n=${s.workers.offline} name="offline" tone=${s.workers.offline ? "warn" : ""} to=${href("machines", [], { status: "offline" })} />
  </div>`;
}

/**
 * What the mesh survives at this moment, in plain words.
 * @param {any} s
 */
function survival(s) {
  if (!s.leader) return "The mesh has no leader just now: it takes no new tasks, and running tasks go on.";
  const first = s.stops_without?.[0];
  if (first) return `The mesh stops when ${first.hostname || first.node_id} does.`;
  if (!s.survives) return s.voters.length > 1 ? "The mesh stops when one more machine is lost." : "One machine holds all that is known: the mesh stops when it does.";
  return s.survives === 1 ? "The mesh goes on whichever machine is lost." : `The mesh goes on whichever ${s.survives} machines are lost.`;
}

/** Machines that somebody has to see to, with the reason. @param {{machines: any[]}} props */
function Missing({ machines }) {
  const order = ["quarantined", "offline", "draining"];
  const bad = machines.filter((m) => order.includes(m.status))
    .sort((a, b) => order.indexOf(a.status) - order.indexOf(b.status) || Date.parse(b.last_heartbeat ?? 0) - Date.parse(a.last_heartbeat ?? 0));
  if (!bad.length) return null;
  return html`<${Section} title="Machines that take no work" aside=${bad.length > machinesMax && html`<a href=${href("machines")}>${machinesMax} of ${count(bad.length)}</a>`}>
    <ul class="plain">${bad.slice(0, machinesMax).map((m) => html`<li key=${m.worker_id}>
      <${State} of=${m.status} /> <${WorkerLink} id=${m.worker_id} hostname=${m.hostname} />${" "}
      <span class="dim">${m.reason ? html`<${Said} text=${m.reason} />` : m.status === "draining" ? "somebody wants it so" : m.last_heartbeat ? html`last heard of <${Time} at=${m.last_heartbeat} />` : "it has not been heard of"}</span>
    </li>`)}</ul>
  <//>`;
}

/**
 * What failed in the last hour, by cause. Numbers and ids in errors do not make them different, exit codes do.
 * A suite that has failed speaks for its parts.
 * @param {AbortSignal} signal
 * @returns {Promise<any[]>}
 */
async function failures(signal) {
  const since = new Date(meshNow() - hour);
  if (may("query")) {
    return report("failed-lately", { after: since.toISOString().slice(0, 19), limit: causesMax + 1 }, signal);
  }
  const { tasks } = await get("api/tasks", { status: "failed", newest: true, limit: 100 }, signal);
  /** @type {Map<string, any>} */
  const kinds = new Map();
  const suites = new Set(tasks.filter((/** @type {any} */ t) => t.type === "suite").map((/** @type {any} */ t) => t.task_id));
  for (const t of tasks) {
    if (Date.parse(t.ended) < since.getTime() || (t.type === "test" && t.cause === "exit" && suites.has(`suite-${suiteOf(t)}`))) continue;
    const kind = t.cause === "tests" ? `${t.repository}\n${t.name}` : `${t.cause} ${(t.error ?? "").replace(/[0-9a-f]{8,}|\d+/g, "#")} ${t.error?.match(/exit code \d+/) ?? ""}`;
    kinds.set(kind, { ...t, last: t.ended, machines: 1, tasks: (kinds.get(kind)?.tasks ?? 0) + 1 });
  }
  return [...kinds.values()].sort((a, b) => b.tasks - a.tasks);
}

function Failed() {
  const { data, error, reload } = useData(failures, [], { on: (e) => e.type === "task_ended" && e.task?.status !== "completed", every: 60_000, after: 3000 });
  return html`<${Section} title="Failed in the last hour" aside=${html`<span>all that <a href=${href("tasks", [], { status: "failed" })}>failed</a> or <a href=${href("tasks", [], { status: "timed_out" })}>timed out</a></span>`}>
    ${error ? html`<${Trouble} error=${error} retry=${reload} />` : !data ? html`<${Loading} />` : !data.length ? html`<p class="dim">Nothing.</p>` : html`
      <ul class="plain">${data.slice(0, causesMax).map((f) => html`<li key=${f.task_id}>
        <b class="bad"><span aria-hidden="true">✗</span> ${count(f.tasks)} ×</b> <span class="cause">${firstLine(f.error) || f.cause || "its page says why"}</span><br />
        <span class="dim">${f.tasks > 1 ? "last " : ""}<${TaskLink} id=${f.task_id} name=${nameOf(f)} /> <${Time} at=${f.last} />${f.machines > 1 ? ` · on ${f.machines} machines` : ""}</span>
      </li>`)}</ul>
      ${data.length > causesMax && html`<p class="dim">And others: the ${causesMax} most frequent causes are shown.</p>`}`}
  <//>`;
}

/** @param {string | null | undefined} text */
const firstLine = (text) => {
  const line = (text ?? "").trim().split("\n")[0];
  return line.length > 300 ? line.slice(0, 300) + " …" : line;
};

/**
 * Why tasks wait: one of each kind of need, the oldest first, is asked for.
 * @param {AbortSignal} signal
 */
async function reasons(signal) {
  /** @type {any[]} */
  const first = may("query")
    ? await report("waiting", { limit: waitsMax }, signal)
    : (await get("api/tasks", { status: "pending", limit: waitsMax }, signal)).tasks;
  return Promise.all(first.map(async (t) => {
    const why = await get(`api/tasks/${encodeURIComponent(t.task_id)}/why`, {}, signal).catch((e) => ({ summary: e.message }));
    return { ...t, why: why.summary };
  }));
}

/** @param {{some: boolean}} props */
function Waiting({ some }) {
  const { data, error, reload } = useData(async (signal) => (some ? reasons(signal) : []), [some], { every: 15_000 });
  return html`<${Section} title="Why tasks wait" aside=${html`<a href=${href("tasks", [], { status: "pending" })}>all that wait</a>`}>
    ${error ? html`<${Trouble} error=${error} retry=${reload} />` : !data ? html`<${Loading} />` : !data.length ? html`<p class="dim">Nothing waits.</p>` : html`
      <ul class="plain">${data.map((t) => html`<li key=${t.task_id}>
        <${TaskLink} id=${t.task_id} name=${nameOf(t)} />${t.tasks > 1 ? ` and ${count(t.tasks - 1)} with the same needs` : ""}: ${t.why}
      </li>`)}</ul>`}
  <//>`;
}

/** @param {{waiting: number}} props */
function Queue({ waiting }) {
  const { data, error, reload } = useData(
    (signal) => report("queue", { limit: queueMax }, signal),
    [waiting > 0], { every: 15_000 },
  );
  const shown = (data ?? []).reduce((n, r) => n + r.tasks, 0);
  return html`<${Section} title="The queue" aside=${data && shown < waiting && data.length === queueMax && `${count(shown)} of ${count(waiting)} tasks`}>
    ${error ? html`<${Trouble} error=${error} retry=${reload} />` : !data ? html`<${Loading} />` : !data.length ? html`<p class="dim">Nothing waits.</p>` : html`
      <${Table} label="Waiting tasks by priority and project" id=${(/** @type {any} */ r) => `${r.priority} ${r.project}`} rows=${data} columns=${[
        { name: "priority", cell: (/** @type {any} */ r) => r.priority },
        { name: "project", wide: true, cell: (/** @type {any} */ r) => r.project ?? html`<span class="dim">none</span>` },
        { name: "tasks", num: true, cell: (/** @type {any} */ r) => count(r.tasks) },
        { name: "the first waits for", num: true, cell: (/** @type {any} */ r) => duration((now.value - Date.parse(r.since)) / 1000) },
      ]} />`}
  <//>`;
}
