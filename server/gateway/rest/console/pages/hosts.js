// All hosts, the most urgent first, and one host with its instances.
import { read } from "../core/connection.js";
import { endpoint, time } from "../core/format.js";
import { chips, dim, facts, heading, link, make, notice, section, text, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import {
  checkOutput,
  countBadges,
  hasNoResult,
  hostLink,
  serviceLink,
  shownCounts,
  STATE_COLUMNS,
  stateBadge,
} from "../ui/health.js";
import { drainButton, hostBadges, hostReason, hostTone } from "../ui/host.js";
import { live } from "../ui/live.js";
import { table } from "../ui/table.js";

const SERVICES_SHOWN = 5;

/** @param {Filters} filters */
const pageOf = (filters) => ({ search: filters.get("search"), offset: filters.offset, limit: filters.pageSize });

/** @param {Filters} filters */
async function loadHosts(filters) {
  /** @type {import("../core/types.js").HostList} */
  const { hosts, total, matching } = await read("/v1/hosts", pageOf(filters));
  const empty = total === 0 ? "No host has an agent or an instance." : "No host matches.";
  return [
    table({ label: "Hosts", rows: hosts, key: ({ host }) => host, empty }, [
      ["Host", (host) => [hostLink(host.host), host.member && dim(" member"), host.agent && dim(" agent")], "name"],
      ["Address", ({ host, address }) => address !== host && text(address), "name"],
      ["State", hostBadges, "fixed"],
      ["Instances", (host) => countBadges(shownCounts(host)), "badges"],
      ["Reason", hostReason, "name"],
      [
        "Services",
        ({ services }) => [chips(services.slice(0, SERVICES_SHOWN)), services.length > SERVICES_SHOWN && dim("…")],
        "name",
      ],
      ["Action", drainButton, "fixed"],
    ]),
    filters.pager(matching),
  ];
}

/** @param {import("../core/paths.js").Route} route */
export function hostsPage(route) {
  const filters = new Filters(route);
  return [
    heading("Hosts"),
    toolbar(filters.searchBox("Search names, addresses, states and services")),
    live(() => loadHosts(filters)),
  ];
}

/** @param {import("../core/types.js").Check[]} rows */
const checkTable = (rows) =>
  table({ label: "Node checks", rows, key: ({ id }) => id }, [
    ["Check", (check) => text(check.name || check.id)],
    ["Status", (check) => stateBadge(hasNoResult(check) ? "starting" : check.status), "fixed"],
    ["Since", (check) => time(check.since_ms), "fixed"],
    ["Output", (check) => make("bdi", { class: "output" }, checkOutput(check)), "wide"],
  ]);

/**
 * @param {string} name
 * @param {Filters} filters
 */
async function loadHost(name, filters) {
  /** @type {import("../core/types.js").HostRecords} */
  const { host, node, records, matching } = await read("/v1/hosts/" + encodeURIComponent(name), pageOf(filters));
  if (!host) return notice("neutral", "No instance is on this host, and it is not drained.");
  const reason = hostReason(host);
  const metadata = Object.entries(node?.metadata ?? {}).map((pair) => pair.join("="));
  return [
    make(
      "div",
      { class: "notice summary " + hostTone(host) },
      make("strong", {}, `This host is ${host.state}`),
      reason && make("p", {}, reason),
      host.state === "draining" && make("p", {}, "Lookups omit its instances, also new ones, until it is undrained."),
    ),
    facts([
      ["Address", text(host.address)],
      ["Instances", countBadges(shownCounts(host))],
      ["Metadata", metadata.length > 0 && chips(metadata)],
    ]),
    toolbar(drainButton(host)),
    node && node.checks.length > 0 && section("Node checks", checkTable(node.checks)),
    section(
      "Instances",
      table({ label: "Instances", rows: records, key: ({ service, id }) => `${service}/${id}`, empty: "None." }, [
        ["Service", ({ service }) => serviceLink(service)],
        ["Instance", ({ service, id }) => serviceLink(service, id)],
        ...STATE_COLUMNS,
        ["Address", ({ instance }) => instance && text(endpoint(instance))],
      ]),
      filters.pager(matching),
    ),
  ];
}

/** @param {import("../core/paths.js").Route} route */
export function hostPage(route) {
  const filters = new Filters(route);
  const name = route.parts.join("/");
  return [heading(link("#/hosts", "Hosts"), " / ", text(name)), live(() => loadHost(name, filters))];
}
