// Locks and elections, with their holders and queues.
import { requestJson } from "../core/api.js";
import { may, rootsWith } from "../core/rights.js";
import { heading, remark, text, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { live } from "../ui/live.js";
import { lockRows, lockTable } from "../ui/lock.js";
import { contenderOwner, ownerText } from "../ui/owner.js";

/**
 * @param {string} path
 * @param {Filters} filters
 */
async function load(path, filters) {
  const { roots, more } = path !== "/" || may("read", "/") ? { roots: [path], more: false } : rootsWith("read");
  let locks = /** @type {import("../core/types.js").Lock[]} */ ([]);
  for (const below of roots) locks = locks.concat(await requestJson("/v1/locks", { query: { below } }));
  const shown =
    filters.get("only") === "contended"
      ? locks.filter(({ contenders }) => contenders.some(({ holds }) => !holds))
      : locks;
  const { rows, pager } = filters.select(shown.flatMap(lockRows), ({ lock, contender }) => [
    lock.lock,
    contender?.value,
    contender && ownerText(contenderOwner(contender)),
  ]);
  return [
    locks.length > 0 && toolbar(filters.toggle("only", "contended", "Only locks with a queue")),
    lockTable(rows, locks.length === 0 ? "There are no locks." : "No lock matches."),
    pager,
    more &&
      remark(`Only your first ${roots.length} paths were searched. The overview links to the locks of each path.`),
  ];
}

/** @param {import("../core/paths.js").Route} route */
export function locksPage(route) {
  const filters = new Filters(route);
  return [
    heading("Locks", route.path !== "/" && [" below ", text(route.path)]),
    toolbar(filters.searchBox("Search paths, values and owners")),
    live(() => load(route.path, filters)),
  ];
}
