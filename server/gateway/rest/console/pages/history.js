// The history of a node or subtree, newest first: each change as the difference to the version before it.
import { read } from "../core/connection.js";
import { size, time } from "../core/format.js";
import { statIfExists, timeOfRevision } from "../core/history.js";
import { apiUrl, isWithin, pageUrl } from "../core/paths.js";
import { may } from "../core/rights.js";
import { ValueCache } from "../core/versions.js";
import { differenceView } from "../ui/difference.js";
import { badge, dim, link, make, remark, text, toolbar } from "../ui/dom.js";
import { Filters, pageButton } from "../ui/filters.js";
import { live } from "../ui/live.js";
import { nodeHeading } from "../ui/node_heading.js";
import { restoreLink } from "./restore.js";

const LAST_MAX = 10000; // the API's limit

/** @typedef {import("../core/types.js").Change} Change */
/** @typedef {import("../core/types.js").Scope} Scope */

/** @param {Change} change */
function author({ user, client_name: name, address }) {
  if (!user) return null;
  const client = [name, address].filter(Boolean).join(", ");
  return [" by ", text(user === "*" ? "a member's access key" : user), client && dim(" (", text(client), ")")];
}

/**
 * @param {Change} change
 * @param {number} ms  0: unknown
 * @param {boolean} showsPath
 */
const title = (change, ms, showsPath) =>
  make(
    "h2",
    {},
    `Revision ${change.revision} `,
    badge(change.kind === "deleted" ? "bad" : "neutral", change.kind),
    showsPath && [" ", link(pageUrl("history", change.path), text(change.path))],
    author(change),
    " ",
    dim(`version ${change.version}`, change.cause !== "request" && `, ${change.cause}`, ms > 0 && `, ${time(ms)}`),
  );

/**
 * Links to the state before CHANGE: of its node, and of the subtree at TOP unless that is "".
 * @param {Change} change
 * @param {string} top
 */
function restoreLinks(change, top) {
  const mayRestore = (/** @type {string} */ path) => ["write", "create", "delete"].some((right) => may(right, path));
  const to = Number(change.revision) - 1;
  const links = [
    mayRestore(change.path) && restoreLink("Restore the node", change.path, to, false),
    top && mayRestore(top) && restoreLink("Restore the subtree", top, to, true),
  ];
  return change.time_ms !== undefined && links.some(Boolean) && toolbar(dim("To the state before this change:"), links);
}

/**
 * @param {string} path
 * @param {Scope | undefined} scope  the nearest one
 */
function reach(path, scope) {
  if (!scope?.bytes_max) return remark("This path keeps no versions, so its changes disappear after a while.");
  if (!may("history", path)) return remark("Authors and older versions need the permission history.");
  return remark(
    "Versions of ",
    text(scope.path),
    ` are kept from revision ${scope.oldest_revision} on: ${size(scope.bytes)} of ${size(scope.bytes_max)}.`,
  );
}

/**
 * @param {Filters} filters
 * @param {boolean} hasOlder
 */
function pager(filters, hasOlder) {
  const { offset, pageSize } = filters;
  const turn = (/** @type {number} */ next) => filters.set("offset", next > 0 ? String(next) : "");
  if (offset === 0 && !hasOlder) return null;
  const bar = toolbar(
    pageButton("Newer", offset > 0, () => turn(offset - pageSize)),
    pageButton("Older", hasOlder && offset + pageSize < LAST_MAX, () => turn(offset + pageSize)),
  );
  bar.dataset.key = "pager";
  return bar;
}

/** @param {import("../core/paths.js").Route} route */
export function historyPage(route) {
  const { path } = route;
  const filters = new Filters(route, 10);
  const values = new ValueCache();
  const requested = new Set();
  const load = async () => {
    const recurse = filters.get("descendants") === "1";
    const last = Math.min(LAST_MAX, filters.offset + filters.pageSize);
    const [log, stat, versions] = await Promise.all([
      read(apiUrl("/v1/log", path), { recurse, last }),
      statIfExists(path),
      read(apiUrl("/v1/versions", path)).catch(() => null), // also before an upgrade is complete
    ]);
    const scope = /** @type {Scope[]} */ (versions?.scopes ?? []).filter((each) => isWithin(path, each.path)).at(-1);
    const changes = /** @type {Change[]} */ (log.changes).reverse().slice(filters.offset);
    const top = recurse && scope?.bytes_max && may("history", path) ? path : "";
    values.begin(JSON.stringify([log.oldest_revision, versions?.scopes]));
    const entries = changes.map(async (change) => {
      const key = `${change.revision} ${change.ordinal} ${change.kind} ${change.path}`;
      const ms = change.time_ms ?? (change.path === path ? timeOfRevision(change.revision, stat) : 0);
      const hasValues = change.kind !== "granted" && (change.kind !== "deleted" || change.time_ms !== undefined);
      return make(
        "article",
        { class: "change", "data-key": key },
        title(change, ms, recurse),
        hasValues && differenceView(await values.before(change), await values.after(change), requested, key),
        restoreLinks(change, top),
      );
    });
    return [
      toolbar(filters.toggle("descendants", "1", "Include descendants")),
      changes.length === 0 && remark(`The retained history has no change of this ${recurse ? "subtree" : "node"}.`),
      make("div", {}, await Promise.all(entries)),
      pager(filters, log.more),
      log.withheld && remark(text(log.withheld)),
      versions && reach(path, scope),
    ];
  };
  return [nodeHeading(route), live(load, { intervalMs: 5000 })];
}
