// The state of a host, and the buttons that drain it.
import { requestJson } from "../core/api.js";
import { read } from "../core/connection.js";
import { plural, someOf } from "../core/format.js";
import { may } from "../core/rights.js";
import { drainToggle, succeeded } from "./actions.js";
import { badge, excerpt } from "./dom.js";
import { countOf, REASON_IS_CUT } from "./health.js";

/** @typedef {import("../core/types.js").Host} Host */

/** @param {Host} host */
const servesNothing = ({ state, counts }) =>
  state === "passing" && counts.passing + counts.warning === 0 && countOf(counts) > counts.draining;

/**
 * @param {Host} host
 * @returns {import("./dom.js").Tone}
 */
export function hostTone(host) {
  const { state } = host;
  if (servesNothing(host)) return "warn";
  if (state === "dead" || state === "critical") return "bad";
  return state === "passing" ? "good" : state === "warning" || state === "unknown" ? "warn" : "neutral";
}

/**
 * A drained host is expected to go down.
 * @param {Host} host
 */
export const hostBadges = (host) => [
  badge(hostTone(host), host.state),
  host.dead && host.state !== "dead" && [" ", badge("neutral", "dead")],
];

/** @param {Host} host */
export function hostReason(host) {
  const { state, reason } = host;
  if (servesNothing(host)) return "None of its instances is passing.";
  if (state === "draining") return reason ? ["Drained: ", excerpt(reason, 240)] : "Drained without a reason.";
  if (state === "dead" || state === "unknown" || reason === "its agent is silent") return `I${reason.slice(1)}.`;
  return reason && ["Check ", excerpt(reason, 60), ` is ${state}.`];
}

/**
 * Warn of the instances that stay out of service after the drain of the host NAME has ended.
 * @param {string} name
 */
async function ownDrains(name) {
  /** @type {import("../core/types.js").HostRecords} */
  const { host } = await read("/v1/hosts/" + encodeURIComponent(name), { limit: 1 });
  const count = host?.counts.draining ?? 0;
  return count > 0 && `Lookups still omit ${plural(count, "instance")} on ${name} with a separate drain.`;
}

/**
 * @param {Host} host
 * @param {import("../core/api.js").Options} options
 */
async function changeDrain({ host, counts }, options) {
  /** @type {{hosts: string[], empty_services: string[], reason_truncated?: boolean}} */
  const result = await requestJson("/v1/host-drains/" + encodeURIComponent(host), options);
  if (options.method === "DELETE") {
    const warnings = result.hosts.map((name) => ownDrains(name).catch(() => "Its effect could not be checked."));
    return succeeded(`Undrained ${someOf(result.hosts)}.`, ...(await Promise.all(warnings)));
  }
  return succeeded(
    `Drained ${someOf(result.hosts)}.`,
    result.empty_services.length > 0 && `Lookups now return no instance of: ${someOf(result.empty_services)}.`,
    countOf(counts) === 0 && `The drain of ${host} also applies to instances that register later.`,
    result.reason_truncated && REASON_IS_CUT,
  );
}

/** @param {Host} host */
export const drainButton = (host) =>
  may("write", host.path) &&
  drainToggle(`the instances on ${host.host}`, host.state === "draining", (options) => changeDrain(host, options));
