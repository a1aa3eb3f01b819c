// What pages see of the mesh while it happens.
import { effect, signal, useCallback, useEffect, useRef, useState } from "../vendor/preact.js";
import { ahead, home, session } from "./api.js";
import { Stream } from "./stream.js";

/** @typedef {import("./stream.js").MeshEvent} MeshEvent */

/** Whether events come in. */
export const live = signal(false);

/** Now on the clock of the mesh, in ms. */
export const meshNow = () => Date.now() + ahead.ms;

/** The same to the second, for whatever shows how long ago something was. */
export const now = signal(Date.now());
setInterval(() => {
  if (!document.hidden) now.value = meshNow();
}, 1000);

/** @type {Set<(events: MeshEvent[]) => void>} */
const hearers = new Set();
/** @type {Set<() => void>} */
const afresh = new Set();

/** @param {import("./stream.js").Word} word */
function receive(word) {
  if (word.kind === "live") live.value = word.live;
  else if (word.kind === "gap") for (const f of [...afresh]) f();
  else for (const f of [...hearers]) f(word.events);
}

/** @type {((sources: import("./stream.js").Source[]) => void) | null} */
let follow = null;

effect(() => {
  const s = session.value;
  if (!s) return;
  if (!follow) {
    if (typeof SharedWorker === "function") {
      const { port } = new SharedWorker(new URL("./stream-worker.js", import.meta.url), { type: "module", name: "labmesh-" + s.id });
      port.onmessage = ({ data }) => receive(data);
      addEventListener("pagehide", () => port.postMessage({ kind: "bye" }));
      follow = (sources) => port.postMessage({ kind: "from", sources });
      addEventListener("pageshow", (e) => {
        if (e.persisted) location.reload();
      });
    } else {
      const stream = new Stream(receive);
      follow = (sources) => stream.from(sources);
    }
  }
  follow([{ url: home }, ...(s.token ? s.nodes.map((n) => ({ url: n.url + "/", token: s.token })) : [])]);
});

/**
 * Has a component told what happens.
 * @param {(events: MeshEvent[]) => void} f
 */
export function useEvents(f) {
  const newest = useRef(f);
  newest.current = f;
  useEffect(() => {
    /** @param {MeshEvent[]} events */
    const hearer = (events) => newest.current(events);
    hearers.add(hearer);
    return () => void hearers.delete(hearer);
  }, []);
}

/**
 * Data of a page: loaded at first, when what it depends on changes, when events were missed, and soon after an event that concerns it.
 * @template T
 * @param {(signal: AbortSignal) => Promise<T>} load
 * @param {unknown[]} inputs what load depends on
 * @param {{on?: (e: MeshEvent) => boolean, every?: number, after?: number}} [options] every: ms after which to load again in any case; after: ms between an event and the load
 * @returns {{data: T | undefined, error: Error | null, loading: boolean, reload: () => void, set: (change: (data: T) => T) => void}}
 */
export function useData(load, inputs, options = {}) {
  const [state, setState] = useState(/** @type {{data?: T, error: Error | null, loading: boolean}} */ ({ error: null, loading: true }));
  const latest = useRef({ load, options, stop: /** @type {AbortController | null} */ (null), timer: 0, late: false, loaded: Promise.resolve() });
  latest.current.load = load;
  latest.current.options = options;

  const reload = useCallback(() => {
    const l = latest.current;
    clearTimeout(l.timer);
    l.timer = 0;
    l.late = false;
    l.stop?.abort();
    const stop = (l.stop = new AbortController());
    l.loaded = l.load(stop.signal).then(
      (data) => void (stop.signal.aborted || setState({ data, error: null, loading: false })),
      (error) => void (stop.signal.aborted || setState((s) => ({ ...s, error, loading: false }))),
    );
  }, []);

  useEffect(() => {
    setState((s) => ({ ...s, loading: true }));
    reload();
    afresh.add(reload);
    const seen = () => !document.hidden && latest.current.late && reload();
    document.addEventListener("visibilitychange", seen);
    const every = options.every ? setInterval(() => document.hidden || reload(), options.every) : 0;
    return () => {
      afresh.delete(reload);
      document.removeEventListener("visibilitychange", seen);
      clearInterval(every);
      clearTimeout(latest.current.timer);
      latest.current.timer = 0;
      latest.current.stop?.abort();
    };
  }, inputs);

  useEvents((events) => {
    const l = latest.current;
    if (!l.timer && l.options.on && events.some(l.options.on)) l.timer = window.setTimeout(async () => {
      const timer = l.timer;
      await l.loaded; // else a slow answer never comes while events do
      if (l.timer !== timer) return;
      l.timer = 0;
      if (document.hidden) l.late = true; // it is loaded when somebody looks
      else reload();
    }, l.options.after ?? 1000);
  });

  /** @param {(data: T) => T} change */
  const set = (change) => setState((s) => (s.data === undefined ? s : { ...s, data: change(s.data) }));
  return { data: state.data, error: state.error, loading: state.loading, reload, set };
}
