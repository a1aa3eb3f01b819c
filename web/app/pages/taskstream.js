// The task stream: what ran in each slot of each machine, with time to the right. White is idle.
import { html, useEffect, useMemo, useRef, useState } from "../vendor/preact.js";
import { get, may, report } from "../lib/api.js";
import { colour, onColours } from "../lib/chart.js";
import { count, counted, duration } from "../lib/format.js";
import { names } from "../lib/fleet.js";
import { Lanes } from "../lib/lanes.js";
import { draw, failed, layout, runAt, tones } from "../lib/lanesdraw.js";
import { meshNow, now, useData, useEvents } from "../lib/live.js";
import { choose, go, href, route } from "../lib/route.js";
import { clock } from "../lib/settings.js";
import { nameOf } from "../lib/task.js";
import { Section, State, Table, TaskLink, Time, Took, Trouble } from "../lib/ui.js";

/** @typedef {import("../lib/lanes.js").Run} Run */

const runsMax = 4000; // that are asked for at first
const listed = 100; // in the table
const legendMax = 8;
const spans = [1, 10, 60]; // min

/**
 * Attempts that ran since a time, for users who may query the ledger, else only their own tasks.
 * @param {number} since ms
 * @param {AbortSignal} signal
 */
async function load(since, signal) {
  if (!may("query")) {
    const { tasks } = await get("api/tasks", { newest: true, limit: 1000 }, signal);
    return tasks.filter((/** @type {any} */ t) => t.started && t.worker_id).map((/** @type {any} */ t) => ({
      task: t.task_id, attempt: t.attempts, worker: t.worker_id, status: t.status, start: t.started, stop: t.ended, name: t.name, repository: t.repository,
    }));
  }
  return report("attempts", { after: new Date(since).toISOString().slice(0, 19), limit: runsMax }, signal);
}

/** @param {{machines: any[]}} props as GET /api/workers lists them */
export function TaskStream({ machines }) {
  const minutes = spans.find((m) => String(m) === route.value.query.minutes) ?? 10;
  const lanes = useRef(new Lanes()).current;
  const changed = useRef(true);
  const first = useData((signal) => load(meshNow() - minutes * 60_000, signal), [minutes]);
  useMemo(() => { // before what is below is drawn from it
    for (const r of first.data ?? []) lanes.put({ ...r, name: nameOf({ ...r, task_id: r.task }), from: Date.parse(r.start), to: r.stop ? Date.parse(r.stop) : undefined });
    changed.current = true;
  }, [first.data]);
  useEvents((events) => {
    for (const e of events) if (lanes.apply(e)) changed.current = true;
  });
  const shown = useMemo(() => {
    const called = names(machines);
    for (const m of machines) lanes.machine(m.worker_id, called.get(m.worker_id) ?? m.worker_id, m.slots);
    changed.current = true;
    const there = new Set(machines.filter((m) => m.status !== "offline").map((m) => m.worker_id));
    return [...called.keys()].filter((id) => there.has(id));
  }, [machines]);
  const [open, setOpen] = useState(false);
  const cutOff = (first.data?.filter((/** @type {any} */ r) => r.stop).length ?? 0) >= runsMax;
  return html`<${Section} title="What runs where" aside=${html`<span class="tabs" role="group" aria-label="How far back">
      ${spans.map((m) => html`<button aria-selected=${m === minutes} aria-pressed=${m === minutes} onClick=${() => choose({ minutes: m === 10 ? null : m })}>${m} min</button>`)}
    </span>`}>
    <${Trouble} error=${first.error} retry=${first.reload} />
    ${first.data && html`<${Legend} lanes=${lanes} minutes=${minutes} />`}
    <${Picture} lanes=${lanes} shown=${shown} minutes=${minutes} changed=${changed} />
    ${cutOff && html`<p class="dim">Of what ran before this page was opened, the newest ${count(runsMax)} attempts are shown.</p>`}
    <details onToggle=${(/** @type {any} */ e) => setOpen(e.target.open)}><summary class="dim">As a table</summary>${open && html`<${List} lanes=${lanes} minutes=${minutes} />`}</details>
  <//>`;
}

/** @param {Lanes} lanes @param {string} id */
const name = (lanes, id) => lanes.machines.get(id)?.name ?? id;

/**
 * The runs of the last minutes.
 * @param {Lanes} lanes
 * @param {number} minutes
 */
const recent = (lanes, minutes) => [...lanes.runs.values()].filter((r) => r.to > now.peek() - minutes * 60_000);

