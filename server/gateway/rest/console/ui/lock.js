// The holders and the queue of locks.
import { duration, time } from "../core/format.js";
import { badge, dim, excerpt, make, nodeLink, text } from "./dom.js";
import { ownerLink } from "./owner.js";
import { table } from "./table.js";

/** @typedef {import("../core/types.js").Lock} Lock */
/** @typedef {{lock: Lock, contender?: import("../core/types.js").Contender, position: number}} LockRow */

/**
 * One row for each holder and then each waiter, or one for a free lock.
 * @param {Lock} lock
 * @returns {LockRow[]}
 */
export function lockRows(lock) {
  const holders = lock.contenders.filter(({ holds }) => holds);
  const waiters = lock.contenders.filter(({ holds }) => !holds);
  if (lock.contenders.length === 0) return [{ lock, position: 0 }];
  return holders
    .map((contender) => ({ lock, contender, position: 0 }))
    .concat(waiters.map((contender, i) => ({ lock, contender, position: i + 1 })));
}

/** @param {LockRow} row */
const state = ({ lock, contender, position }) =>
  !contender
    ? badge("neutral", lock.delay_ms ? "delayed" : "free")
    : contender.holds
      ? badge("good", "holding")
      : badge("warn", `waiting #${position}`);

/**
 * Explain in its first row why a lock is not granted.
 * @param {LockRow} row
 */
function delay({ lock, contender, position }) {
  if (contender && position !== 1) return null;
  if (lock.delay_ms) return `Lock delay: nobody gets it for ${duration(lock.delay_ms)} after a holder was lost.`;
  return contender && !lock.contenders.some(({ holds }) => holds) && "A Consul session or a lock delay blocks it.";
}

/** @param {LockRow} row */
function mode({ lock, contender }) {
  if (contender?.contender.startsWith("consul:")) return "Consul";
  return contender?.mode === "semaphore" ? `semaphore of ${lock.holders_max}` : contender?.mode;
}

/** @param {import("./dom.js").Content} content */
const note = (content) => content && make("div", { class: "dim" }, content);

/** @param {LockRow} row */
const value = ({ contender }) => (contender?.value_base64 ? dim("binary") : excerpt(contender?.value ?? "", 200));

/** @param {LockRow} row */
const client = ({ contender }) =>
  contender && [
    text(contender.client_name ?? ""),
    note(text([contender.user, contender.address].filter(Boolean).join(", "))),
  ];

/**
 * @param {LockRow[]} rows
 * @param {string} empty
 */
export const lockTable = (rows, empty) =>
  table({ label: "Holders and waiters", rows, key: (row) => `${row.contender?.session} ${row.lock.lock}`, empty }, [
    ["Lock", (row) => [nodeLink(row.lock.lock), note(delay(row))], "name"],
    ["State", state, "fixed"],
    ["Since", ({ contender }) => time(contender?.granted_ms ?? 0), "name"],
    ["Value", value, "name"],
    ["Mode", mode, "fixed"],
    ["Token", ({ contender }) => contender?.token || null, "number"],
    ["Owner", ({ contender }) => contender && ownerLink(contender.session), "number"],
    ["Client", client, "name"],
  ]);
