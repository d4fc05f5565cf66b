// One instance: why it is in its state, its checks with their last failures, its metadata and its past.
import { ignoring, request } from "../core/api.js";
import { read } from "../core/connection.js";
import { duration, endpoint, time } from "../core/format.js";
import { historyReader, statIfExists, timeOfRevision } from "../core/history.js";
import { instanceEvents } from "../core/instance_events.js";
import { isJson } from "../core/json.js";
import { loadData } from "../core/node_value.js";
import { apiUrl, joinPath } from "../core/paths.js";
import { may } from "../core/rights.js";
import { dangerButton, drainToggle, succeeded } from "../ui/actions.js";
import {
  badge,
  chips,
  dim,
  facts,
  heading,
  link,
  make,
  nodeLink,
  notice,
  remark,
  section,
  text,
  toolbar,
} from "../ui/dom.js";
import {
  checkOutput,
  hasNoResult,
  hostLink,
  isReturned,
  ownChecks,
  protectionNotice,
  REASON_IS_CUT,
  reasons,
  serviceLink,
  shownState,
  stateBadge,
  stateName,
  toneOf,
} from "../ui/health.js";
import { live } from "../ui/live.js";
import { nodeOwnerFacts, ownerLink } from "../ui/owner.js";
import { table } from "../ui/table.js";

const CHANGES_READ = 200;
const EVENTS_SHOWN = 30;

/** @typedef {import("../core/types.js").Check} Check */
/** @typedef {import("../core/types.js").ServiceRecord} ServiceRecord */
/** @typedef {import("../core/types.js").Stat} Stat */
/** @typedef {import("../core/instance_events.js").InstanceEvent} InstanceEvent */

/**
 * Return the drained host that keeps RECORD out of service.  The leader copies the drain into the record with a delay.
 * @param {ServiceRecord} record
 */
async function drainedHostOf({ host, host_drain }) {
  if (host_drain || !host) return host_drain?.host;
  const result = await read("/v1/hosts/" + encodeURIComponent(host), { limit: 1 });
  return result.host?.state === "draining" && host;
}

/**
 * Return what an operator would not expect after starting or ending the drain of an instance.
 * @param {ServiceRecord} record
 * @param {boolean} isDrain
 * @param {string} reason
 */
async function drainWarnings({ service: name, id }, isDrain, reason) {
  /** @type {import("../core/types.js").RecordList} */
  const { service, records } = await read(apiUrl("/v1/inventory", name), { id });
  const stored = records[0]?.instance?.maintenance ?? reason;
  if (isDrain)
    return [
      service.empty && `Lookups now return no instance of: ${name}.`,
      stored.length < reason.length && REASON_IS_CUT,
    ];
  if (!records[0]) return ["Its session had expired, so its record is now deleted."];
  const host = await drainedHostOf(records[0]);
  return [host && `Host ${host} is drained, so lookups still omit the instance.`];
}

/**
 * Only an operator's drain stores "undrained_state" in a session's record.  Curator's drains can always be ended.
 * @param {string} path
 * @param {ServiceRecord} record
 * @param {Stat | undefined} stat
 */
async function drainsItself(path, { instance }, stat) {
  if (instance?.state !== "draining" || stat?.kind !== "ephemeral") return false;
  const data = await loadData(joinPath("/services", path)).catch(ignoring("NOT_FOUND"));
  const stored = data?.text && isJson(data.text) && JSON.parse(data.text);
  return stored?.state === "draining" && !stored.undrained_state && !stored.serviceType;
}

/**
 * @param {string} path  /SERVICE/ID
 * @param {ServiceRecord} record
 * @param {boolean} isStopping
 */
function actions(path, record, isStopping) {
  const { id, instance, consul_id } = record;
  const node = joinPath("/services", path);
  const isDraining = instance?.state === "draining";
  /** @type {Parameters<typeof drainToggle>[2]} */
  const changeDrain = async (options, reason) => {
    await request(apiUrl("/v1/drains", path), options);
    const warnings = await drainWarnings(record, !isDraining, reason).catch(() => ["Its effect could not be checked."]);
    return succeeded(isDraining ? "Undrained." : "Drained.", ...warnings);
  };
  const deregister = () => request(apiUrl("/v1/services", path), { method: "DELETE" }).then(() => "Deregistered.");
  const warning = " If a running agent registered it, it will return: drain it, or deregister it at that agent.";
  const question =
    record.state === "suspect" ? `The session of ${id} has expired. End the drain, and delete its record?` : undefined;
  return toolbar(
    instance && !isStopping && may("write", node) && drainToggle(id, isDraining, changeDrain, question),
    may("delete", node) && dangerButton("Deregister", `Deregister ${id}?${consul_id ? warning : ""}`, deregister),
  );
}

/**
 * @param {Check} check
 * @param {InstanceEvent[]} events
 */
