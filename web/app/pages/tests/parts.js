// What the pages about tests have in common.
import { html } from "../../vendor/preact.js";
import { duration, short } from "../../lib/format.js";
import { href } from "../../lib/route.js";

/**
 * @typedef {{framework: string, file: string, name: string, parameters: string | null, repository?: string | null}} Case
 * @typedef {{task_id: string, attempt: number, log_ref: string | null}} Place
 */

/** @param {Case} c */
export const caseHref = (c) => href("tests", ["case", c.framework, c.file, c.name, c.parameters ?? ""], c.repository ? { repository: c.repository } : {});

/** A link to all that is known of a test. @param {{of: Case, file?: boolean}} props */
export const CaseLink = ({ of, file = true }) => html`<a href=${caseHref(of)}>${file && html`<span class="dim">${of.file}</span> `}${of.name}${of.parameters && `[${of.parameters}]`}</a>`;

/** A link to what a test printed. @param {{at: Place, children?: any}} props */
export function LogLink({ at, children = "log" }) {
  const [stream, range] = (at.log_ref ?? "").split(":");
  return html`<a href=${href("tasks", [at.task_id, "log"], { attempt: at.attempt, stream, at: range?.split("-")[0] })}>${children}</a>`;
}

/** A commit with its branch. @param {{sha: string | null, branch?: string | null}} props */
export const Commit = ({ sha, branch }) => (sha ? html`<span class="keep" title=${sha}><code>${sha.slice(0, 8)}</code>${branch && ` ${branch}`}</span>` : html`<span class="dim">${branch || "–"}</span>`);

/** The host name of a worker, or the end of its id. @param {{worker_id: string | null, hostname?: string | null}} w */
export const machine = (w) => w.hostname || short(w.worker_id);

/** @param {number | null} s */
export const seconds = (s) => html`<span class="num">${duration(s)}</span>`;

/** Whether an event changes what is known of runs. @param {{type: string, task?: {type?: string}}} e */
export const aboutTests = (e) => e.type === "tests_recorded" || (e.type === "task_ended" && e.task?.type === "suite");
