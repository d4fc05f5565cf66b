// The retained changes of a node, each as the difference to the version before it.
import { historyReader } from "../core/history.js";
import { size } from "../core/format.js";
import { diffView, plainView } from "../ui/data.js";
import { badge, dim, make, remark, text } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { live } from "../ui/live.js";
import { nodeHeading } from "../ui/node_heading.js";

/** @typedef {import("../core/types.js").Change} Change */

/**
 * @param {Change} change
 * @param {Change | undefined} previous
 */
function difference(change, previous) {
  if (change.kind === "deleted" || change.kind === "granted") return null;
  if (change.data_base64 !== undefined) return remark(`Binary data, ${size(atob(change.data_base64).length)}.`);
  if (change.kind === "created") return diffView("", change.data ?? "");
  if (previous && previous.kind !== "granted" && previous.data_base64 === undefined)
    return diffView(previous.data ?? "", change.data ?? "");
  return [
    remark(previous ? "The version before it cannot be compared." : "The version before it is not in the history."),
    change.data && plainView(change.data),
  ];
}

/**
 * @param {Change} change
 * @param {Change | undefined} previous
 */
const entry = (change, previous) =>
  make(
    "article",
    { class: "change", "data-key": `${change.revision} ${change.kind} ${change.version}` },
    make(
      "h2",
      {},
      `Revision ${change.revision} `,
      badge(change.kind === "deleted" ? "bad" : "neutral", change.kind),
      " ",
      dim(`version ${change.version}`, change.cause !== "request" && `, ${change.cause}`),
    ),
    difference(change, previous),
  );

/** @param {import("../core/paths.js").Route} route */
export function historyPage(route) {
  const filters = new Filters(route, 10),
    readHistory = historyReader(route.path);
  const load = async () => {
    const { changes, total, withheld } = await readHistory(filters.offset, filters.pageSize + 1);
    return [
      total === 0 && remark("The retained history has no change of this node."),
      changes.slice(0, filters.pageSize).map((change, i) => entry(change, changes[i + 1])),
      filters.pager(total),
      withheld && remark(text(withheld)),
    ];
  };
  return [nodeHeading(route), live(load, { intervalMs: 5000 })];
}
