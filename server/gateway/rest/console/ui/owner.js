// Describes a session or lease.  Every page that shows one does so through this module.
import { ignoring, requestJson } from "../core/api.js";
import { duration } from "../core/format.js";
import { isAnonymous } from "../core/rights.js";
import { facts, link } from "./dom.js";

/** @typedef {import("../core/types.js").Id} Id */
/** @typedef {import("../core/types.js").Owner} Owner */

/**
 * What is shown besides the ID, in tables and in lists alike.
 * @type {[string, (owner: Owner) => string | undefined][]}
 */
const DETAILS = [
  ["Kind", (owner) => owner.kind],
  ["Timeout", (owner) => (owner.timeout_ms === undefined ? undefined : duration(owner.timeout_ms))],
  ["Expires in", (owner) => (owner.remaining_ms === undefined ? undefined : duration(owner.remaining_ms))],
];

/**
 * The sessions and leases that the user may see.
 * @returns {Promise<Owner[]>}
 */
export const loadOwners = () => requestJson("/v1/sessions");

/**
 * Return a function that finds an owner.  Of another user's it knows only the ID.
 * @returns {Promise<(id: Id) => Owner>}
 */
export async function ownerLookup() {
  const owners = isAnonymous() ? null : await loadOwners().catch(ignoring("DENIED"));
  const byId = new Map(owners?.map((owner) => [owner.id, owner]));
  return (id) => byId.get(id) ?? { id };
}

/** @param {Id} id  0: none */
export const ownerLink = (id) => id !== 0 && link(`#/sessions/${id}`, id);

/** @param {Owner} owner */
export const ownerText = (owner) => [owner.id, ...DETAILS.map(([, value]) => value(owner))];

/** @param {Owner} owner */
export const ownerFacts = (owner) => facts(DETAILS.map(([title, value]) => [title, value(owner)]));

/**
 * @template Row
 * @param {string} title  of the column with the ID
 * @param {(row: Row) => Owner | undefined} ownerOf
 * @returns {import("./table.js").Column<Row>[]}
 */
export function ownerColumns(title, ownerOf) {
  /** @type {(title: string, cell: (owner: Owner) => import("./dom.js").Content) => import("./table.js").Column<Row>} */
  const column = (name, cell) => [
    name,
    (row) => {
      const owner = ownerOf(row);
      return owner && cell(owner);
    },
    "fixed",
  ];
  return [column(title, (owner) => ownerLink(owner.id)), ...DETAILS.map(([name, value]) => column(name, value))];
}
