// Sessions and leases: the list, and one of them with its nodes.
import { ignoring, request, requestJson } from "../core/api.js";
import { plural } from "../core/format.js";
import { apiUrl } from "../core/paths.js";
import { isAdministrator } from "../core/rights.js";
import { dangerButton } from "../ui/actions.js";
import { heading, link, nodeLink, notice, remark, section, text, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { live } from "../ui/live.js";
import { loadOwners, ownerColumns, ownerFacts, ownerText } from "../ui/owner.js";
import { table } from "../ui/table.js";

/** @typedef {import("../core/paths.js").Route} Route */
/** @typedef {import("../core/types.js").Owner} Owner */

const KINDS = ["session", "lease", "internal session"];

/**
 * Any client can choose this name, so internal sessions are listed last, but never hidden.
 * @param {Owner} owner
 */
const withKind = (owner) =>
  owner.kind === "session" && owner.client_name === "synodd gateway" ? { ...owner, kind: "internal session" } : owner;

/** @param {Filters} filters */
async function loadList(filters) {
  const owners = (await loadOwners()).map(withKind);
  const kind = filters.get("kind");
  const ofKind = (/** @type {string} */ name) => owners.filter((owner) => owner.kind === name);
  const { rows, pager } = filters.select(kind ? ofKind(kind) : KINDS.flatMap(ofKind), ownerText);
  return [
    toolbar(KINDS.map((name) => filters.toggle("kind", name, plural(ofKind(name).length, name)))),
    table(
      { label: "Sessions and leases", rows, key: (owner) => owner.id, empty: owners.length > 0 && "None matches." },
      ownerColumns("ID", (/** @type {Owner} */ owner) => owner),
    ),
    pager,
    !isAdministrator() && remark("Only your own sessions and leases are listed."),
  ];
}

/** @param {Route} route */
export function sessionsPage(route) {
  const filters = new Filters(route);
  return [heading("Sessions and leases"), toolbar(filters.searchBox("Search")), live(() => loadList(filters))];
}

/**
 * @param {string} id
 * @param {Filters} filters
 */
async function loadOne(id, filters) {
  const url = apiUrl("/v1/sessions", id);
  const owner = (await loadOwners()).find((other) => String(other.id) === id);
  /** @type {?{nodes: string[], more: boolean}} */
  const owned = owner ? await requestJson(url).catch(ignoring("NO_LEASE")) : null;
  if (!owner || !owned)
    return notice(
      "neutral",
      "This session or lease has ended",
      isAdministrator() ? "." : ", or belongs to another user.",
    );
  const { rows, pager } = filters.select(owned.nodes, (path) => [path]);
  return [
    ownerFacts(owner),
    section(
      "Nodes",
      table({ label: "Owned nodes", rows, key: (path) => path, empty: "It owns no nodes." }, [["Path", nodeLink]]),
      pager,
      owned.more && remark("It owns more nodes than can be listed."),
    ),
    toolbar(
      dangerButton(`End ${owner.kind}`, `End ${owner.kind} ${id}? This deletes its nodes and releases its locks.`, () =>
        request(url, { method: "DELETE" }).then(() => `The ${owner.kind} has ended.`),
      ),
    ),
  ];
}

/** @param {Route} route */
export function sessionPage(route) {
  const filters = new Filters(route);
  const [id] = route.parts;
  return [heading(link("#/sessions", "Sessions and leases"), " / ", text(id)), live(() => loadOne(id, filters))];
}