function lastFailure(check, events) {
  if (check.status !== "passing" && !hasNoResult(check)) return dim("failing now");
  const failure = events.find((event) => event.check === check.id && event.status !== "passing");
  return failure
    ? [text(failure.output || failure.status), make("br"), dim(time(failure.ms))]
    : dim("none in the recent history");
}

/**
 * @param {Check[]} rows
 * @param {InstanceEvent[]} events
 */
const checkTable = (rows, events) =>
  table(
    {
      label: "Health checks",
      rows,
      key: (check) => check.id,
      empty: "The ensemble runs no checks for this instance. Its own checks are listed while they fail.",
    },
    [
      ["Check", (check) => [text(check.name || check.id), check.notes && [make("br"), dim(text(check.notes))]]],
      ["Kind", (check) => (check.ttl_ms ? `${check.kind} ${duration(check.ttl_ms)}` : check.kind), "fixed"],
      ["Status", (check) => stateBadge(hasNoResult(check) ? "starting" : check.status), "fixed"],
      ["Since", (check) => time(check.since_ms)],
      ["Output", (check) => make("bdi", { class: "output" }, checkOutput(check))],
      ["Last failure", (check) => lastFailure(check, events)],
      ["Deregisters after", (check) => check.deregister_after_ms > 0 && duration(check.deregister_after_ms), "fixed"],
    ],
  );

/**
 * @param {InstanceEvent[]} events
 * @param {Stat | undefined} stat
 */
const eventTable = (events, stat) =>
  table(
    {
      label: "Status changes",
      rows: events.slice(0, EVENTS_SHOWN),
      key: (event) => `${event.revision} ${event.check}`,
      empty: "None in the retained history.",
    },
    [
      ["Revision", (event) => event.revision, "number"],
      ["Time", (event) => time(event.ms || timeOfRevision(event.revision, stat)), "fixed"],
      ["Subject", (event) => (event.check ? ["Check ", text(event.name || event.check)] : "Instance")],
      [
        "Status",
        ({ status }) =>
          badge(
            status === "removed" || status === "registered"
              ? "neutral"
              : toneOf(/** @type {Check["status"]} */ (status)),
            text(stateName(status)),
          ),
        "fixed",
      ],
      ["Reason", (event) => text(event.output), "wide"],
    ],
  );

/**
 * @param {string} path
 * @param {ServiceRecord} record
 * @param {InstanceEvent[]} events
 * @param {Stat | undefined} stat
 */
async function describe(path, record, events, stat) {
  const isStopping = await drainsItself(path, record, stat);
  const { instance } = record;
  const metadata = Object.entries(instance?.metadata ?? {});
  return [
    make(
      "div",
      { class: "notice summary " + toneOf(shownState(record)) },
      make("strong", {}, `This instance is ${stateName(shownState(record))}`),
      make("p", {}, `Lookups ${isReturned(record) ? "return" : "omit"} it.`),
      isStopping
        ? make("p", {}, "Its own program is draining it, as during a shutdown.")
        : reasons(record).map((reason) => make("p", {}, reason)),
    ),
    facts([
      ["Lookup", record.lookup],
      ["Address", instance && text(endpoint(instance))],
      ["Host", record.host && hostLink(record.host)],
      ["Consul ID", record.consul_id && text(record.consul_id)],
      ["Weight", instance?.weight],
      ["Zone", instance?.zone && text(instance.zone)],
      ["Version", instance?.version && text(instance.version)],
      ["Tags", instance && instance.tags.length > 0 && chips(instance.tags)],
      ["Owner", instance && ownerLink(instance.owner)],
      ...nodeOwnerFacts(stat),
      ["Record", nodeLink(joinPath("/services", path))],
    ]),
    actions(path, record, isStopping),
    instance && section("Health checks", checkTable(ownChecks(record), events)),
    metadata.length > 0 &&
      section(
        "Metadata",
        table({ label: "Metadata", rows: metadata, key: ([name]) => name }, [
          ["Name", ([name]) => text(name)],
          ["Value", ([, value]) => text(value), "wide"],
        ]),
      ),
  ];
}

/** @param {import("../core/paths.js").Route} route */
export function instancePage({ parts: [name, ...rest], path }) {
  const id = rest.join("/");
  const readHistory = historyReader(joinPath("/services", path));
  const load = async () => {
    /** @type {import("../core/types.js").RecordList} */
    const { service, records } = await read(apiUrl("/v1/inventory", name), { id });
    const [record] = records;
    const { changes, total, withheld } = await readHistory(0, CHANGES_READ);
    const events = instanceEvents(changes);
    const stat = await statIfExists(joinPath("/services", path));
    return [
      protectionNotice(service),
      record ? await describe(path, record, events, stat) : notice("neutral", "This instance is not registered."),
      section(
        "Status changes",
        eventTable(events, stat),
        (events.length > EVENTS_SHOWN || total > CHANGES_READ) && remark("Only the newest changes are shown."),
        withheld && remark(text(withheld)),
      ),
    ];
  };
  return [heading(link("#/services", "Services"), " / ", serviceLink(name), " / ", text(id)), live(load)];
}
