// A task as people write it: as YAML, and as a command line.

/** @typedef {Record<string, any>} Task as POST /api/tasks takes it */

/** The fields of a task that are its submitter's. */
const own = ["type", "name", "labels", "priority", "config", "requirements", "env", "secrets", "bundle", "artifacts", "depends_on", "depends_when", "on_disconnect", "limits", "timeout_seconds", "queue_timeout_seconds", "max_attempts", "retry_policy", "preemptible", "environment"];

/** @param {any} v */
const empty = (v) => !v || (typeof v === "object" && !Object.keys(v).length);

/** A task as it was submitted, without what is as usual. @param {Record<string, any>} t as the API shows it @returns {Task} */
export const specOf = (t) => Object.fromEntries(own.filter((f) => f === "config" || (f === "priority" ? t[f] !== 1 : !empty(t[f]))).map((f) => [f, t[f]]));

/** The id of the suite that a task runs, or runs a part of. @param {Record<string, any>} t @returns {string | undefined} */
export const suiteOf = (t) => (t.type === "suite" || t.type === "test" ? /^suite-([^-.]+)/.exec(t.task_id)?.[1] : undefined);

/** What people call a suite. It is named by its paths, which tell little without the repository. @param {{name?: string | null, repository?: string | null}} s */
export function suiteName({ name, repository }) {
  if (!repository) return name ?? "";
  const rest = (name || ".").replace(/^\.(\/(\.\.\.)?)?(?=$|, )/, "");
  return rest === name ? `${repository}: ${name}` : repository + rest;
}

/** What they call a task. @param {Record<string, any>} t of the API, an event or a report @returns {string} */
export const nameOf = (t) => suiteName({ name: t.name, repository: t.task_id?.startsWith("suite-") ? (t.repository ?? t.labels?.repository) : null });

/** The same task once more. A suite needs a new id, by which its tasks are called: see Spec.Again. @param {Record<string, any>} t @returns {Task} */
export function onceMore(t) {
  const spec = structuredClone(specOf(t));
  if (spec.type !== "suite") return spec;
  delete spec.requirements; // the mesh sets them
  for (const once of ["start_after", "deadline", "depends_on", "depends_when"]) delete spec.config.task?.[once];
  spec.config.suite = [...crypto.getRandomValues(new Uint8Array(5))].map((b) => b.toString(16).padStart(2, "0")).join("");
  return { ...spec, task_id: "suite-" + spec.config.suite };
}

/**
 * The words of a command line as a shell takes them: quotes keep words together, a backslash takes the next character as it is.
 * @param {string} text
 * @returns {string[]}
 */
export function splitWords(text) {
  const words = [];
  let word = "", inside = false, quote = "", escaped = false;
  for (const c of text) {
    if (escaped) {
      word += c;
      escaped = false;
    } else if (c === "\\" && quote !== "'") inside = escaped = true;
    else if (quote) {
      if (c === quote) quote = "";
      else word += c;
    } else if (c === "'" || c === '"') {
      inside = true;
      quote = c;
    } else if (/\s/.test(c)) {
      if (inside) words.push(word);
      word = "";
      inside = false;
    } else {
      inside = true;
      word += c;
    }
  }
  if (quote || escaped) throw new Error(quote ? `A ${quote} has no end` : "A backslash has nothing behind it");
  return inside ? [...words, word] : words;
}

/** One word of a shell's command line. @param {string} s */
const shellWord = (s) => (/^[\w./:@%+=,-]+$/.test(s) ? s : `'${s.replaceAll("'", "'\\''")}'`);

/** @param {string[]} words */
export const joinWords = (words) => words.map(shellWord).join(" ");

/** What every reader of YAML takes as the text that it is. */
const plain = /^(?!(?:true|false|null|yes|no|on|off|y|n)$)[A-Za-z_./][\w./@%+=-]*$/i;

/** @param {any} v */
const scalar = (v) => (typeof v !== "string" ? JSON.stringify(v) : plain.test(v) ? v : JSON.stringify(v));

/** A text of several lines that YAML can hold as it is. @param {any} v */
const block = (v) => typeof v === "string" && /^[^\s\p{C}][^\r\p{Cs}]*[^\n]\n?$/u.test(v) && v.includes("\n") && !/[^\P{Cc}\n\t]/u.test(v);

/**
 * @param {Task} task
 * @param {string} [indent]
 * @returns {string}
 */
