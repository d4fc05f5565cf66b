// The states of services and instances, and the reasons for them.
import { duration, number, plural } from "../core/format.js";
import { joinPath, pageUrl } from "../core/paths.js";
import { bar } from "./chart.js";
import { badge, dim, excerpt, link, make, notice, text } from "./dom.js";

/** @typedef {import("./dom.js").Content} Content */
/** @typedef {import("../core/types.js").Check} Check */
/** @typedef {import("../core/types.js").Counts} Counts */
/** @typedef {import("../core/types.js").Service} Service */
/** @typedef {import("../core/types.js").ServiceRecord} ServiceRecord */
/** @typedef {import("../core/types.js").State} State */

/**
 * The most urgent first.
 * @type {Map<State, import("./dom.js").Tone>}
 */
const TONES = new Map([
  ["critical", "bad"],
  ["malformed", "bad"],
  ["suspect", "bad"],
  ["warning", "warn"],
  ["starting", "neutral"],
  ["draining", "neutral"],
  ["passing", "good"],
]);
const STATES = [...TONES.keys()];

export const REASON_IS_CUT = "Only the first 4 KiB of the reason are stored.";

/** @param {State} state */
export const toneOf = (state) => TONES.get(state) ?? "bad";

/** @param {Counts} counts */
export const countOf = (counts) => STATES.reduce((sum, state) => sum + counts[state], 0);

/**
 * The word that the manual and the commands use for a state of the API.
 * @param {string} state
 */
export const stateName = (state) => (state === "suspect" ? "silent" : state);

/**
 * The API has a state only for an expired session, but every silent instance is shown in it.
 * @param {ServiceRecord} record
 * @returns {State}
 */
export const shownState = ({ state, silent }) => (silent ? "suspect" : state);

/** @param {import("../core/types.js").Counted} counted */
export function shownCounts({ counts, silent_counts }) {
  const shown = { ...counts };
  for (const state of STATES) shown[state] -= silent_counts[state];
  return { ...shown, suspect: countOf(silent_counts) };
}

/**
 * The parameters that select the records that are shown in STATE; "": all.
 * @param {string} state
 */
export const stateQuery = (state) =>
  state === "suspect" ? { state: "", silent: "true" } : { state, silent: state && "false" };

/** @param {State} state */
export const stateBadge = (state) => badge(toneOf(state), stateName(state));

/** @param {ServiceRecord} record */
export const isReturned = ({ lookup }) => lookup.startsWith("returned");

/**
 * The columns of a table of records.
 * @type {import("./table.js").Column<ServiceRecord>[]}
 */
export const STATE_COLUMNS = [
  ["State", (record) => stateBadge(shownState(record)), "fixed"],
  ["Lookup", (record) => (isReturned(record) ? record.lookup : ["omitted ", dim(`(${record.lookup})`)]), "fixed"],
  ["Reason", mainReason, "wide"],
];

/** @param {Counts} counts */
export const countBadges = (counts) =>
  countOf(counts) === 0
    ? dim("no instances")
    : STATES.filter((state) => counts[state] > 0).map((state) => [
        badge(toneOf(state), `${number(counts[state])} ${stateName(state)}`),
        " ",
      ]);

/** @param {Counts} counts */
export const countBar = (counts) =>
  bar(
    STATES.map((state) => [toneOf(state), counts[state]]),
    countOf(counts),
  );

/**
 * @param {import("./filters.js").Filters} filters
 * @param {Counts} counts
 */
export const stateToggles = (filters, counts) =>
  STATES.filter((state) => counts[state] > 0 || filters.get("state") === state).map((state) =>
    filters.toggle("state", state, [
      make("span", { class: "dot " + toneOf(state) }),
      `${number(counts[state])} ${stateName(state)}`,
    ]),
  );

/**
 * A node's name is any text, so it is one part of a URL.
 * @param {string} name
 */
export const hostLink = (name) => link("#/hosts/" + encodeURIComponent(name), text(name));

