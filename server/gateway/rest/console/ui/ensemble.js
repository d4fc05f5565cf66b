// The health of the ensemble, from the status of its members.
import { requestJson } from "../core/api.js";
import { duration, plural } from "../core/format.js";
import { make, text } from "./dom.js";

const CERTIFICATE_WARNING_MS = 30 * 86400e3;

/** @typedef {import("../core/types.js").Member} Member */
/** @typedef {import("../core/types.js").Status} Status */

/** @returns {Promise<Status>} */
export const loadStatus = () => requestJson("/v1/status");

/** @param {Member} member */
export const memberName = (member) => member.name || member.endpoint;

/**
 * @param {Member} member
 * @returns {string[]}
 */
export function memberProblems(member) {
  if (!member.reachable) return [`unreachable at ${member.endpoint} (${member.error})`];
  const remainingMs = member.certificate_ends * 1000 - member.clock_ms;
  const expiry =
    remainingMs > 0 ? `its certificate expires in ${duration(remainingMs)}` : "its certificate has expired";
  return [
    member.in_other_ensemble ? "belongs to another ensemble" : (member.takes_no_part ?? ""),
    member.problem,
    member.certificate_ends > 0 && remainingMs < CERTIFICATE_WARNING_MS ? expiry : "",
  ].filter(Boolean);
}

/**
 * @param {Status} status
 * @param {boolean} hasProblems
 * @returns {[import("./dom.js").Tone, string]}
 */
function verdict(status, hasProblems) {
  if (!status.has_quorum || !status.leader) return ["bad", "The ensemble is unavailable"];
  if (status.hashes_agree === false) return ["bad", "The members' data differs"];
  return hasProblems || status.taking_part < status.voters
    ? ["warn", "The ensemble is degraded"]
    : ["good", "The ensemble is healthy"];
}

/** @param {Status} status */
export function ensembleSummary(status) {
  const problems = status.members.flatMap((member) =>
    memberProblems(member).map((problem) => make("li", {}, "Member ", text(memberName(member)), ": ", text(problem))),
  );
  const [tone, title] = verdict(status, problems.length > 0);
  const reachable = status.members.filter((member) => member.reachable).length;
  return make(
    "div",
    { class: "notice summary " + tone, role: "status" },
    make("strong", {}, title),
    make(
      "p",
      {},
      `${reachable} of ${plural(status.members.length, "member")} reachable, ${status.voters} voting. `,
      status.leader ? ["Leader: ", text(status.leader), ". "] : "No leader: writes are unavailable. ",
      status.has_quorum &&
        status.leader &&
        (status.more_may_fail > 0
          ? `It tolerates the failure of ${plural(status.more_may_fail, "voter")}.`
          : "The failure of a voter stops it."),
      status.hashes_agree === false && " State hashes differ at the same slot: see docs/troubleshooting.md.",
    ),
    problems.length > 0 && make("ul", {}, problems),
  );
}
