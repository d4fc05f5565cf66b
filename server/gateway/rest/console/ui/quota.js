// Quotas and their usage.
import { ignoring } from "../core/api.js";
import { read } from "../core/connection.js";
import { number, size } from "../core/format.js";
import { apiUrl } from "../core/paths.js";
import { rootsWith } from "../core/rights.js";
import { bar } from "./chart.js";
import { badge, dim, make, nodeLink } from "./dom.js";

/** @typedef {import("../core/types.js").Quota} Quota */

/**
 * @param {number} used
 * @param {number | undefined} limit
 */
const percentOf = (used, limit) => (limit === undefined ? 0 : limit === 0 ? 100 : (100 * used) / limit);

/** @param {Quota} quota */
const fullness = (quota) => Math.max(percentOf(quota.nodes, quota.nodes_max), percentOf(quota.bytes, quota.bytes_max));

/**
 * @param {Quota} quota
 * @param {number} percent
 */
const toneAt = (quota, percent) => (percent >= 100 ? "bad" : percent >= quota.soft_percent ? "warn" : "good");

/** @param {Quota} quota */
export const isNearlyFull = (quota) => fullness(quota) >= quota.soft_percent;

/**
 * The quotas at the paths that the user may read, the fullest first.
 * @returns {Promise<Quota[]>}
 */
export async function loadQuotas() {
  const byPath = new Map();
  for (const root of rootsWith("read").roots) {
    const result = await read(apiUrl("/v1/quotas", root)).catch(ignoring("DENIED"));
    for (const quota of result?.quotas ?? []) byPath.set(quota.path, quota);
  }
  return [...byPath.values()].sort((a, b) => fullness(b) - fullness(a));
}

/**
 * @param {Quota} quota
 * @param {number} used
 * @param {number | undefined} limit
 * @param {(value: number) => string} format
 */
function usage(quota, used, limit, format) {
  if (limit === undefined) return [format(used), dim(", no limit")];
  const percent = percentOf(used, limit);
  return make(
    "div",
    { class: "counts" },
    `${format(used)} of ${format(limit)} `,
    limit > 0 && dim(`(${number(Math.floor(percent))}%)`),
    bar([[toneAt(quota, percent), Math.min(100, percent)]], 100),
  );
}

/** @param {Quota} quota */
function state(quota) {
  const tone = toneAt(quota, fullness(quota));
  return quota.counting
    ? badge("neutral", "counting")
    : badge(tone, { bad: "full", warn: "nearly full", good: "ok" }[tone]);
}

/** @type {import("./table.js").Column<Quota>[]} */
export const QUOTA_COLUMNS = [
  ["Path", (quota) => nodeLink(quota.path)],
  ["State", state, "fixed"],
  ["Nodes", (quota) => usage(quota, quota.nodes, quota.nodes_max, number)],
  ["Data", (quota) => usage(quota, quota.bytes, quota.bytes_max, size)],
  ["Warns at", (quota) => `${quota.soft_percent}%`, "number"],
];