export function yaml(task, indent = "") {
  let text = "";
  for (const [name, v] of Object.entries(task)) {
    const key = `${indent}${scalar(name)}:`;
    if (block(v)) text += `${key} ${v.endsWith("\n") ? "|" : "|-"}\n${v.replace(/\n$/, "").replace(/^(?=.)/gm, indent + "  ")}\n`;
    else if (Array.isArray(v) && v.every((x) => typeof x !== "object")) text += `${key} [${v.map(scalar).join(", ")}]\n`;
    else if (v && typeof v === "object" && !Array.isArray(v) && Object.keys(v).length) text += `${key}\n${yaml(v, indent + "  ")}`;
    else text += `${key} ${Array.isArray(v) ? JSON.stringify(v) : scalar(v)}\n`;
  }
  return text;
}

/** @type {(flag: string) => (v: any) => string[]} */
const one = (flag) => (v) => [flag, String(v)];
/** @type {(flag: string) => (v: any[]) => string[]} */
const listed = (flag) => (v) => [flag, v.join(",")];
/** @type {(flag: string) => (v: string[]) => string[]} */
const each = (flag) => (v) => v.flatMap((x) => [flag, x]);
/** @type {(flag: string) => (v: Record<string, string>) => string[]} */
const pairs = (flag) => (v) => Object.entries(v).flatMap(([key, x]) => [flag, `${key}=${x}`]);

/** The flags that labmesh run and labmesh bench have for fields of a task. @type {Record<string, (v: any) => string[]>} */
const common = {
  name: one("--name"), priority: one("--priority"), timeout_seconds: (v) => ["--timeout", `${v}s`], queue_timeout_seconds: (v) => ["--queue-timeout", `${v}s`],
  labels: pairs("--label"), env: pairs("--env"), secrets: each("--secret"), bundle: one("--bundle"), artifacts: each("--artifact"), on_disconnect: one("--on-disconnect"),
  "requirements.hardware": listed("--hardware"), "requirements.min_memory_gb": one("--min-memory-gb"), "requirements.min_cuda_compute": one("--min-cuda-compute"),
  "requirements.tags": pairs("--tag"), "requirements.worker_id": one("--worker"), "requirements.sandbox": one("--sandbox"), "limits.memory_gb": (v) => ["--memory-limit", `${v}GiB`],
};
/** @type {Record<string, Record<string, (v: any) => string[]>>} */
const flags = {
  custom: {
    ...common, "requirements.cpus": one("--cpus"), "requirements.gpus": one("--gpus"), "requirements.exclusive": () => ["--exclusive"], "requirements.tools": listed("--tool"),
    "retry_policy.max_retries": one("--retries"), "retry_policy.backoff_seconds": (v) => ["--backoff", `${v}s`], depends_on: listed("--after"), "config.dir": one("--dir"), "config.umask": one("--umask"),
  },
  benchmark: {
    ...common, "config.batch_sizes": listed("--batch-sizes"), "config.precision": one("--precision"), "config.engine": one("--engine"), "config.device": one("--device"),
    "config.iterations": one("--iterations"), "config.repeats": one("--repeats"), "config.sequence_length": one("--sequence-length"), "config.image_size": one("--image-size"),
  },
};

/**
 * A line for a shell that submits the task: the command made for its type, or labmesh submit where that has no flag for something in it.
 * @param {Task} task
 */
export function commandLine(task) {
  /** @type {string[]} */
  const words = [];
  const known = flags[task.type] ?? {};
  const own = new Set(["type", "config.name", "config.args", "config.shell", "config.model"]);
  let all = task.type in flags;
  /** @type {(of: Task, at: string) => void} */
  const walk = (of, at) => {
    for (const [name, v] of Object.entries(of)) {
      const path = at + name;
      if (known[path]) words.push(...known[path](v));
      else if (v && typeof v === "object" && !Array.isArray(v)) walk(v, path + ".");
      else if (!own.has(path)) all = false;
    }
  };
  walk(task, "");
  if (all && task.type === "benchmark") return `labmesh bench --detach ${joinWords([...words, task.config.model ?? "MODEL"])}`;
  if (all) {
    const shell = task.config.shell ? ["--shell"] : [];
    return `labmesh run --detach ${joinWords([...words, ...shell, "--", task.config.name ?? "PROGRAM", ...(task.config.args ?? [])])}`;
  }
  let end = "END";
  const text = yaml(task);
  while (text.split("\n").includes(end)) end += "D";
  return `labmesh submit <<'${end}'\n${text}${end}`;
}
