// Reads the data of a node, and writes it unless the node has changed.
import { ApiError, request } from "./api.js";
import { consistency } from "./connection.js";
import { decodeText } from "./editable.js";
import { apiUrl } from "./paths.js";

/** @typedef {{tag: string, bytes: ArrayBuffer, text: ?string}} Data  `text` is null for binary data */

/**
 * @param {string} path
 * @param {import("./types.js").Id=} at  a past revision
 * @returns {Promise<Data>}
 */
export async function loadData(path, at = undefined) {
  const response = await request(apiUrl("/v1/tree", path), { query: { at, ...consistency() } });
  const bytes = await response
    .arrayBuffer()
    .catch(() => Promise.reject(new ApiError("NO_RESPONSE", "the response is incomplete", 0)));
  // A compressing proxy makes the ETag weak, and a weak tag never matches.
  return { tag: `"${response.headers.get("Synod-Modified")}"`, bytes, text: decodeText(bytes) };
}

/**
 * Write TEXT if the node still has TAG, or if TAG is "" and the node is missing.  Return the new tag.
 * @param {string} path
 * @param {string} text
 * @param {string} tag
 */
export async function storeData(path, text, tag) {
  const response = await request(apiUrl("/v1/tree", path), {
    method: "PUT",
    body: text,
    query: { parents: !tag },
    headers: tag ? { "If-Match": tag } : { "If-None-Match": "*" },
  });
  return response.headers.get("ETag")?.replace(/^W\//, "") ?? tag;
}
