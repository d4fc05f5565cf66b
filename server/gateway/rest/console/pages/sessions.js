// Sessions and leases: the list, and one of them with its nodes.
import { ignoring, request } from "../core/api.js";
import { read } from "../core/connection.js";
import { plural, someOf } from "../core/format.js";
import { apiUrl, isWithin, splitPath } from "../core/paths.js";
import { isAdministrator } from "../core/rights.js";
import { dangerButton } from "../ui/actions.js";
import { facts, heading, link, nodeLink, notice, remark, section, text, toolbar } from "../ui/dom.js";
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
 * A Consul session is a lease that owns a node with its description.
 * @param {string[]} nodes
 */
async function consulName(nodes) {
  const path = nodes.find((node) => isWithin(node, "/consul/sessions"));
  const description = path && (await read(apiUrl("/v1/tree", path)).catch(() => null));
  return typeof description?.Name === "string" ? description.Name : "";
}

/**
 * The instances whose TTL checks are among NODES, as SERVICE/ID.
 * @param {string[]} nodes
 */
const checkedInstances = (nodes) =>
  nodes.filter((node) => isWithin(node, "/synod/checks")).map((node) => splitPath(node).slice(2, 4).join("/"));

/**
 * @param {Owner} owner
 * @param {string} name  in Consul's API
 * @param {{nodes: string[], more: boolean}} owned
 */
function endButton(owner, name, { nodes, more }) {
  const { id, kind, client_name, user, address } = owner;
  const whose = [name && `Consul session "${name}"`, client_name, user && `user ${user}`, address && `at ${address}`];
  const instances = checkedInstances(nodes);
  const effect =
    instances.length > 0 || client_name === "TTL check"
      ? `This fails the TTL check of ${someOf(instances) || "an instance"} until its next report.`
      : `This deletes its ${more ? "more than " : ""}${plural(nodes.length, "node")} and releases its locks.`;
  const url = apiUrl(kind === "lease" ? "/v1/leases" : "/v1/sessions", String(id));
  return dangerButton(
    `End ${kind}`,
    `End ${kind} ${id} (${whose.filter(Boolean).join(", ") || "unknown client"})? ${effect}`,
    () => request(url, { method: "DELETE" }).then(() => `The ${kind} has ended.`),
  );
}

/**
 * @param {string} id
 * @param {Filters} filters
 */
async function loadOne(id, filters) {
  const owner = (await loadOwners()).find((other) => String(other.id) === id);
  /** @type {?{nodes: string[], more: boolean}} */
  const owned = owner ? await read(apiUrl("/v1/sessions", id)).catch(ignoring("NO_LEASE")) : null;
  if (!owner || !owned)
    return notice(
      "neutral",
      "This session or lease has ended",
      isAdministrator() ? "." : ", or belongs to another user.",
    );
  const { rows, pager } = filters.select(owned.nodes, (path) => [path]);
  const name = await consulName(owned.nodes);
  return [
    ownerFacts(owner),
    facts([
      ["Consul session", name && text(name)],
      ["TTL check of", someOf(checkedInstances(owned.nodes))],
    ]),
    section(
      "Nodes",
      table({ label: "Owned nodes", rows, key: (path) => path, empty: "It owns no nodes." }, [["Path", nodeLink]]),
      pager,
      owned.more && remark("It owns more nodes than can be listed."),
    ),
    toolbar(endButton(owner, name, owned)),
  ];
}

/** @param {Route} route */
export function sessionPage(route) {
  const filters = new Filters(route);
  const [id] = route.parts;
  return [heading(link("#/sessions", "Sessions and leases"), " / ", text(id)), live(() => loadOne(id, filters))];
}
