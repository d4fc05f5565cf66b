// The current user's own permissions.
import { connection } from "../core/connection.js";
import { isWithin, pageUrl } from "../core/paths.js";
import { grants, isServicePath } from "../core/rights.js";
import { chips, dim, link, nodeLink, remark, text } from "./dom.js";
import { table } from "./table.js";

/** @typedef {import("../core/types.js").Grant} Grant */

/** @param {string[]} rights */
export const rightChips = (rights) =>
  rights.length === 0 ? dim("none") : chips(rights.includes("admin") ? ["admin"] : rights);

/**
 * Only administrators of the ensemble can read below /synod.
 * @param {Grant} grant
 */
const isReadable = ({ path, rights }) => rights.includes("read") && !isWithin(path, "/synod");

/** @param {Grant} grant */
const shortcuts = (grant) =>
  isReadable(grant) && [
    isServicePath(grant.path) && [link(pageUrl("services", grant.path.slice("/services".length)), "Instances"), " "],
    [link(pageUrl("locks", grant.path), "Locks"), " "],
    grant.rights.includes("watch") && link(pageUrl("changes", grant.path), "Changes"),
  ];

/**
 * The paths at or below BELOW at which the user has permissions.
 * @param {string} below
 */
export function grantTable(below = "/") {
  const rows = grants().filter(({ path }) => isWithin(path, below));
  const empty = [
    "You have no permissions",
    below === "/" ? "" : " here",
    ". Ask an administrator of the ensemble for access.",
  ];
  return [
    table({ label: "Your permissions", rows, key: (grant) => grant.path, empty }, [
      ["Path", (grant) => (isReadable(grant) ? nodeLink(grant.path) : text(grant.path))],
      ["Permissions", (grant) => rightChips(grant.rights)],
      ["Open", shortcuts, "fixed"],
    ]),
    connection.identity?.more && remark("You have permissions at more paths than can be listed."),
  ];
}
