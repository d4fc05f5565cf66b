// Reads the newest changes of a node.  The API lists the oldest first.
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
      await read(url, { limit: 0 })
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
