// Reads the newest changes of a node.  The API lists the oldest first.
import { ignoring } from "./api.js";
import { read } from "./connection.js";
import { apiUrl } from "./paths.js";

/** @typedef {import("./types.js").Change} Change */

/**
 * Return a function that reads COUNT changes with their data, newest first, after skipping the OFFSET newest ones.  It
 * reads the data again only if the selected changes are different ones.
 * @param {string} path
 */
export function historyReader(path) {
  const url = apiUrl("/v1/log", path);
  let cachedFor = "";
  let cached = /** @type {Change[]} */ ([]);
  return async (/** @type {number} */ offset, /** @type {number} */ count) => {
    const { changes: all, withheld } = /** @type {{changes: Change[], withheld?: string}} */ (
      await read(url, { from: 0, limit: 0 })
    );
    const end = Math.max(0, all.length - offset);
    const start = Math.max(0, end - count);
    const query = { data: true, from: all[start]?.revision, from_ordinal: all[start]?.ordinal, limit: end - start };
    if (JSON.stringify(query) !== cachedFor) {
      cached = end > start ? (await read(url, query)).changes.reverse() : [];
      cachedFor = JSON.stringify(query);
    }
    return { changes: cached, total: all.length, withheld };
  };
}

/**
 * @param {string} path
 * @returns {Promise<import("./types.js").Stat | undefined>}
 */
export const statIfExists = async (path) =>
  (await read(apiUrl("/v1/tree", path), { stat: true }).catch(ignoring("NOT_FOUND")))?.stat;

/**
 * The history stores no times, but a node has those of its creation and its last change.  0: unknown.
 * @param {import("./types.js").Id} revision
 * @param {import("./types.js").Stat | undefined} stat
 */
export const timeOfRevision = (revision, stat) =>
  revision === stat?.modified ? stat.modified_ms : revision === stat?.created ? stat.created_ms : 0;