/** Which colour is what. @param {{lanes: Lanes, minutes: number}} props */
function Legend({ lanes, minutes }) {
  const time = Math.floor(now.value / 2000);
  const groups = useMemo(() => {
    /** @type {Map<string, number>} */
    const sizes = new Map();
    for (const r of recent(lanes, minutes)) sizes.set(r.group, (sizes.get(r.group) ?? 0) + 1);
    return [...sizes].sort((a, b) => b[1] - a[1]);
  }, [time, minutes, lanes.runs.size]);
  if (!groups.length) return html`<p class="dim">Nothing has run in the last ${minutes === 1 ? "minute" : `${minutes} minutes`}.</p>`;
  return html`<p class="legend">${groups.slice(0, legendMax).map(([group, n]) => html`<span key=${group}><i style=${{ background: `var(${colour(lanes.groups.get(group) ?? 0)})` }}></i>${group} <span class="dim num">${count(n)}</span></span>`)}
    ${groups.length > legendMax && html`<span class="dim">and ${counted(groups.length - legendMax, "other name")}</span>`}
    <span><i class="failed">✗</i>failed</span></p>`;
}

/** @param {{lanes: Lanes, shown: string[], minutes: number, changed: {current: boolean}}} props */
function Picture({ lanes, shown, minutes, changed }) {
  const frame = useRef(/** @type {HTMLDivElement | null} */ (null));
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null));
  const view = useRef(/** @type {any} */ (null));
  const on = useRef(/** @type {Run | null} */ (null));
  const [told, tell] = useState(/** @type {{run: Run, x: number, y: number} | null} */ (null));
  const [height, setHeight] = useState(0);

  useEffect(() => {
    const box = /** @type {HTMLDivElement} */ (frame.current), on2d = /** @type {HTMLCanvasElement} */ (canvas.current);
    const g = /** @type {CanvasRenderingContext2D} */ (on2d.getContext("2d", { alpha: false }));
    const calm = matchMedia("(prefers-reduced-motion: reduce)");
    let colours = tones(), last = 0, cost = 0, id = 0, cleared = 0, tall = 0;
    const stop = onColours(() => {
      colours = tones();
      changed.current = true;
    });
    /** @param {number} time */
    const step = (time) => {
      id = requestAnimationFrame(step);
      const width = box.clientWidth, pixel = (minutes * 60_000) / Math.max(width, 1);
      const wait = calm.matches ? 1000 : Math.max(cost * 8, changed.current ? 0 : Math.max(pixel / 2, 16)); // most of the time is left to the rest of the page
      if (time - last < wait || !width) return;
      last = time;
      const to = meshNow();
      if (time - cleared > 10_000) {
        cleared = time;
        lanes.forget(to - Math.max(...spans) * 60_000);
      }
      changed.current = false;
      const plan = layout(shown.map((m) => lanes.machines.get(m)).filter((m) => m !== undefined));
      if (plan.height !== tall) {
        setHeight((tall = plan.height));
        changed.current = true; // there is more room for it in the next picture
      }
      const high = Math.min(plan.height, box.clientHeight || plan.height);
      const sharp = devicePixelRatio;
      if (on2d.width !== Math.round(width * sharp) || on2d.height !== Math.round(high * sharp)) {
        on2d.width = Math.round(width * sharp);
        on2d.height = Math.round(high * sharp);
        on2d.style.width = `${width}px`;
        on2d.style.height = `${high}px`;
      }
      g.setTransform(sharp, 0, 0, sharp, 0, 0);
      view.current = {
        width, height: high, top: box.scrollTop, from: to - minutes * 60_000, to, gutter: width < 600 ? 64 : 120, rows: plan.rows,
        groups: lanes.groups, tones: colours, on: on.current, clock: clock.peek(),
      };
      const began = performance.now();
      draw(g, view.current);
      cost = performance.now() - began;
    };
    id = requestAnimationFrame(step);
    return () => {
      cancelAnimationFrame(id);
      stop();
    };
  }, [minutes, shown]);

  /** @param {Run | null} run @param {number} x @param {number} y */
  const point = (run, x, y) => {
    if (run !== on.current) changed.current = true;
    on.current = run;
    tell(run && { run, x, y });
  };
  /** @param {MouseEvent} e */
  const under = (e) => {
    const at = /** @type {HTMLCanvasElement} */ (canvas.current).getBoundingClientRect();
    return { run: view.current && runAt(view.current, e.clientX - at.left, e.clientY - at.top), x: e.clientX - at.left, y: e.clientY - at.top };
  };
  /** @param {KeyboardEvent} e */
  const key = (e) => {
    if (e.key === "Enter" && on.current) go(href("tasks", [on.current.task]));
    const to = beside(view.current?.rows ?? [], on.current, e.key);
    if (to === undefined) return;
    e.preventDefault();
    point(to, 130, 24);
    const row = view.current.rows.find((/** @type {any} */ r) => r.machine.slots[r.slot].includes(to));
    const box = /** @type {HTMLDivElement} */ (frame.current);
    if (row && (row.y < box.scrollTop || row.y + 50 > box.scrollTop + box.clientHeight)) box.scrollTop = row.y - 40;
  };
  return html`<div class="lanes" ref=${frame} role="application" aria-roledescription="chart" aria-label="Attempts by machine and slot. The arrow keys go from one to the next, Enter opens its task." tabindex="0"
      onKeyDown=${key} onBlur=${() => point(null, 0, 0)} onScroll=${() => (changed.current = true)}>
    <div style=${{ height: `${height}px` }}>
      <canvas ref=${canvas} aria-hidden="true" class=${told ? "on" : ""} onMouseMove=${(/** @type {MouseEvent} */ e) => {
        const { run, x, y } = under(e);
        point(run, x, y);
      }} onMouseLeave=${() => point(null, 0, 0)} onClick=${(/** @type {MouseEvent} */ e) => {
        const { run } = under(e);
        if (run) go(href("tasks", [run.task]));
      }}></canvas>
    </div>
    ${told && html`<${Told} ...${told} on=${name(lanes, told.run.worker)} wide=${frame.current?.clientWidth ?? 0} top=${frame.current?.scrollTop ?? 0} />`}
  </div>`;
}

