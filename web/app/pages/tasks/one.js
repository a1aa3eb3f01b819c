// One task: how it stands and why, the last that it printed, its attempts, and what it left.
import { html } from "../../vendor/preact.js";
import { get, may, url } from "../../lib/api.js";
import { bytes, count, counted, duration } from "../../lib/format.js";
import { now, useData, useEvents } from "../../lib/live.js";
import { go, href } from "../../lib/route.js";
import { commandLine, nameOf, specOf, suiteOf, yaml } from "../../lib/task.js";
import { Act, Command, Copy, Head, Loading, Note, Section, State, Table, TaskLink, Time, Took, Trouble, WorkerLink } from "../../lib/ui.js";
import { useHosts } from "./list.js";
import { Stream } from "./stream.js";
import { again, because, cancel, live } from "./words.js";

/** @typedef {import("./words.js").Task} Task */

/** @param {{id: string}} props */
export default function One({ id }) {
  const path = `api/tasks/${encodeURIComponent(id)}`;
  const { data: t, error, reload, set } = useData((signal) => /** @type {Promise<Task>} */ (get(path, {}, signal)), [id], { on: (e) => e.task?.task_id === id, after: 100 });
  const hosts = useHosts();
  useEvents((events) => {
    const mine = events.findLast((e) => e.task?.task_id === id && e.type !== "attempt_ended");
    if (mine) set((task) => ({ ...task, ...mine.task }));
  });
  if (!t) return html`<${Head} title="Task" /><${Trouble} error=${error} retry=${reload} />${!error && html`<${Loading} />`}`;
  const running = live.includes(t.status), attempts = attemptsOf(t), suite = suiteOf(t);
  const streams = t.type === "suite" ? ["stderr"] : ["stdout", "stderr"]; // its stdout is for the programs that follow it
  const dealt = t.type === "test" && Boolean(t.config?.share); // its suite gave it tests while it ran: alone it would run none
  return html`
    <${Head} title=${nameOf(t) || id}><${State} of=${t.status} />
      ${suite && html`<a href=${href("tests", [suite])}>${t.type === "suite" ? "its tests" : "its suite"}</a>`}
      ${may("submit") && html`<span class="push">
        ${running && t.status !== "cancelling" && html`<${Act} key="cancel" tone="danger" sure="Really cancel it?" act=${() => cancel(id)}>Cancel<//>`}
        ${!running && !dealt && html`<${Act} key="again" act=${async () => go(href("tasks", [(await again(t)).task_id]))}>Run again<//> <a href=${href("submit", [], { again: id })}>change it first</a>`}</span>`}
    <//>
    <${Trouble} error=${error} retry=${reload} />
    <${Standing} task=${t} hosts=${hosts} />
    ${(t.attempts > 0 || !running) && html`<${Section} title="Output" aside=${html`<a href=${href("tasks", [id, "log"])}>whole log, search</a>`}>
      <div class="streams short">${streams.map((s) => html`<${Stream} key=${s} task=${id} stream=${s} attempt=${t.attempts} running=${running} />`)}</div><//>`}
    ${attempts.length > 0 && html`<${Section} title="Attempts"><${Attempts} id=${id} of=${attempts} hosts=${hosts} /><//>`}
    ${t.outputs && html`<${Artifacts} path=${path} key=${t.attempts} />`}
    <div class="columns">
      <${Section} title="About it"><${About} task=${t} /><//>
      <${Result} of=${t.result} />
    </div>
    <${Spec} task=${t} />`;
}

/** Why it is where it is. @param {{task: Task, hosts: Record<string, string>}} props */
function Standing({ task: t, hosts }) {
  const waits = t.status === "pending" || t.status === "assigned";
  const why = useData((signal) => (waits ? get(`api/tasks/${encodeURIComponent(t.task_id)}/why`, {}, signal) : Promise.resolve(null)), [t.task_id, t.status], { every: waits ? 5000 : 0 }).data;
  const on = html`<${WorkerLink} id=${t.worker_id} hostname=${hosts[t.worker_id]} />`;
  if (waits) {
    const reasons = why?.workers?.filter((/** @type {any} */ w) => w.reasons.length) ?? [];
    return html`<${Note} tone="idle"><p><strong>${why?.summary ?? "It waits."}</strong>${t.not_before && html` It is tried again <${Time} at=${t.not_before} />.`}</p>
      ${reasons.length > 0 && html`<details><summary>What each machine says</summary><dl>${reasons.map((/** @type {any} */ w) => html`<dt><${WorkerLink} id=${w.worker_id} hostname=${w.hostname} /></dt><dd>${w.reasons.join("; ")}</dd>`)}</dl></details>`}<//>`;
  }
  if (t.status === "running") return html`<${Note} tone="run">It has run on ${on} for <${Took} from=${t.started} />.${t.unknown_since && html` The machine has not been heard of since <${Time} at=${t.unknown_since} />.`}<//>`;
  if (t.status === "completed") return html`<${Note} tone="ok">It went well: on ${on}, in <${Took} from=${t.started} to=${t.ended} />.<//>`;
  return html`<${Note} tone=${t.status === "failed" ? "bad" : "warn"}><p><strong>${because(t.cause, t.error) || "It did not go well."}</strong>${t.worker_id && html` On ${on}${t.ended && html`, <${Time} at=${t.ended} />`}.`}</p>${t.error?.includes("\n") && html`<pre>${t.error}</pre>`}<//>`;
}

/**
 * The attempts that ended, and the one under way.
 * @param {Task} t
 * @returns {{attempt: number, worker_id: string, status: string, start_time: string | null, end_time: string | null, error_message?: string | null, cause?: string | null}[]}
 */
