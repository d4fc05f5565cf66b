// The landing page: health, load and what needs attention.  A user who cannot read the root first sees their own paths.
import { ignoring, requestText } from "../core/api.js";
import { connection, read } from "../core/connection.js";
import { latency, number, plural, rounded } from "../core/format.js";
import { isAnonymous, may, mayReadServices, rootsWith } from "../core/rights.js";
import { parseReading, sampleBetween } from "../core/traffic.js";
import { chart } from "../ui/chart.js";
import { heading, link, make, notice, remark, section, text } from "../ui/dom.js";
import { ensembleSummary, loadStatus } from "../ui/ensemble.js";
import { grantTable } from "../ui/grants.js";
import { countOf, serviceLink } from "../ui/health.js";
import { live } from "../ui/live.js";
import { isNearlyFull, loadQuotas, QUOTA_COLUMNS } from "../ui/quota.js";
import { serviceTable } from "../ui/service_table.js";
import { table } from "../ui/table.js";

const ROWS_SHOWN = 5;
const EMPTY_LISTED = 50; // the API's limit
const NOTABLE_STATES = "critical,malformed,suspect,warning,starting"; // a drain is no failure
const WINDOW_MS = 120000; // of the charts

/** @type {import("../core/traffic.js").Reading | undefined} */
let lastReading;
/** @type {import("../core/traffic.js").Sample[]} */
let samples = [];

/**
 * @param {string} href
 * @param {string} title
 * @param {number | undefined} value
 * @param {string} detail
 */
const tile = (href, title, value, detail) =>
  make(
    "a",
    { class: "card tile", href },
    make("span", {}, title),
    make("strong", {}, value === undefined ? "–" : number(value)),
    make("span", { class: "dim" }, detail),
  );

/** Without a leader, the members' numbers are not known to be current. */
async function loadEnsemble() {
  const status = await loadStatus();
  const up = status.members.filter((member) => member.reachable);
  const leader = status.has_quorum ? up.find((member) => member.name === status.leader) : undefined;
  return [
    ensembleSummary(status),
    make(
      "div",
      { class: "tiles" },
      tile(
        "#/members",
        "Connections",
        up.reduce((sum, member) => sum + member.clients, 0),
        `on ${plural(up.length, "member")}`,
      ),
      tile("#/nodes/", "Nodes", leader?.nodes, "in the tree"),
      tile("#/sessions", "Sessions", leader?.sessions, "including internal ones"),
      tile(
        "#/locks",
        "Native lock holders",
        leader?.lock_holders,
        leader ? `${number(leader.lock_waiters)} waiting; excludes Consul` : "and waiters",
      ),
    ),
  ];
}

async function loadTraffic() {
  const reading = parseReading(await requestText("/metrics"), performance.now());
  if (reading.ms - (lastReading?.ms ?? -Infinity) > 500) {
    // a shorter time gives a noisy rate
    samples = [...samples, sampleBetween(lastReading, reading)].filter(({ ms }) => reading.ms - ms <= WINDOW_MS);
    lastReading = reading;
  }
  return make(
    "div",
    { class: "charts" },
    chart(
      {
        title: "Requests per second",
        format: rounded,
        minimum: 1,
        series: [
          ["member", "Member"],
          ["http", "HTTP"],
          ["dns", "DNS"],
        ],
      },
      samples,
    ),
    chart(
      {
        title: "Latency",
        format: latency,
        minimum: 0.001,
        series: [
          ["p50", "Median"],
          ["p99", "99th percentile"],
        ],
      },
      samples,
    ),
  );
}

/** @param {import("../core/types.js").ServiceList} list */
function verdict({ failing, counts, total, empty_services: empty }) {
  if (failing > 0) return `, of which ${number(failing)} ${failing === 1 ? "needs" : "need"} attention.`;
  if (counts.starting > 0) return `, of which ${plural(counts.starting, "is", "are")} still starting.`;
  return total > 0 && empty.length === 0 ? ". None is failing." : ".";
}

/** @param {string} state  of the services to list; "": any */
async function loadServices(state) {
  /** @type {?import("../core/types.js").ServiceList} */
  const list = await read("/v1/inventory", { state, limit: ROWS_SHOWN }).catch(ignoring("DENIED"));
  if (!list) return null;
  return section(
    "Services",
    remark(
      link("#/services", plural(list.total, "service")),
      ` with ${plural(countOf(list.counts), "instance")}`,
      verdict(list),
    ),
    list.empty_services.length > 0 &&
      notice(
        "warn",
        "Lookups return no instance of: ",
        list.empty_services.map((name, i) => [i > 0 && ", ", serviceLink(name)]),
        list.empty_services.length === EMPTY_LISTED ? ", and perhaps others." : ".",
      ),
    serviceTable(list.services, ""),
    list.matching > ROWS_SHOWN && remark(link("#/services", `${number(list.matching - ROWS_SHOWN)} more`)),
  );
}

async function loadFullQuotas() {
  const rows = (await loadQuotas()).filter(isNearlyFull);
  return (
    rows.length > 0 &&
    section(
      "Quotas that need attention",
      table({ label: "Quotas", rows: rows.slice(0, ROWS_SHOWN), key: (quota) => quota.path }, QUOTA_COLUMNS),
      rows.length > ROWS_SHOWN && remark(link("#/quotas", `${number(rows.length - ROWS_SHOWN)} more`)),
    )
  );
}

const narrowOverview = () => [
  heading("Overview"),
  !isAnonymous() && live(async () => ensembleSummary(await loadStatus()), { needsQuorum: false }),
  live(async () => [
    section(
      "Your access",
      isAnonymous() && remark("You are not logged in. ", link("#/login", "Log in"), " to see more."),
      grantTable(),
    ),
    mayReadServices() && (await loadServices("")),
    await loadFullQuotas(),
    rootsWith("read").more && remark("You have too many paths to check the quotas of all."),
  ]),
];

export const overviewPage = () =>
  isAnonymous() || !may("read", "/")
    ? narrowOverview()
    : [
        heading("Overview"),
        live(loadEnsemble, { needsQuorum: false }),
        live(async () => [mayReadServices() && (await loadServices(NOTABLE_STATES)), await loadFullQuotas()]),
        make(
          "section",
          {},
          make("h2", {}, "Load on member ", text(connection.identity?.member ?? "")),
          live(loadTraffic, { needsQuorum: false }),
        ),
      ];
