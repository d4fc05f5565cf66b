// Derives what has happened to an instance from the past versions of its record.

/** @typedef {import("./types.js").Change} Change */
/**
 * `check` is the ID of the check whose status has changed, or "" for the instance itself.  Only checks record a time.
 * @typedef {{revision: import("./types.js").Id, check: string, name?: string, status: string, output: string, ms:
 *   number}} InstanceEvent
 */

/** @type {Record<string, string>} */
const REMOVAL_CAUSES = {
  closed: "its owner has deregistered it or closed its session",
  expired: "its owner has expired",
  revoked: "its owner has been revoked",
};

/** @param {unknown} value */
const stringOf = (value) => (typeof value === "string" ? value : "");

/**
 * Any client with the permission can write any data, so nothing about it is assumed.
 * @param {Change} change
 */
function parseRecord(change) {
  try {
    const record = JSON.parse(change.data ?? "");
    return record && typeof record === "object" && !Array.isArray(record) ? record : null;
  } catch {
    return null;
  }
}

/**
 * The status of the instance and of each of its checks after CHANGE.
 * @param {Change} change
 * @returns {InstanceEvent[]}
 */
function statusesAfter(change) {
  const own = (/** @type {string} */ status, output = "") => ({
    revision: change.revision,
    check: "",
    status,
    output,
    ms: 0,
  });
  const record = parseRecord(change);
  if (change.kind === "deleted") return [own("removed", REMOVAL_CAUSES[change.cause] ?? "")];
  if (change.cause === "expired") return [own("suspect", "its session or lease has expired")];
  if (!record) return [own("malformed")];
  const checks = /** @type {any[]} */ ([record.checks, record.failed_checks].find(Array.isArray) ?? []).filter(
    (check) => stringOf(check?.id),
  );
  const drain = checks.find((check) => check.id === "_host" && stringOf(check.output).endsWith(" is drained"));
  return [
    drain && record.state !== "draining"
      ? own("draining", drain.output)
      : own(stringOf(record.state) || "registered", stringOf(record.maintenance)),
    ...checks
      .filter((check) => check !== drain)
      .filter((check) => check.source !== "initial" || check.status !== "critical")
      .map((check) => ({
        revision: change.revision,
        check: check.id,
        name: stringOf(check.name),
        status: stringOf(check.status),
        output: stringOf(check.output),
        ms: Number(check.since_ms) || 0,
      })),
  ];
}

/**
 * @param {Change[]} changes  newest first
 * @returns {InstanceEvent[]}  newest first
 */
export function instanceEvents(changes) {
  const last = new Map();
  const events = [];
  for (const change of [...changes].reverse()) {
    if (change.kind === "created") last.clear();
    for (const event of statusesAfter(change).reverse()) {
      // An instance's own checks are absent while they pass, so only the time shows that one failed again.
      const status = `${event.status} ${event.ms} ${event.output}`;
      if (last.get(event.check) !== status) events.push(event);
      last.set(event.check, status);
    }
  }
  return events.reverse();
}
