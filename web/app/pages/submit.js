// A task from a form, which shows the same task as a command line and as YAML.
import { html, useEffect, useMemo, useRef, useState } from "../vendor/preact.js";
import { APIError, get, post } from "../lib/api.js";
import { route } from "../lib/route.js";
import { commandLine, joinWords, onceMore, splitWords, yaml } from "../lib/task.js";
import { Copy, Head, Loading, Note, Section, TaskLink, Trouble } from "../lib/ui.js";

/** @typedef {import("../lib/task.js").Task} Task */

/**
 * How a field is written in the form: read makes of the text what the task holds, write the text of that.
 * @type {Record<string, {read: (text: string) => any, write: (v: any) => string}>}
 */
const forms = {
  text: { read: (s) => s, write: String },
  number: { read: (s) => (Number.isFinite(Number(s)) ? Number(s) : s), write: String }, // what is none, the node refuses in its words
  words: { read: (s) => s.split(/[\s,]+/).filter(Boolean), write: (v) => v.join(", ") },
  numbers: { read: (s) => s.split(/[\s,]+/).filter(Boolean).map((n) => forms.number.read(n)), write: (v) => v.join(", ") },
  command: { read: splitWords, write: joinWords },
  lines: { read: (s) => s.split("\n").map((l) => l.trim()).filter(Boolean), write: (v) => v.join("\n") },
  pairs: {
    read: (s) => Object.fromEntries(s.split("\n").filter((l) => l.trim()).map((l) => {
      const at = l.indexOf("=");
      if (at < 1) throw new Error(`“${l.trim()}” is not NAME=VALUE`);
      return [l.slice(0, at).trim(), l.slice(at + 1)];
    })),
    write: (v) => Object.entries(v).map(([key, x]) => `${key}=${x}`).join("\n"),
  },
};

/**
 * @typedef {{at: string, label: string, form?: string, rows?: number, hint?: string, options?: string[], place?: string, need?: boolean, wide?: boolean}} Field
 *   at is the field of the task; place is an example of what goes there
 */

/** @type {Record<string, {name: string, about: string, fields: Field[]}>} */
const types = {
  custom: { name: "Program", about: "Its exit code says whether it went well. What it prints is kept.", fields: [] }, // a command, or a script
  test: { name: "Test", about: "A test file, a directory of tests, or a program that tests, where the machines have it. To spread a whole suite over the machines, type labmesh test in its directory.", fields: [
    { at: "config.test_file", label: "Test file or program", place: "/srv/checks/test_model.py", need: true, wide: true },
    { at: "config.test_args", label: "Arguments for what runs it", form: "command", place: "-k 'not slow'", wide: true },
  ] },
  benchmark: { name: "Benchmark", about: "Times a model on one machine, several times, and keeps each figure.", fields: [
    { at: "config.model", label: "Model", place: "bert-base-uncased", need: true, wide: true },
    { at: "config.batch_sizes", label: "Batch sizes", form: "numbers", place: "1, 2, 4, 8" },
    { at: "config.precision", label: "Precision", options: ["fp64", "fp32", "tf32", "fp16", "bf16", "fp8", "int8", "int4", "mixed"] },
    { at: "config.engine", label: "Engine", options: ["torch", "onnxruntime", "labmesh-go"] },
    { at: "config.device", label: "Device", place: "cuda" },
    { at: "config.iterations", label: "Iterations", form: "number", place: "100" },
    { at: "config.repeats", label: "Repeats", form: "number", place: "5" },
  ] },
};
/** @type {Field} */
const command = { at: "config.args", label: "Command", form: "command", rows: 2, place: "python3 train.py --lr 0.1", need: true, wide: true };
/** @type {Field} */
const script = { at: "config.name", label: "Script for /bin/sh", rows: 6, place: "make data && ./train.sh", need: true, wide: true };
/** @type {Field[]} */
const general = [
  { at: "name", label: "Name, for people" },
  { at: "priority", label: "Priority", form: "number", place: "1", hint: "a higher one goes first" },
  { at: "timeout_seconds", label: "Ends after, in seconds", form: "number", place: "never" },
  { at: "retry_policy.max_retries", label: "Retries when it fails", form: "number", place: "0" },
];
/** @type {Field[]} */
const needs = [
  { at: "requirements.hardware", label: "Hardware", form: "words", place: "cuda" },
  { at: "requirements.min_memory_gb", label: "Memory, in GiB", form: "number", place: "any" },
  { at: "requirements.cpus", label: "Slots", form: "number", place: "1" },
  { at: "requirements.gpus", label: "GPUs", form: "number", place: "0" },
  { at: "requirements.worker_id", label: "Only this machine (id)", place: "any" },
];
/** @type {Field[]} */
const more = [
  { at: "env", label: "Environment, NAME=VALUE a line", form: "pairs", rows: 3 },
  { at: "labels", label: "Labels, NAME=VALUE a line", form: "pairs", rows: 3 },
  { at: "secrets", label: "Secrets, by name", form: "words" },
  { at: "artifacts", label: "Files to keep, a pattern a line", form: "lines", rows: 3, place: "out/**" },
  { at: "bundle", label: "Files to start from, by the id of a bundle", place: "an empty directory" },
];

