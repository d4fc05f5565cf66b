// The status of every member.
import { duration, latency, number, size } from "../core/format.js";
import { badge, code, heading, remark, text } from "../ui/dom.js";
import { ensembleSummary, loadStatus, memberProblems } from "../ui/ensemble.js";
import { live } from "../ui/live.js";
import { table } from "../ui/table.js";

/** @typedef {import("../core/types.js").Member} Member */

/** @param {(member: Member) => import("../ui/dom.js").Content} cell */
const ifUp = (cell) => (/** @type {Member} */ member) => member.reachable && cell(member);

/** @param {Member} member */
const role = (member) =>
  !member.reachable
    ? badge("bad", "unreachable")
    : badge(memberProblems(member).length > 0 ? "warn" : member.role === "leader" ? "good" : "neutral", member.role);

async function load() {
  const status = await loadStatus();
  return [
    ensembleSummary(status),
    table({ label: "Member status", rows: status.members, key: (member) => `${member.name} ${member.endpoint}` }, [
      ["Name", (member) => text(member.name), "fixed"],
      ["Role", role, "fixed"],
      ["Site", ifUp((member) => text(member.site)), "fixed"],
      ["Applied", ifUp((member) => member.applied), "number"],
      ["Lag", ifUp((member) => member.lag), "number"],
      ["State hash", ifUp((member) => code(member.state_hash.slice(0, 8))), "fixed"],
      ["Database", ifUp((member) => size(member.database_bytes)), "number"],
      ["Journal", ifUp((member) => size(member.journal_bytes)), "number"],
      ["Sync p99", ifUp((member) => (member.sync_p99_us > 0 ? latency(member.sync_p99_us / 1e6) : "–")), "number"],
      ["Clients", ifUp((member) => number(member.clients)), "number"],
      ["Uptime", ifUp((member) => duration(member.uptime_ms)), "number"],
      ["Version", ifUp((member) => member.software.replace(/^synod /, "")), "fixed"],
    ]),
    status.invited.length > 0 && remark("Invited, but not joined yet: ", text(status.invited.join(", "))),
  ];
}

export const membersPage = () => [heading("Members"), live(load, { needsQuorum: false })];
