// All tasks: found, sorted and cut into pages by the node.
import { html } from "../../vendor/preact.js";
import { get, may, report } from "../../lib/api.js";
import { count } from "../../lib/format.js";
import { meshNow, useData, useEvents } from "../../lib/live.js";
import { choose, go, href, route } from "../../lib/route.js";
import { nameOf } from "../../lib/task.js";
import { Act, Choice, Empty, Filter, Head, Loading, Note, Section, State, Table, TaskLink, Time, Took, Trouble, WorkerLink } from "../../lib/ui.js";
import { because, cancel, live } from "./words.js";

/** @typedef {import("./words.js").Task} Task */

const size = 100; // tasks of a page
const filters = ["q", "status", "type", "worker_id", "label", "name", "project", "since"];
const statuses = ["pending", "assigned", "running", "cancelling", "completed", "failed", "timed_out", "cancelled"];

/** The names of machines by the ids of their workers. */
export const useHosts = () => useData(async (signal) => {
  const { workers } = await get("api/workers", {}, signal);
  return /** @type {Record<string, string>} */ (Object.fromEntries(workers.map((/** @type {any} */ w) => [w.worker_id, w.hostname])));
}, [], { on: (e) => e.type === "worker_joined" }).data ?? {};

const byTime = ["ended", "-ended", "took", "-took"]; // orders that only the ledger has

/**
 * A page of tasks in such an order. Its cursor is how many come before it.
 * @param {Record<string, string | undefined>} of what the API's list is chosen by
 * @param {string} sort
 * @param {string | undefined} cursor
 * @param {AbortSignal} signal
 */
async function fromLedger({ worker_id: worker, label, since, ...of }, sort, cursor, signal) {
  const [, n, unit] = since?.match(/^(\d+)([hd])$/) ?? [];
  const after = n ? new Date(meshNow() - Number(n) * (unit === "h" ? 1 : 24) * 3_600_000).toISOString().slice(0, 19) : since;
  const [key, ...value] = (label ?? "").split("=");
  const tasks = await report("tasks", { ...of, worker, after, label: key, is: value.join("="), sort, limit: size, from: cursor }, signal);
  const next = Number(cursor ?? 0) + tasks.length, total = tasks[0]?.total ?? 0;
  return { tasks: tasks.map((t) => ({ ...t, labels: typeof t.labels === "string" ? JSON.parse(t.labels) : t.labels })), total, next_cursor: next < total ? String(next) : undefined };
}

