// One machine: what it has, what runs on it, and how it did.
import { html, useMemo, useState } from "../vendor/preact.js";
import { get, may, post, report } from "../lib/api.js";
import { Chart } from "../lib/chart.js";
import { bytes, count, duration } from "../lib/format.js";
import { hardware, sample, samplesOf } from "../lib/fleet.js";
import { meshNow, now, useData } from "../lib/live.js";
import { href } from "../lib/route.js";
import { nameOf } from "../lib/task.js";
import { Act, Empty, Head, Loading, Meter, Note, Said, Section, State, Table, TaskLink, Time, Took, Trouble } from "../lib/ui.js";
import { Hold, Slots } from "./machineparts.js";

const days = 14; // for which failures are counted
const eventsMax = 50, tasksMax = 25; // that are listed

/** @param {{id: string}} props */
export function MachinePage({ id }) {
  const { data: m, error, reload } = useData(async (signal) => {
    const machine = await get(`api/workers/${encodeURIComponent(id)}`, {}, signal);
    sample([machine]);
    return machine;
  }, [id], { every: 5000, on: (e) => [e.worker?.worker_id, e.attempt?.worker_id, e.task?.worker_id].includes(id), after: 200 });
  if (!m) return html`<${Head} title="Machine" />${error ? html`<${Trouble} error=${error} retry=${reload} /><p><a href=${href("machines")}>All machines</a></p>` : html`<${Loading} />`}`;
  const tone = m.status === "quarantined" || m.status === "offline" ? "bad" : "warn";
  return html`
    <${Head} title=${m.hostname || m.worker_id}><${State} of=${m.status} /> <span class="dim">${hardware(m.capabilities_summary)}</span><//>
    <${Trouble} error=${error} retry=${reload} />
    ${m.reason && html`<${Note} tone=${tone}><${Said} text=${m.reason} /><//>`}
    <${Section} title="Now" aside=${html`<${Look} id=${id} done=${reload} />`}>
      <${Slots} m=${m} />
      <${Hold} m=${m} done=${reload} />
      <${Load} m=${m} />
    <//>
    <div class="columns">
      <${Devices} m=${m} />
      <${Offers} m=${m} />
    </div>
    <${Tasks} m=${m} />
    ${may("query") && html`<div class="columns"><${Days} id=${id} /><${History} m=${m} /></div>`}`;
}

/** Has the node look at its machine again. @param {{id: string, done: () => void}} props */
function Look({ id, done }) {
  const [changes, setChanges] = useState(/** @type {string[] | null} */ (null));
  if (!may("operate")) return null;
  const look = async () => {
    setChanges((await post(`api/nodes/${encodeURIComponent(id)}/look`)).changes);
    done();
  };
  return html`<span role="status">${changes && (changes.join("; ") || "Nothing has changed.")}</span><${Act} act=${look}>Look again at what it offers<//>`;
}

/** @param {number} v */
const percent = (v) => `${Math.round(v)} %`;

/** @param {{m: any}} props */
function Load({ m }) {
  const known = samplesOf(m.worker_id), doing = m.hardware_metrics;
  if (!doing) return html`<p class="dim">How busy it is, is not known here.</p>`;
  return html`<p>The load is ${doing.load1.toFixed(1)} on ${count(m.capabilities_summary.cpus)} CPUs; ${doing.memory_available_gb.toFixed(1)} of ${m.capabilities_summary.memory_gb.toFixed(1)} GiB of memory and ${Math.round(doing.disk_free_gb)} GiB of disk are free.</p>
    <${Chart} label="CPU and memory taken since this page was opened" height=${150} min=${0} max=${100} x=${known.map((s) => s.at)}
      lines=${[{ name: "CPU", values: known.map((s) => s.cpu), text: percent }, { name: "memory", values: known.map((s) => s.memory), text: percent }]} />`;
}

/** What a level of a device means. @type {Record<string, string>} */
const levels = { usable: "works", declared: "works, as its config says", driver: "its driver answers; no engine has run on it", present: "it is there, and its driver does not answer" };