/** What is said of the run under the pointer, or chosen by keys. @param {{run: Run, x: number, y: number, on: string, wide: number, top: number}} props */
function Told({ run, x, y, on, wide, top }) {
  const took = duration(((run.to === Infinity ? now.value : run.to) - run.from) / 1000);
  return html`<div class="told" role="status" style=${{ left: `${Math.max(Math.min(x + 12, wide - 250), 0)}px`, top: `${top + y + 16}px` }}>
    <strong>${run.name || run.task}</strong><br /><${State} of=${run.status} /> ${run.to === Infinity ? `for ${took}` : `after ${took}`}<br />on ${on}
  </div>`;
}

/**
 * The run that an arrow key leads to, or undefined when the key is no arrow or there is none.
 * @param {import("../lib/lanesdraw.js").Row[]} rows
 * @param {Run | null} run
 * @param {string} key
 */
function beside(rows, run, key) {
  if (!["ArrowLeft", "ArrowRight", "ArrowUp", "ArrowDown"].includes(key)) return undefined;
  const row = run ? rows.findIndex((r) => r.machine.slots[r.slot].includes(run)) : -1;
  if (!run || row < 0) return rows.map((r) => r.machine.slots[r.slot].at(-1)).find((r) => r);
  const lane = rows[row].machine.slots[rows[row].slot];
  if (key === "ArrowLeft" || key === "ArrowRight") return lane[lane.indexOf(run) + (key === "ArrowLeft" ? -1 : 1)];
  const on = key === "ArrowUp" ? rows.slice(0, row).reverse() : rows.slice(row + 1);
  const next = on.map((r) => r.machine.slots[r.slot]).find((l) => l.length);
  return next?.findLast((r) => r.from <= run.from) ?? next?.[0];
}

/** The same as a table. @param {{lanes: Lanes, minutes: number}} props */
function List({ lanes, minutes }) {
  const time = Math.floor(now.value / 5000);
  const all = useMemo(() => recent(lanes, minutes).sort((a, b) => b.from - a.from), [time, minutes]);
  return html`<p class="dim">${all.length > listed ? `The newest ${listed} of ${counted(all.length, "attempt")}` : counted(all.length, "attempt")} of the last ${minutes} min, ${count(all.filter(failed).length)} of them failed.</p>
    <${Table} label="Attempts" rows=${all.slice(0, listed)} id=${(/** @type {Run} */ r) => `${r.task} ${r.attempt}`} columns=${[
      { name: "task", cell: (/** @type {Run} */ r) => html`<${TaskLink} id=${r.task} name=${r.name} />` },
      { name: "state", cell: (/** @type {Run} */ r) => html`<${State} of=${r.status} />` },
      { name: "on", cell: (/** @type {Run} */ r) => html`<a href=${href("machines", [r.worker])}>${name(lanes, r.worker)}</a>` },
      { name: "began", cell: (/** @type {Run} */ r) => html`<${Time} at=${r.from} />` },
      { name: "took", num: true, cell: (/** @type {Run} */ r) => html`<${Took} from=${new Date(r.from).toISOString()} to=${r.to === Infinity ? null : new Date(r.to).toISOString()} />` },
    ]} />`;
}
