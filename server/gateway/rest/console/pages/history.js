// The retained changes of a node, each as the difference to the version before it.
import { size, time } from "../core/format.js";
import { historyReader, statIfExists, timeOfRevision } from "../core/history.js";
import { diffView, plainView } from "../ui/data.js";
import { badge, dim, make, remark, text } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { live, refreshPage } from "../ui/live.js";
import { nodeHeading } from "../ui/node_heading.js";

const EAGER_SIZE_MAX = 65536; // larger versions are compared on request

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
 * @param {number} ms  0: unknown
 * @param {import("../ui/dom.js").Content} content
 */
const entry = (change, ms, content) =>
  make(
    "article",
    { class: "change", "data-key": `${change.revision} ${change.kind} ${change.version}` },
    make(
      "h2",
      {},
      `Revision ${change.revision} `,
      badge(change.kind === "deleted" ? "bad" : "neutral", change.kind),
      " ",
      dim(`version ${change.version}`, change.cause !== "request" && `, ${change.cause}`, ms > 0 && `, ${time(ms)}`),
    ),
    content,
  );

/** @param {import("../core/paths.js").Route} route */
export function historyPage(route) {
  const filters = new Filters(route, 10);
  const readHistory = historyReader(route.path);
  const requested = new Set();
  /** @type {(change: Change, previous?: Change) => import("../ui/dom.js").Content} */
  const body = (change, previous) => {
    const isLarge = Math.max(change.data?.length ?? 0, previous?.data?.length ?? 0) > EAGER_SIZE_MAX;
    if (!isLarge || change.kind === "deleted" || requested.has(change.revision)) return difference(change, previous);
    const request = () => {
      requested.add(change.revision);
      refreshPage();
    };
    return make("button", { onclick: request }, "Show the difference");
  };
  const load = async () => {
    const { changes, total, withheld } = await readHistory(filters.offset, filters.pageSize + 1);
    const stat = await statIfExists(route.path);
    return [
      total === 0 && remark("The retained history has no change of this node."),
      changes
        .slice(0, filters.pageSize)
        .map((change, i) => entry(change, timeOfRevision(change.revision, stat), body(change, changes[i + 1]))),
      filters.pager(total),
      withheld && remark(text(withheld)),
    ];
  };
  return [nodeHeading(route), live(load, { intervalMs: 5000 })];
}