/** @param {{m: any}} props */
function Devices({ m }) {
  const devices = m.capabilities.devices ?? [];
  /** @param {any} d */
  const taker = (d) => (m.running ?? []).find((/** @type {any} */ r) => r.devices?.some((/** @type {string} */ id) => id === d.uuid || id === `${d.class}:${d.index}`));
  return html`<${Section} title="Devices">
    ${!devices.length ? html`<p class="dim">It has not said which devices it has.</p>` : html`<${Table} label="Devices" rows=${devices} id=${(/** @type {any} */ d) => `${d.class}:${d.index}`} columns=${[
      { name: "device", cell: (/** @type {any} */ d) => html`<code>${d.class}:${d.index}</code>` },
      { name: "what it is", wide: true, cell: (/** @type {any} */ d) => html`${[d.name, d.memory_gb && `${Math.round(d.memory_gb)} GiB`, d.mig && "a slice of a GPU", d.driver && `driver ${d.driver}`].filter(Boolean).join(", ") || "–"}
        <br /><span class="dim">${d.reason || levels[d.level] || d.level}${d.engines?.length ? `: ${d.engines.join(", ")}` : ""}</span>` },
      { name: "taken by", cell: (/** @type {any} */ d) => {
        const t = taker(d);
        return t ? html`<${TaskLink} id=${t.task_id} name=${nameOf(t)} />` : html`<span class="dim">–</span>`;
      } },
    ]} />`}
  <//>`;
}

/** @param {Record<string, string> | undefined} names */
const sorted = (names) => Object.entries(names ?? {}).sort(([a], [b]) => a.localeCompare(b));

/** What it offers, in plain words. @param {{m: any}} props */
function Offers({ m }) {
  const c = m.capabilities, speed = c.calibration;
  const engines = (c.engines ?? []).map((/** @type {any} */ e) => (e.reason ? `${e.name} does not work: ${e.reason}` : `${e.name} ${e.version ?? ""}`.trim()));
  /** @type {[string, any][]} */
  const facts = [
    ["Processor", [c.cpu.model, c.cpu.cores && `${c.cpu.cores} cores`, c.cpu.threads && `${c.cpu.threads} threads`].filter(Boolean).join(", ")],
    ["Disk", c.disk && `${bytes(c.disk.free_gb * 2 ** 30)} of ${bytes(c.disk.total_gb * 2 ** 30)} were free when it last told`],
    ["Speed", speed && html`${speed.speed} times that of the reference, on one processor${speed.slower_than_self ? `; ${speed.slower_than_self}` : ""}; measured <${Time} at=${speed.at} />`],
    ["Runs", (m.kinds ?? []).join(", ")],
    ["Engines", engines.join("; ")],
    ["Tools", sorted(c.tools).map(([name, version]) => `${name} ${version}`.trim()).join(", ")],
    ["Sandboxes", (c.sandboxes ?? []).join(", ") || "none"],
    ["Tags", sorted(m.tags).map(([k, v]) => html`<span class="tag">${k}=${v}</span>`)],
    ["Here since", html`<${Time} at=${m.registered} />`],
    ["Last heard of", html`<${Time} at=${m.last_heartbeat} none="never by this node" />`],
    ["Worker", html`<code>${m.worker_id}</code>`],
    ["Node", m.node_id && html`<code>${m.node_id}</code>`],
  ];
  const absent = sorted(c.absent);
  return html`<${Section} title="What it offers">
    <dl>${facts.filter(([, fact]) => fact && fact.length !== 0).map(([name, fact]) => html`<dt>${name}</dt><dd>${fact}</dd>`)}</dl>
    ${absent.length > 0 && html`<details><summary class="dim">What it lacks, and why</summary><dl>${absent.map(([name, why]) => html`<dt>${name.replace("sandbox:", "")}</dt><dd>${why}</dd>`)}</dl></details>`}
  <//>`;
}