/**
 * @param {string} service
 * @param {string} id
 */
export const serviceLink = (service, id = "") => link(pageUrl("services", joinPath(service, id)), text(id || service));

/** @param {Pick<Check, "source" | "status">} check */
export const hasNoResult = (check) => check.source === "initial" && check.status === "critical";

/** @param {Check} check */
export function checkOutput(check) {
  if (hasNoResult(check)) return "no result yet";
  if (check.output) return check.output;
  if (check.source === "expiry") return `no report within ${duration(check.ttl_ms)}`;
  return check.status === "passing" ? "" : `${check.status}, without a reason`;
}

/**
 * The check that carries the drain of a host is no failure.
 * @param {ServiceRecord} record
 */
export const ownChecks = ({ instance, host_drain }) =>
  instance?.checks.filter((check) => !host_drain || check.id !== "_host") ?? [];

/**
 * @param {{host: string, reason: string}} drain
 * @returns {Content}
 */
const hostDrainReason = ({ host, reason }) => [
  "Host ",
  hostLink(host),
  reason ? [" is drained: ", excerpt(reason, 240)] : " is drained.",
];

/**
 * @param {Check[]} checks
 * @param {State} state
 * @param {import("../core/types.js").Id} owner
 * @returns {Content[]}
 */
function checkReasons(checks, state, owner) {
  if (checks.length === 0 && state !== "passing" && state !== "draining") {
    return [
      owner
        ? `Its own process reports ${state} and gives no reason; see its log.`
        : `The record was written with the state ${state}, and has no checks.`,
    ];
  }
  const rank = (/** @type {Check} */ check) => STATES.indexOf(hasNoResult(check) ? "starting" : check.status);
  return checks
    .filter((check) => check.status !== "passing")
    .sort((a, b) => rank(a) - rank(b))
    .map((check) => [
      make("strong", {}, excerpt(check.name || check.id, 60)),
      ": ",
      excerpt(checkOutput(check), 240),
      check.protected && " (silent, and kept)",
    ]);
}

/**
 * Every reason for which RECORD is not passing, the most important first.
 * @param {ServiceRecord} record
 * @returns {Content[]}
 */
export function reasons(record) {
  const { state, instance, error, in_consul, host_drain, unresolvable } = record;
  if (!instance) {
    return [
      [
        "Malformed record: ",
        text(error?.replace(/^the record: /, "") ?? ""),
        in_consul ? ". Only Consul's API lists it." : ". Lookups skip it.",
      ],
    ];
  }
  return [
    state === "suspect" && "Its session or lease has expired: the process has died or cannot reach the ensemble.",
    instance.state === "draining" &&
      (instance.maintenance ? ["Drained: ", excerpt(instance.maintenance, 240)] : "Draining; no reason is given."),
    host_drain && hostDrainReason(host_drain),
    ...checkReasons(ownChecks(record), host_drain ? "draining" : instance.state, instance.owner),
    unresolvable && dim("Native lookups skip it, because ", text(unresolvable), "."),
  ].filter(Boolean);
}

/**
 * The main reason for RECORD, and how many others there are.
 * @param {ServiceRecord} record
 */
export function mainReason(record) {
  const [first, ...others] = reasons(record);
  return [first, others.length > 0 && dim(` (${plural(others.length, "more reason")})`)];
}

/** @param {Service} service */
const mayBeDown = (service) => service.protected && service.counts.passing === 0;

/** @param {Service} service */
export const isDrainedEmpty = ({ counts }) => counts.draining > 0 && counts.draining === countOf(counts);

/** @param {Service} service */
export const protectionNotice = (service) =>
  service.protected &&
  notice(
    mayBeDown(service) ? "bad" : "warn",
    mayBeDown(service) && "No instance is passing, so the service may be down. ",
    "Silent instances are kept, in case the cause is the network. " +
      (service.lookup_counts.returned_silent ? "Lookups still return them." : "Lookups return only healthy instances."),
  );
