// The health of the ensemble, from the status of its members.
import { requestJson } from "../core/api.js";
import { duration, plural } from "../core/format.js";
import { code, make, text } from "./dom.js";

const CERTIFICATE_WARNING_MS = 30 * 86400e3;

/** @typedef {import("../core/types.js").Member} Member */
/** @typedef {import("../core/types.js").Status} Status */

/**
 * A member that does not respond has no name in the status, and no row if its client address is unknown.  The
 * membership has both.
 * @returns {Promise<Status & {invited: string[]}>}
 */
export async function loadStatus() {
  /** @type {[Status, {name: string, state: ?string, client_address: string, peer_address: string}[]]} */
  const [status, membership] = await Promise.all([requestJson("/v1/status"), requestJson("/v1/members")]);
  const up = status.members.filter((member) => member.reachable);
  const down = membership
    .filter(({ name, state }) => state !== "invited" && !up.some((member) => member.name === name))
    .map(({ name, client_address, peer_address }) => ({
      name,
      endpoint: client_address || peer_address,
      reachable: false,
    }));
  return {
    ...status,
    members: up.concat(/** @type {Member[]} */ (down)).sort((a, b) => a.name.localeCompare(b.name)),
    invited: membership.filter(({ state }) => state === "invited").map(({ name }) => name),
  };
}

/**
 * @param {Member} member
 * @returns {string[]}
 */
export function memberProblems(member) {
  if (!member.reachable) return [`unreachable at ${member.endpoint}`];
  const remainingMs = member.certificate_ends * 1000 - member.clock_ms;
  const expiry =
    remainingMs > 0 ? `its certificate expires in ${duration(remainingMs)}` : "its certificate has expired";
  return [
    member.in_other_ensemble ? "belongs to another ensemble" : (member.takes_no_part ?? ""),
    member.problem,
    member.certificate_ends > 0 && remainingMs < CERTIFICATE_WARNING_MS ? expiry : "",
  ].filter(Boolean);
}

/** @param {Status} status */
function toleratesFewer(status) {
  return status.more_may_fail < Math.floor((status.voters - 1) / 2);
}

/**
 * @param {Status} status
 * @param {boolean} hasProblems
 * @returns {[import("./dom.js").Tone, string]}
 */
function verdict(status, hasProblems) {
  if (!status.has_quorum || !status.leader) return ["bad", "The ensemble is unavailable"];
  if (status.hashes_agree === false) return ["bad", "The members' data differs"];
  return hasProblems || status.taking_part < status.voters || toleratesFewer(status)
    ? ["warn", "The ensemble is degraded"]
    : ["good", "The ensemble is healthy"];
}

/** @param {Status} status */
export function ensembleSummary(status) {
  const problems = status.members.flatMap((member) =>
    memberProblems(member).map((problem) => make("li", {}, "Member ", text(member.name), ": ", text(problem))),
  );
  const [tone, title] = verdict(status, problems.length > 0);
  const reachable = status.members.filter((member) => member.reachable).length;
  const held = status.members.find((member) => member.level_held);
  return make(
    "div",
    { class: "notice summary " + tone, role: "status" },
    make("strong", {}, title),
    make(
      "p",
      {},
      `${reachable} of ${plural(status.members.length, "member")} reachable. `,
      `A quorum needs ${Math.floor(status.voters / 2) + 1} of ${plural(status.voters, "voter")}. `,
      status.leader ? ["Leader: ", text(status.leader), ". "] : "No leader: writes are unavailable. ",
      status.has_quorum &&
        status.leader &&
        (status.more_may_fail > 0
          ? `It tolerates the failure of ${plural(status.more_may_fail, "voter")}.`
          : "It cannot tolerate the failure of a voter."),
      status.hashes_agree === false && " State hashes differ at the same slot: see docs/operating/troubleshooting.md.",
    ),
    status.taking_part === status.voters &&
      toleratesFewer(status) &&
      make("p", {}, "Not all voters reach each other, or one is slow. Stop no member, and run ", code("synod doctor"), "."),
    held && make("p", {}, `Feature level ${held.level} is held for an upgrade; see `, code("synod upgrade"), "."),
    problems.length > 0 && make("ul", {}, problems),
  );
}
