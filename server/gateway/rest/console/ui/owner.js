// Describes a session or lease.  Every page that shows one does so through this module.
import { requestJson } from "../core/api.js";
import { duration } from "../core/format.js";
import { facts, link, text } from "./dom.js";

/** @typedef {import("../core/types.js").Id} Id */
/** @typedef {import("../core/types.js").Owner} Owner */
/** @typedef {[string, (owner: Owner) => ?string | undefined]} Detail */

/** @param {?number | undefined} ms */
const optionalDuration = (ms) => (typeof ms === "number" ? duration(ms) : undefined);

/**
 * What is shown besides the ID, in tables and in lists alike.  Unknown and hidden values are left out.
 * @type {Detail[]}
 */
const DETAILS = [
  ["Kind", (owner) => owner.kind],
  ["Client", (owner) => owner.client_name],
  ["User", (owner) => owner.user],
  ["Address", (owner) => owner.address],
  ["Age", (owner) => optionalDuration(owner.age_ms)],
  ["Timeout", (owner) => optionalDuration(owner.timeout_ms)],
  ["Expires in", (owner) => optionalDuration(owner.remaining_ms)],
];

/** @param {?string | undefined} value */
const shown = (value) => value && text(value);

/**
 * The sessions and leases that the user may see.
 * @returns {Promise<Owner[]>}
 */
export const loadOwners = () => requestJson("/v1/sessions");

/**
 * @param {import("../core/types.js").Contender} contender
 * @returns {Owner}
 */
export const contenderOwner = ({ session, user, address, client_name, age_ms }) => ({
  id: session,
  user,
  address,
  client_name,
  age_ms,
});

/** @param {Id} id  0: none */
export const ownerLink = (id) => id !== 0 && link(`#/sessions/${id}`, id);

/** @param {Owner} owner */
export const ownerText = (owner) => [owner.id, ...DETAILS.map(([, value]) => value(owner))];

/** @param {Owner} owner */
export const ownerFacts = (owner) => facts(DETAILS.map(([title, value]) => [title, shown(value(owner))]));

/**
 * The facts about the owner of a node.
 * @param {import("../core/types.js").Stat | undefined} stat
 * @returns {[string, import("./dom.js").Content][]}
 */
export const nodeOwnerFacts = (stat) =>
  DETAILS.map(([title, value]) => [
    title === "Client" ? title : `Client ${title.toLowerCase()}`,
    stat?.client && shown(value({ id: stat.owner, ...stat.client })),
  ]);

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
    name === "Client" ? undefined : "fixed",
  ];
  return [
    column(title, (owner) => ownerLink(owner.id)),
    ...DETAILS.map(([name, value]) => column(name, (owner) => shown(value(owner)))),
  ];
}
