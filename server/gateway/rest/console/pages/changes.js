// The changes of a subtree, as they happen.
import { connection } from "../core/connection.js";
import { followEvents } from "../core/events.js";
import { clock, number } from "../core/format.js";
import { apiUrl } from "../core/paths.js";
import { code, dim, excerpt, make, nodeLink, notice, remark, text, toolbar } from "../ui/dom.js";
import { onLeave } from "../ui/live.js";
import { morph } from "../ui/morph.js";
import { nodeHeading } from "../ui/node_heading.js";
import { table } from "../ui/table.js";

const ROWS_MAX = 200;
const DRAW_MS = 250; // a busy subtree changes faster than it can be drawn

/** @typedef {import("../core/types.js").Change & {key: number, receivedMs: number}} Row */

/** @param {Row[]} rows */
const changeTable = (rows) =>
  table({ label: "Changes, newest first", rows, key: (row) => row.key }, [
    ["Revision", (row) => row.revision, "number"],
    ["Received", (row) => clock(row.receivedMs), "fixed"],
    ["Event", (row) => row.kind + (row.cause === "request" ? "" : ` (${row.cause})`), "fixed"],
    ["Node", (row) => nodeLink(row.path)],
    ["Data", (row) => (row.data_base64 ? dim("binary") : code(excerpt(row.data ?? "", 120))), "wide"],
  ]);

/** @typedef {{state: "connecting" | "open" | "lost", endReason: string, hasGap: boolean, isPaused: boolean}} Watch */

/** @param {Watch} watch */
function describe({ state, endReason, hasGap, isPaused }) {
  if (endReason) return notice("bad", "The watch has ended: ", text(endReason));
  if (state === "lost" || connection.state !== "current")
    return notice("bad", "Not current: waiting for the ensemble.");
  if (state === "connecting") return notice("neutral", "Connecting…");
  if (isPaused) return notice("warn", "Paused: newer changes are not shown.");
  return hasGap
    ? notice("warn", "Some changes were missed. Watching for new changes.")
    : notice("good", "Watching for changes.");
}

/** @param {import("../core/paths.js").Route} route */
export function changesPage(route) {
  /** @type {Watch} */
  const watch = { state: "connecting", endReason: "", hasGap: false, isPaused: false };
  const status = make("div", { role: "status" }, describe(watch));
  const list = make("div");
  let rows = /** @type {Row[]} */ ([]);
  let count = 0;
  let drawn = 0;
  const pause = make(
    "button",
    {
      class: "toggle",
      "aria-pressed": "false",
      onclick: () => {
        watch.isPaused = !watch.isPaused;
        pause.setAttribute("aria-pressed", String(watch.isPaused));
      },
    },
    "Pause",
  );
  const stop = followEvents(
    apiUrl("/v1/watch", route.path),
    { recurse: true, data: true },
    {
      onOpen: (hasGap) => Object.assign(watch, { state: "open", hasGap: watch.hasGap || hasGap }),
      onLoss: () => Object.assign(watch, { state: "lost" }),
      onEvent(name, event) {
        if (name === "end") watch.endReason = event.message;
        watch.hasGap ||= name === "state";
        const changes = /** @type {Row[]} */ (event.changes ?? []);
        count += Math.max(0, changes.length - ROWS_MAX);
        rows = changes
          .slice(-ROWS_MAX)
          .map((change) => ({ ...change, key: ++count, receivedMs: Date.now() }))
          .reverse()
          .concat(rows)
          .slice(0, ROWS_MAX);
      },
    },
  );
  const timer = setInterval(() => {
    morph(status, make("div", {}, describe(watch)));
    if (watch.isPaused || drawn === count) return;
    drawn = count;
    const note = count > ROWS_MAX && remark(`Only the newest ${ROWS_MAX} of ${number(count)} changes are shown.`);
    morph(list, make("div", {}, note, changeTable(rows)));
  }, DRAW_MS);
  onLeave(stop);
  onLeave(() => clearInterval(timer));
  return [nodeHeading(route), status, toolbar(pause), list];
}