/** @param {{m: any}} props */
function Tasks({ m }) {
  const tasks = [...(m.tasks ?? [])].reverse();
  return html`<${Section} title="Tasks that it holds, or held lately" aside=${tasks.length > 0 && html`${tasks.length > tasksMax ? `the newest ${tasksMax} · ` : ""}<a href=${href("tasks", [], { worker_id: m.worker_id })}>all of them</a>`}>
    ${!tasks.length ? html`<${Empty} title="It has run nothing lately" />` : html`<${Table} label="Tasks" rows=${tasks.slice(0, tasksMax)} id=${(/** @type {any} */ t) => t.task_id} columns=${[
      { name: "task", wide: true, cell: (/** @type {any} */ t) => html`<${TaskLink} id=${t.task_id} name=${nameOf(t)} />` },
      { name: "state", cell: (/** @type {any} */ t) => html`<${State} of=${t.status} />` },
      { name: "began", cell: (/** @type {any} */ t) => html`<${Time} at=${t.started} />` },
      { name: "took", num: true, cell: (/** @type {any} */ t) => html`<${Took} from=${t.started} to=${t.ended} />` },
    ]} />`}
  <//>`;
}

/** Its failures by day. @param {{id: string}} props */
function Days({ id }) {
  const { data, error, reload } = useData((signal) => report("worker-days", { worker: id, after: new Date(meshNow() - days * 86_400_000).toISOString().slice(0, 10) }, signal), [id], { every: 60_000 });
  return html`<${Section} title="How its runs ended" aside=${`by day in UTC, the last ${days}`}>
    ${error ? html`<${Trouble} error=${error} retry=${reload} />` : !data ? html`<${Loading} />` : !data.length ? html`<p class="dim">Nothing has run there.</p>` : html`<${Table} label="Runs by day" rows=${data} id=${(/** @type {any} */ d) => d.day} columns=${[
      { name: "day", cell: (/** @type {any} */ d) => d.day },
      { name: "runs", num: true, cell: (/** @type {any} */ d) => count(d.runs) },
      { name: "failed", cell: (/** @type {any} */ d) => html`<${Meter} value=${d.failed} max=${d.runs} label=${`failed on ${d.day}`} text=${`${count(d.failed)} (${share(d.failed, d.runs)})`} />` },
      { name: "lost", num: true, cell: (/** @type {any} */ d) => count(d.lost) },
    ]} />`}
  <//>`;
}

/** @param {number} part @param {number} all */
const share = (part, all) => (part && part / all < 0.01 ? "under 1 %" : percent((100 * part) / all));

/**
 * What events say of a machine. That somebody drained it without a reason, and that it takes work again, look alike: they come by turns.
 * @param {any[]} events the newest first
 * @param {string} node that the machine is
 */
function told(events, node) {
  let held = false;
  return events.toReversed().map((e) => {
    if (e.type === "worker_joined") return "It came.";
    if (e.type === "worker_lost") return `It was lost${e.detail ? `: ${e.detail}` : "."}`;
    if (!e.detail && (!e.actor || e.actor === node)) return "It reported again what it offers.";
    held = !held || Boolean(e.detail);
    return held ? `It was to take no more work${e.detail ? `: ${e.detail}` : "."}` : "It was to take work again.";
  }).reverse();
}

/** @param {{m: any}} props */
function History({ m }) {
  const { data, error, reload } = useData(
    (signal) => report("worker-events", { worker: m.worker_id, limit: eventsMax + 1 }, signal),
    [m.worker_id], { on: (e) => e.worker?.worker_id === m.worker_id },
  );
  const texts = useMemo(() => told(data ?? [], m.node_id), [data]);
  return html`<${Section} title="What happened to it" aside=${data && data.length > eventsMax && `the newest ${eventsMax}`}>
    ${error ? html`<${Trouble} error=${error} retry=${reload} />` : !data ? html`<${Loading} />` : html`
      <p class="dim">It came first ${duration((now.value - Date.parse(m.registered)) / 1000)} ago.</p>
      <ul class="plain">${data.slice(0, eventsMax).map((e, i) => html`<li key=${i}><${Time} at=${e.time} /> ${texts[i]}</li>`)}</ul>`}
  <//>`;
}