/** @param {Task} task @param {string} at */
const valueAt = (task, at) => at.split(".").reduce((of, name) => of?.[name], /** @type {any} */ (task));

/**
 * The task with another value of a field; without it where it is empty.
 * @param {Task} task @param {string} at @param {any} v
 * @returns {Task}
 */
function withValue(task, at, v) {
  const [name, ...rest] = at.split(".");
  const inner = rest.length ? withValue(task[name] ?? {}, rest.join("."), v) : v;
  const empty = inner === undefined || inner === "" || (typeof inner === "object" && inner !== null && !Object.keys(inner).length);
  const next = { ...task, [name]: inner };
  if (empty && name !== "config") delete next[name];
  return next;
}

export default function Submit() {
  const again = route.value.query.again;
  const [first, setFirst] = useState(/** @type {{of?: string, task?: Task, error?: Error}} */ ({}));
  useEffect(() => {
    if (!again) return;
    get("api/tasks/" + encodeURIComponent(again)).then((t) => setFirst({ of: again, task: onceMore(t) }), (error) => setFirst({ of: again, error }));
  }, [again]);
  if (again && first.of !== again) return html`<${Head} title="Submit" /><${Loading} />`;
  return html`<${Head} title="Submit">${again && first.task && html`<span class="dim">again, as <${TaskLink} id=${again} name=${first.task.name} /></span>`}<//>
    <${Trouble} error=${first.error} />
    <${Form} key=${again ?? ""} first=${first.task ?? { type: "custom", config: {} }} />`;
}

