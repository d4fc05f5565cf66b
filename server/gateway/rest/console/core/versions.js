// Reads the values before and after a change, and keeps those that the page still shows.
import { hasCode, ignoring } from "./api.js";
import { read } from "./connection.js";
import { loadData } from "./node_value.js";
import { apiUrl } from "./paths.js";

/** @typedef {import("./types.js").Change} Change */
/**
 * Text, the size of binary data, or null if the value is no longer kept.
 * @typedef {string | {size: number} | null} Value
 */

/**
 * @param {{data?: ?string, data_base64?: string}} entry
 * @returns {Value}
 */
export const valueOf = ({ data, data_base64: binary }) =>
  binary !== undefined ? { size: atob(binary).length } : (data ?? "");

/**
 * @param {string} path
 * @param {import("./types.js").Id} revision
 * @returns {Promise<Value>}
 */
export const storedValue = (path, revision) =>
  loadData(path, revision).then(
    ({ text, bytes }) => text ?? { size: bytes.byteLength },
    (error) => (hasCode(error, "NOT_FOUND") ? "" : ignoring("COMPACTED")(error)),
  );

/** @param {Change} change */
async function recentValue({ path, revision, ordinal }) {
  const query = { data: true, from: revision, from_ordinal: ordinal, limit: 1 };
  const [change] = (await read(apiUrl("/v1/log", path), query).catch(ignoring("COMPACTED")))?.changes ?? [];
  return change?.revision === revision ? valueOf(change) : null;
}

export class ValueCache {
  /** @type {Map<string, Promise<any>>} */
  #current = new Map();
  #previous = this.#current;
  #state = "";
  #refreshes = 0;

  /**
   * Start a refresh of the page.  A different STATE empties the cache, so it must change when a value is forgotten.
   * @param {string} state
   */
  begin(state) {
    this.#previous = state === this.#state ? this.#current : new Map();
    this.#current = new Map();
    this.#state = state;
    this.#refreshes++;
  }

  /**
   * @template T
   * @param {unknown[]} parts
   * @param {() => Promise<T>} load
   * @returns {Promise<T>}
   */
  #get(parts, load) {
    const key = JSON.stringify(parts);
    const current = this.#current;
    const value = current.get(key) ?? this.#previous.get(key) ?? load();
    current.set(key, value);
    value.catch(() => current.delete(key));
    return value;
  }

  /**
   * @param {string} path
   * @param {import("./types.js").Id} revision
   */
  #stored(path, revision) {
    return this.#get([path, revision], () => storedValue(path, revision));
  }

  /**
   * @param {Change} change
   * @returns {Promise<Value>}
   */
  async after(change) {
    if (change.kind === "deleted") return "";
    if (change.time_ms !== undefined) return change.data_gone ? null : this.#stored(change.path, change.revision);
    return this.#get([change.path, change.revision, change.ordinal], () => recentValue(change));
  }

  /**
   * @param {Change} change
   * @returns {Promise<Value>}
   */
  async before(change) {
    const { path, revision, ordinal } = change;
    if (change.kind === "created") return "";
    if (change.previous !== undefined) return this.#stored(path, Number(revision) - 1);
    const earlier = await this.#get(["before", path, revision, ordinal], async () => {
      const readAll = () => read(apiUrl("/v1/log", path), { from: 0, limit: 0 });
      const log = await this.#get(["log", path, this.#refreshes], readAll);
      return /** @type {Change[]} */ (log.changes)
        .filter((other) => other.revision < revision || (other.revision === revision && other.ordinal < ordinal))
        .at(-1);
    });
    return earlier && earlier.kind !== "granted" ? this.after(earlier) : null;
  }
}
