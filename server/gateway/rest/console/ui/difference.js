// Compares two values of a node, each of which may be binary, large or no longer kept.
import { size } from "../core/format.js";
import { diffView, plainView } from "./data.js";
import { make, remark } from "./dom.js";
import { refreshPage } from "./live.js";

const EAGER_SIZE_MAX = 65536; // larger values are compared on request

/**
 * @param {import("../core/versions.js").Value} before
 * @param {import("../core/versions.js").Value} after
 * @param {Set<string>} requested  the keys of the large values that the user has asked for
 * @param {string} key
 */
export function differenceView(before, after, requested, key) {
  if (after === null) return remark("The value is no longer kept.");
  if (typeof after !== "string") return remark(`Binary data, ${size(after.size)}.`);
  if (Math.max(after.length, typeof before === "string" ? before.length : 0) > EAGER_SIZE_MAX && !requested.has(key)) {
    const request = () => {
      requested.add(key);
      refreshPage();
    };
    return make("button", { onclick: request }, "Show the difference");
  }
  if (typeof before === "string") return diffView(before, after);
  return [
    remark(before ? "The version before it is binary data." : "The version before it is not in the history."),
    after && plainView(after),
  ];
}
