// Which attempt ran in which slot of which machine, and when: the rows of the task stream. It draws nothing.
import { nameOf } from "./task.js";

/**
 * @typedef {{task: string, attempt: number, worker: string, name: string, group: string, status: string, from: number, to: number, lanes: number}} Run
 *   from and to are in ms; to is Infinity while it runs; lanes is how many slots it takes
 * @typedef {{id: string, name: string, slots: Run[][]}} Machine its runs by slot, in the order in which they began
 */

const runsMax = 50_000; // that are kept
const slotsMax = 128; // of a machine
const slack = 250; // ms by which one may begin before the word comes that the one before has ended

/**
 * What tasks of a kind have in common in their names: that without the numbers at its end, or without which part of a suite it is.
 * @param {string | null | undefined} name
 */
export const groupOf = (name) => (name ?? "").replace(/, (collection|(opening|chunk) \d+)$|[\s\-_.:=#/([]*\d[\d\s\-_.:#/()[\]]*$/, "") || "no name";

export class Lanes {
  constructor() {
    /** @type {Map<string, Run>} */
    this.runs = new Map();
    /** @type {Map<string, Machine>} */
    this.machines = new Map();
    /** The groups, in the order in which they came. @type {Map<string, number>} */
    this.groups = new Map();
  }

  /**
   * Has a machine shown, by its name.
   * @param {string} id
   * @param {string} name
   * @param {number} slots
   */
  machine(id, name, slots) {
    const m = this.machines.get(id) ?? { id, name, slots: [] };
    m.name = name;
    while (m.slots.length < Math.min(slots, slotsMax)) m.slots.push([]);
    this.machines.set(id, m);
    return m;
  }

  /**
   * Takes the state of an attempt. A later state of the same attempt replaces it.
   * @param {{task: string, attempt: number, worker: string, name?: string | null, status: string, from: number, to?: number, lanes?: number}} said
   */
  put(said) {
    const key = `${said.task} ${said.attempt}`;
    const known = this.runs.get(key);
    if (known) {
      if (known.to !== Infinity && said.to === undefined) return; // old word
      known.status = said.status;
      known.to = said.to ?? Infinity;
      return;
    }
    const group = groupOf(said.name);
    if (!this.groups.has(group)) this.groups.set(group, this.groups.size);
    /** @type {Run} */
    const run = { ...said, name: said.name ?? "", group, to: said.to ?? Infinity, lanes: said.lanes ?? 1 };
    this.runs.set(key, run);
    const { slots } = this.machines.get(said.worker) ?? this.machine(said.worker, said.worker, 1);
    for (const lane of free(slots, run)) {
      let i = lane.length;
      while (i > 0 && lane[i - 1].from > run.from) i--;
      lane.splice(i, 0, run);
    }
    if (this.runs.size > runsMax) this.forget([...this.runs.values()][Math.floor(runsMax / 5)].from);
  }

  /** What the mesh tells of attempts. @param {import("./stream.js").MeshEvent} e */
  apply(e) {
    const t = e.task;
    if (!t) return false;
    if (e.type === "task_started") {
      this.put({ task: t.task_id, attempt: t.attempts, worker: t.worker_id, name: nameOf(t), status: "running", from: Date.parse(t.started) });
    } else if (e.type === "attempt_ended" && e.attempt?.start_time) {
      const a = e.attempt;
      this.put({ task: t.task_id, attempt: a.attempt, worker: a.worker_id, name: nameOf(t), status: a.status, from: Date.parse(a.start_time), to: Date.parse(a.end_time) });
    } else {
      return false;
    }
    return true;
  }

  /** Forgets what ended before a time. @param {number} before */
  forget(before) {
    for (const [key, run] of this.runs) if (run.to < before) this.runs.delete(key);
    for (const m of this.machines.values()) {
      m.slots = m.slots.map((lane) => (lane.length && lane[0].to < before ? lane.filter((run) => run.to >= before) : lane));
    }
  }
}

/**
 * The slots that a run takes: free ones, else the ones that are free soonest, if more ran than the machine says it has slots for.
 * @param {Run[][]} slots
 * @param {Run} run
 */
function free(slots, run) {
  /** @param {Run[]} lane */
  const until = (lane) => lane.at(-1)?.to ?? 0;
  const open = slots.filter((lane) => until(lane) <= run.from + slack);
  const rest = slots.filter((lane) => !open.includes(lane)).sort((a, b) => until(a) - until(b));
  return [...open, ...rest].slice(0, run.lanes);
}
