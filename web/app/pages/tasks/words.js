// What became of a task, in plain words.
import { post } from "../../lib/api.js";
import { onceMore } from "../../lib/task.js";

/** @typedef {Record<string, any>} Task as the API shows it */

export const live = ["pending", "assigned", "running", "cancelling"];

/** @type {Record<string, string>} */
const causes = {
  exit: "The program ended with an exit code other than 0.",
  signal: "The program was killed by a signal.",
  timeout: "It ran longer than it may.",
  program: "The program is not there, or cannot be run.",
  config: "Its configuration makes no sense.",
  cancelled: "Somebody cancelled it.",
  queue: "It waited longer than it may.",
  spawn: "The machine could not start a process.",
  disk: "The machine had no disk space left.",
  worker_lost: "The machine was lost, or restarted.",
  offer: "The machine did not start it in time.",
  oom: "It took more memory than it may, or than there was.",
  disk_quota: "It took more disk than it may.",
  tests: "Tests of the suite failed.",
  bundle: "Its files could not be fetched, or what it left could not be kept.",
  dependency: "A task that it depends on did not complete.",
  bad_worker: "It failed at once, on a machine that fails what others do not.",
};

/**
 * Why something did not go well, as a sentence: what the mesh said of it, or else what its cause means.
 * @param {string | null | undefined} cause
 * @param {string | null | undefined} [error]
 */
export function because(cause, error) {
  const said = error?.split("\n", 1)[0].trim();
  if (said) return said[0].toUpperCase() + said.slice(1) + (/[.!?…]$/.test(said) ? "" : ".");
  return cause ? (causes[cause] ?? cause.replaceAll("_", " ")) : "";
}

/** Submits the same task once more. @param {Task} t @returns {Promise<{task_id: string}>} */
export const again = (t) => post("api/tasks", onceMore(t));

/** @param {string} id */
export const cancel = (id) => post(`api/tasks/${encodeURIComponent(id)}/cancel`);