function attemptsOf(t) {
  const ended = t.history ?? [];
  if (!live.includes(t.status) || t.status === "pending" || ended.some((/** @type {any} */ a) => a.attempt === t.attempts)) return ended;
  return [...ended, { attempt: t.attempts, worker_id: t.worker_id, status: t.status, start_time: t.status === "assigned" ? null : t.started, end_time: null }];
}

/** @param {{id: string, of: ReturnType<typeof attemptsOf>, hosts: Record<string, string>}} props */
function Attempts({ id, of, hosts }) {
  const ms = (/** @type {string | null} */ time) => (time ? Date.parse(time) : now.value);
  const from = Math.min(...of.map((a) => ms(a.start_time))), span = Math.max(...of.map((a) => ms(a.end_time))) - from || 1;
  return html`<${Table} label="Attempts" rows=${of} id=${(/** @type {any} */ a) => `${a.attempt} ${a.status}`} columns=${[
    { name: "", cell: (/** @type {any} */ a) => html`<a href=${href("tasks", [id, "log"], { attempt: a.attempt })} title="What it printed">${a.attempt}</a>` },
    { name: "on", cell: (/** @type {any} */ a) => html`<span class="keep"><${WorkerLink} id=${a.worker_id} hostname=${hosts[a.worker_id]} /></span>` },
    { name: "ended", wide: true, cell: (/** @type {any} */ a) => html`<${State} of=${a.status} />${a.cause && html` <span class="dim">${because(a.cause, a.error_message)}</span>`}` },
    { name: "began", num: true, cell: (/** @type {any} */ a) => html`<${Time} at=${a.start_time} />` },
    { name: "took", num: true, cell: (/** @type {any} */ a) => html`<${Took} from=${a.start_time} to=${a.end_time} />` },
    { name: duration(span / 1000), cell: (/** @type {any} */ a) => a.start_time && html`<span class="lane" aria-hidden="true"><i class=${a.status} style=${{
      marginLeft: `${(100 * (ms(a.start_time) - from)) / span}%`, width: `${(100 * (ms(a.end_time) - ms(a.start_time))) / span}%` }}></i></span>` },
  ]} />`;
}

/** @param {{path: string, escaped_path?: string}} file */
const inURL = (file) => file.escaped_path ?? file.path.split("/").map(encodeURIComponent).join("/");

/** @param {{path: string}} props */
function Artifacts({ path }) {
  const { data, error, reload } = useData((signal) => get(`${path}/artifacts`, {}, signal), [path]);
  const files = (data?.files ?? []).filter((/** @type {any} */ f) => !f.directory && !f.path.startsWith(".labmesh/")), shown = files.slice(0, 500); // what it printed is above
  if (data && !files.length) return null;
  return html`<${Section} title="Files that it left" aside=${data && counted(files.length, "file")}>
    <${Trouble} error=${error} retry=${reload} />
    ${!data ? !error && html`<${Loading} />` : html`<${Table} label="Files" rows=${shown} id=${inURL} columns=${[
      { name: "file", wide: true, cell: (/** @type {any} */ f) => html`<a download href=${url(`${path}/artifacts/${inURL(f)}`, { attempt: data.attempt })}>${f.path}</a>${f.link && html` <span class="dim">→ ${f.link}</span>`}` },
      { name: "size", num: true, cell: (/** @type {any} */ f) => bytes(f.bytes) },
    ]} />${shown.length < files.length && html`<p class="dim">${count(shown.length)} of ${count(files.length)}. The others come with labmesh artifacts.</p>`}`}<//>`;
}

/** @param {{task: Task}} props */
const About = ({ task: t }) => html`<dl>
  <dt>id</dt><dd><code>${t.task_id}</code> <${Copy} text=${t.task_id} /></dd>
  <dt>submitted</dt><dd><${Time} at=${t.created} />${t.submitted_by && ` by ${t.submitted_by}`}</dd>
  ${t.started && html`<dt>started</dt><dd><${Time} at=${t.started} /></dd>`}${t.ended && html`<dt>ended</dt><dd><${Time} at=${t.ended} /></dd>`}
  <dt>priority</dt><dd>${t.priority}</dd>
  ${Object.keys(t.labels).length > 0 && html`<dt>labels</dt><dd>${Object.entries(t.labels).map(([k, v]) => html`<a class="tag" href=${href("tasks", [], { label: `${k}=${v}` })}>${k}=${v}</a>`)}</dd>`}
  ${t.depends_on?.length > 0 && html`<dt>after</dt><dd>${t.depends_on.slice(0, 50).map((/** @type {string} */ d) => html`<${TaskLink} id=${d} /> `)}${t.depends_on.length > 50 && `and ${count(t.depends_on.length - 50)} more`}</dd>`}
</dl>`;

/** The result of an attempt, without its output. @param {{of: any}} props */
function Result({ of }) {
  if (!of || typeof of !== "object") return null;
  const rest = Object.fromEntries(Object.entries(of).filter(([k]) => !/^std(out|err)/.test(k)));
  const text = JSON.stringify(rest, null, 2);
  return Object.keys(rest).length > 0 && html`<${Section} title="Result" aside=${html`<${Copy} text=${text} />`}><pre class="tall">${text}</pre><//>`;
}

/** @param {{task: Task}} props */
function Spec({ task }) {
  const spec = specOf(task), text = yaml(spec);
  return html`<${Section} title="How it was submitted" aside=${html`<${Copy} text=${text}>Copy the YAML<//>`}>
    <pre class="tall">${text}</pre><h3 class="after">As a command line</h3><${Command} text=${commandLine(spec)} /><//>`;
}
