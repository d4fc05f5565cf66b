// Previews the rollback of a node or subtree, and makes it unless the nodes have changed since the preview.
import { hasCode, queryString, requestJson } from "../core/api.js";
import { read } from "../core/connection.js";
import { number, plural } from "../core/format.js";
import { apiUrl, pageUrl } from "../core/paths.js";
import { storedValue, valueOf } from "../core/versions.js";
import { actionButton } from "../ui/actions.js";
import { differenceView } from "../ui/difference.js";
import { badge, code, link, make, notice, remark, text, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { live } from "../ui/live.js";
import { nodeHeading } from "../ui/node_heading.js";

/** @typedef {{action: string, path: string, reason?: string, data?: ?string, data_base64?: string}} Step */
/**
 * @typedef {{to: number, revision: number, synced: boolean, changes: Step[], created: number, updated: number,
 *   deleted: number}} Plan
 */

/** @type {Record<string, import("../ui/dom.js").Tone>} */
const TONES = { create: "good", update: "warn", delete: "bad" };

/**
 * @param {string} label
 * @param {string} path
 * @param {number} to
 * @param {boolean} subtree
 */
export const restoreLink = (label, path, to, subtree) =>
  link(pageUrl("restore", path) + queryString({ to, subtree }), label);

/** @param {Plan} plan */
const writesOf = (plan) => plan.created + plan.updated + plan.deleted;

/**
 * @param {Step} step
 * @param {Plan} plan
 * @param {Set<string>} requested
 */
async function stepView(step, plan, requested) {
  const present = ["update", "delete"].includes(step.action) ? await storedValue(step.path, plan.revision) : "";
  return make(
    "article",
    { class: "change", "data-key": step.path },
    make("h2", {}, badge(TONES[step.action] ?? "neutral", step.action), " ", text(step.path)),
    step.reason && remark(`It cannot be as it was: ${step.reason}.`),
    step.action !== "keep" && differenceView(present, valueOf(step), requested, step.path),
  );
}

/**
 * @param {Plan} plan
 * @param {string} what
 */
const summary = (plan, what) => [
  notice(
    "neutral",
    writesOf(plan) === 0
      ? `There is nothing to restore: ${what} needs no write to return to revision ${plan.to}.`
      : `Restoring ${what} to revision ${plan.to} will update ${plural(plan.updated, "node")}, ` +
          `recreate ${number(plan.created)} and delete ${number(plan.deleted)}.`,
  ),
  plan.synced &&
    notice("warn", code("synod import --sync"), " manages these nodes. Revert the change in its files too."),
];

/** @param {import("../core/paths.js").Route} route */
export function restorePage(route) {
  const { path } = route;
  const filters = new Filters(route, 10);
  const query = { to: filters.get("to"), recurse: filters.get("subtree") !== "" };
  const historyUrl = pageUrl("history", path) + queryString({ descendants: query.recurse && 1 });
  const requested = new Set();
  /** @type {(more: import("../core/api.js").Query) => Promise<Plan>} */
  const post = (more) => requestJson(apiUrl("/v1/rollback", path), { method: "POST", query: { ...query, ...more } });
  let preview = /** @type {?Plan} */ (null); // a refresh must not replace what the user is checking
  let checkedScopes = ""; // their sizes change when a value is forgotten
  const restore = async (/** @type {Plan} */ plan) => {
    try {
      const done = await post({ to: plan.to, if_revision: plan.revision });
      location.hash = historyUrl;
      return `Restored ${plural(writesOf(done), "node")}.`;
    } catch (error) {
      if (!hasCode(error, "CONFLICT")) throw error;
      preview = null;
      return { warning: "Nothing was restored, because the nodes have changed. Check the new preview." };
    }
  };
  const load = async () => {
    const scopes = JSON.stringify((await read(apiUrl("/v1/versions", path))).scopes);
    if (scopes !== checkedScopes && preview) await post({ dry_run: true }); // fails if it has forgotten values
    checkedScopes = scopes;
    const plan = (preview ??= await post({ dry_run: true, data: true }));
    const steps = plan.changes.slice(filters.offset, filters.offset + filters.pageSize);
    return [
      summary(plan, query.recurse ? "this subtree" : "this node"),
      toolbar(writesOf(plan) > 0 && actionButton("Restore", () => restore(plan)), link(historyUrl, "Cancel")),
      make("div", {}, await Promise.all(steps.map((step) => stepView(step, plan, requested)))),
      filters.pager(plan.changes.length),
    ];
  };
  return [nodeHeading({ ...route, page: "history" }), live(load, { intervalMs: 5000 })];
}
