// The state of a host, and the buttons that drain it.
import { requestJson } from "../core/api.js";
import { may } from "../core/rights.js";
import { actionButton } from "./actions.js";
import { badge, excerpt, visible } from "./dom.js";

/** @typedef {import("../core/types.js").Host} Host */

/**
 * @param {Host} host
 * @returns {import("./dom.js").Tone}
 */
export function hostTone({ state }) {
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
export function hostReason({ state, reason }) {
  if (state === "draining") return reason ? ["Drained: ", excerpt(reason, 240)] : "Drained without a reason.";
  if (state === "dead" || state === "unknown" || reason === "its agent is silent") return `I${reason.slice(1)}.`;
  return reason && ["Check ", excerpt(reason, 60), ` is ${state}.`];
}

/** @param {string} name */
const drainUrl = (name) => "/v1/host-drains/" + encodeURIComponent(name);

/** @param {string} name */
async function drain(name) {
  const reason = prompt(visible(`Lookups will no longer return any instance on ${name}. Reason for the drain:`));
  if (reason === null) return undefined;
  /** @type {{empty_services: string[]}} */
  const { empty_services: empty } = await requestJson(drainUrl(name), {
    method: "PUT",
    body: JSON.stringify(reason ? { reason } : {}),
  });
  return empty.length > 0
    ? { warning: `Drained ${name}. Lookups now return no instance of: ${empty.join(", ")}.` }
    : `Drained ${name}.`;
}

/** @param {string} name */
async function undrain(name) {
  await requestJson(drainUrl(name), { method: "DELETE" });
  return `Undrained ${name}.`;
}

/** @param {Host} host */
export const drainButton = ({ host, state, path }) =>
  may("write", path) &&
  (state === "draining" ? actionButton("Undrain", () => undrain(host)) : actionButton("Drain", () => drain(host)));