/** @param {{first: Task}} props */
function Form({ first }) {
  const [task, setTask] = useState(first);
  const [wrong, setWrong] = useState(/** @type {Record<string, string>} */ ({})); // what cannot be read, by field
  const [done, setDone] = useState(/** @type {{task_id: string, name?: string}[]} */ ([]));
  const [error, setError] = useState(/** @type {Error | null} */ (null));
  const [sending, setSending] = useState(false);
  const text = useMemo(() => JSON.stringify(task), [task]);
  const sent = useRef({ text: "", key: "" }); // the same text sent again after a lost answer gives the same task

  /** @type {(at: string, v: any, trouble?: string) => void} */
  const change = (at, v, trouble = "") => {
    setWrong((w) => ({ ...w, [at]: trouble }));
    if (!trouble) setTask((t) => withValue(t, at, v));
    setError(null);
  };
  /** @param {string} type */
  const choose = (type) => {
    setTask((t) => ({ ...t, type, config: {} }));
    setWrong({});
    setError(null);
  };
  /** @param {SubmitEvent} e */
  const submit = async (e) => {
    e.preventDefault();
    if (sending) return;
    if (sent.current.text !== text) sent.current = { text, key: Array.from(crypto.getRandomValues(new Uint32Array(4)), (n) => n.toString(36)).join("") };
    setSending(true);
    setError(null);
    try {
      const reply = await post("api/tasks", { idempotency_key: "page-" + sent.current.key, ...task });
      sent.current.text = "";
      setDone((d) => [{ task_id: reply.task_id, name: task.name }, ...d].slice(0, 5));
    } catch (e) {
      setError(/** @type {Error} */ (e));
    }
    setSending(false);
  };

  const about = types[task.type] ?? types.custom;
  const own = task.type !== "custom" ? about.fields : [task.config.shell ? script : command];
  const fields = [...own, ...general, ...needs, ...more];
  const at = error instanceof APIError ? fields.findLast((f) => belongs(error.field, f.at) || (f === command && belongs(error.field, "config.name"))) : undefined;
  /** @param {Field} f */
  const input = (f) => html`<${Input} key=${task.type + f.at} field=${f} task=${task} change=${change} wrong=${wrong[f.at] || (f === at ? error?.message : "")} />`;
  const unread = Object.values(wrong).some(Boolean);
  const line = commandLine(task);
  return html`<div class="columns submit">
    <form onSubmit=${submit}>
      <div class="tabs" role="group" aria-label="Type of the task">${Object.entries(types).map(([type, t]) => html`<button type="button" aria-current=${type === task.type ? "true" : undefined} onClick=${() => choose(type)}>${t.name}</button>`)}</div>
      <p class="dim">${about.about}</p>
      <div class="fields">
        ${task.type === "custom" && html`<label class="row"><input type="checkbox" checked=${!!task.config.shell} onChange=${() => setTask((t) => asShell(t))} />it is a shell script</label>`}
        ${own.map(input)}
        ${general.map(input)}
      </div>
      <h3>The machine must have</h3>
      <div class="fields">${needs.map(input)}</div>
      <details open=${more.some((f) => valueAt(task, f.at) !== undefined || f === at)}><summary>Environment, files, labels</summary><div class="fields">${more.map(input)}</div></details>
      ${!at && html`<${Trouble} error=${error} />`}
      <p><button class="first" aria-disabled=${sending} disabled=${unread}>${sending ? "Submitting …" : "Submit"}</button></p>
      <div role="status">${done.map((d) => html`<${Note} tone="ok" key=${d.task_id}>✓ Submitted: <${TaskLink} id=${d.task_id} name=${d.name} /><//>`)}</div>
    </form>
    <div>
      <${Section} title="The same as a command" aside=${html`<${Copy} text=${line} />`}><pre>${line}</pre><//>
      <${Section} title="As a file for labmesh submit" aside=${html`<${Copy} text=${() => yaml(task)} />`}><pre>${yaml(task)}</pre><//>
    </div>
  </div>`;
}

/** Whether the node's word for a field means this one. @param {string | undefined} named @param {string} at */
const belongs = (named, at) => named === at || !!named && (named.startsWith(at + ".") || named.startsWith(at + "["));

/** The program as a script, and back. @param {Task} t */
function asShell(t) {
  const { name, args, shell, ...rest } = t.config;
  if (!shell) return { ...t, config: name === undefined ? { ...rest, shell: true } : { ...rest, name: joinWords([name, ...(args ?? [])]), shell: true } };
  try {
    return { ...t, config: { ...rest, ...program(splitWords(name ?? "")) } };
  } catch {
    return { ...t, config: rest }; // a quote without an end is no command
  }
}

/** @param {string[]} words */
const program = ([name, ...args]) => (name === undefined ? {} : args.length ? { name, args } : { name });

/** @param {{field: Field, task: Task, change: (at: string, v: any, trouble?: string) => void, wrong?: string}} props */
function Input({ field: f, task, change, wrong }) {
  const form = forms[f.form ?? "text"];
  const whole = f === command; // it is two fields of the task
  const held = whole ? (task.config.name === undefined ? undefined : [task.config.name, ...(task.config.args ?? [])]) : valueAt(task, f.at);
  const [text, setText] = useState(held === undefined ? "" : form.write(held)); // as it was typed
  /** @param {Event} e */
  const typed = (e) => {
    const now = /** @type {HTMLInputElement} */ (e.target).value;
    setText(now);
    try {
      const v = now.trim() === "" ? undefined : form.read(now);
      if (!whole) return change(f.at, v);
      const { args, name } = program(v ?? []);
      change("config.name", name);
      change(f.at, args);
    } catch (e) {
      change(f.at, undefined, /** @type {Error} */ (e).message);
    }
  };
  const id = "submit-" + f.at;
  const common = { id, value: text, onInput: typed, placeholder: f.place, required: f.need, spellcheck: false, autocomplete: "off", "aria-invalid": wrong ? "true" : undefined, "aria-describedby": wrong ? id + "-wrong" : undefined };
  return html`<label class=${f.wide || f.rows ? "all" : ""} for=${id}><span>${f.label}${f.hint && html` <span class="dim">(${f.hint})</span>`}</span>
    ${f.options ? html`<select ...${common} onInput=${undefined} onChange=${typed}><option value="">as usual</option>${f.options.map((o) => html`<option value=${o}>${o}</option>`)}</select>`
      : f.rows ? html`<textarea ...${common} rows=${f.rows}></textarea>`
      : html`<input ...${common} inputmode=${f.form === "number" ? "decimal" : undefined} />`}
    ${wrong && html`<b class="bad" id=${id + "-wrong"} role="alert">✗ ${wrong}</b>`}
  </label>`;
}