export default function List() {
  const { query } = route.value;
  const order = query.sort === "created" ? "oldest" : "newest";
  const sort = byTime.includes(query.sort) ? query.sort : "";
  const before = (query.cursor ?? "").split(",").filter(Boolean); // the cursors of the pages up to this one
  const chosen = Object.fromEntries(filters.map((f) => [f, query[f]]));
  const { data, error, loading, reload, set } = useData(
    (signal) => (sort ? fromLedger(chosen, sort, before.at(-1), signal) : get("api/tasks", { ...chosen, order, limit: size, cursor: before.at(-1) }, signal)), [JSON.stringify(chosen), order, sort, query.cursor],
    { on: (e) => e.type.startsWith("task_"), after: 2000 },
  );
  const hosts = useHosts();
  const filtered = filters.some((f) => query[f]);
  useEvents((events) => {
    const changed = new Map(events.filter((e) => e.task).map((e) => [e.task.task_id, e.task]));
    const known = new Set(data?.tasks.map((/** @type {Task} */ t) => t.task_id));
    const added = order === "newest" && !sort && !filtered && !before.length
      ? events.filter((e) => e.type === "task_submitted" && !known.has(e.task.task_id)).map((e) => changed.get(e.task.task_id)).reverse() : [];
    if (added.length || [...known].some((id) => changed.has(id))) {
      set((d) => ({ ...d, total: d.total === undefined ? undefined : d.total + added.length, tasks: [...added, ...d.tasks.map((/** @type {Task} */ t) => (changed.has(t.task_id) ? { ...t, ...changed.get(t.task_id) } : t))].slice(0, size) }));
    }
  });
  return html`
    <${Head} title="Tasks">${may("submit") && html`<a class="push" href=${href("submit")}>Submit a task</a>`}<//>
    <div class="filters">
      <${Filter} name="q" label="Find" placeholder="name, id or label=value" wide />
      <${Choice} name="status" label="State" options=${statuses} />
      <${Choice} name="type" label="Type" options=${["custom", "test", "benchmark"]} />
      <${Choice} name="since" label="Active" all="at any time" options=${[["1h", "in the last hour"], ["24h", "in the last day"], ["7d", "in the last week"], ["30d", "in the last 30 days"]]} />
      ${["worker_id", "label", "name", "project"].filter((f) => query[f]).map((f) => html`<button onClick=${() => choose({ [f]: null, cursor: null })} aria-label=${`Leave out the filter ${f}`}>${f === "worker_id" ? "on" : f}: ${hosts[query[f]] || query[f]} ×</button>`)}
    </div>
    <${Trouble} error=${error} retry=${reload} />
    ${data && data.total === undefined && html`<${Note}>The node that answers is of an older build. It does not say how many tasks there are, and knows the filters State, Type and on alone.<//>`}
    ${!data ? !error && html`<${Loading} />` : !data.tasks.length && !data.total ? (filtered
      ? html`<${Empty} title="No task is like that">${html`<button onClick=${() => go(href("tasks"))}>Show all tasks</button>`}<//>`
      : html`<${Empty} title="Nothing has run here yet" command="labmesh run -- hostname">Any command runs on a machine that fits, and what it prints comes back.<//>`)
      : html`<${Section} title="Tasks" aside=${html`<span role="status" class=${loading ? "dim num" : "num"}>${
        data.tasks.length === data.total ? `all ${count(data.total)}` : `${count(before.length * size + 1)} to ${count(before.length * size + data.tasks.length)}${data.total === undefined ? "" : ` of ${count(data.total)}`}`}</span>
        ${(before.length > 0 || data.next_cursor) && html`
          <button disabled=${!before.length} onClick=${() => choose({ cursor: before.slice(0, -1).join(",") })}>Back</button>
          <button disabled=${!data.next_cursor} onClick=${() => choose({ cursor: [...before, data.next_cursor].join(",") })}>Next</button>`}`}>
        <${Table} label="Tasks" id=${(/** @type {Task} */ t) => t.task_id} rows=${data.tasks} sorted=${sort || (order === "newest" ? "-created" : "created")} columns=${columns(hosts)} /><//>`}`;
}

/** @param {Record<string, string>} hosts */
const columns = (hosts) => [
  { name: "task", wide: true, cell: (/** @type {Task} */ t) => html`<${TaskLink} id=${t.task_id} name=${nameOf(t)} /> ${Object.entries(t.labels ?? {}).map(([k, v]) => html`<a class="tag" href=${href("tasks", [], { label: `${k}=${v}` })}>${k}=${v}</a>`)}
    ${t.cause && t.status !== "completed" && html`<div class="dim">${because(t.cause, t.error)}</div>`}` },
  { name: "state", cell: (/** @type {Task} */ t) => html`<span class="keep"><${State} of=${t.status} />${t.attempts > 1 && html` <span class="dim num" title=${`${t.attempts} attempts`}>×${t.attempts}</span>`}</span>` },
  { name: "on", cell: (/** @type {Task} */ t) => html`<span class="keep"><${WorkerLink} id=${t.worker_id} hostname=${hosts[t.worker_id]} /></span>` },
  { name: "submitted", sort: "created", num: true, cell: (/** @type {Task} */ t) => html`<${Time} at=${t.created} />` },
  { name: "ended", sort: "ended", num: true, cell: (/** @type {Task} */ t) => (t.ended ? html`<${Time} at=${t.ended} />` : "") },
  { name: "took", sort: "took", num: true, cell: (/** @type {Task} */ t) => (t.status === "pending" ? "" : html`<${Took} from=${t.started} to=${t.ended} />`) },
  ...(may("submit") ? [{ name: "", cell: (/** @type {Task} */ t) => live.includes(t.status) && t.status !== "cancelling" && html`<${Act} tone="quiet" sure="Really?" act=${() => cancel(t.task_id)}>Cancel<//>` }] : []),
];
