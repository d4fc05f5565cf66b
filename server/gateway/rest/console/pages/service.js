// The instances of one service, the most urgent first.
import { read } from "../core/connection.js";
import { endpoint } from "../core/format.js";
import { apiUrl } from "../core/paths.js";
import { chips, dim, heading, link, text, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import {
  countOf,
  protectionNotice,
  serviceLink,
  shownCounts,
  STATE_COLUMNS,
  stateQuery,
  stateToggles,
} from "../ui/health.js";
import { live } from "../ui/live.js";
import { table } from "../ui/table.js";

const CHOICES_SHOWN = 12; // the search finds the other tags and zones

/**
 * @param {Filters} filters
 * @param {string} name
 * @param {string} title
 * @param {string[]} values
 */
function choices(filters, name, title, values) {
  const shown = [...new Set([...values.slice(0, CHOICES_SHOWN), filters.get(name)])].filter(Boolean);
  const toggles = shown.map((value) => filters.toggle(name, value, text(value)));
  return shown.length > 0 && [dim(title), toggles, values.length > shown.length && dim("…")];
}

/**
 * @param {string} name
 * @param {Filters} filters
 */
async function load(name, filters) {
  const query = Object.fromEntries(["search", "tag", "zone"].map((filter) => [filter, filters.get(filter)]));
  /** @type {import("../core/types.js").RecordList} */
  const { service, records, matching, found } = await read(apiUrl("/v1/inventory", name), {
    ...query,
    ...stateQuery(filters.get("state")),
    offset: filters.offset,
    limit: filters.pageSize,
  });
  const empty = countOf(service.counts) === 0 ? "This service has no instances." : "No instance matches.";
  return [
    toolbar(stateToggles(filters, shownCounts(found))),
    toolbar(choices(filters, "zone", "Zone", service.zones), choices(filters, "tag", "Tag", service.tags)),
    protectionNotice(service),
    table({ label: "Instances", rows: records, key: (record) => record.id, empty }, [
      ["Instance", (record) => serviceLink(name, record.id)],
      ...STATE_COLUMNS,
      ["Address", ({ instance }) => instance && text(endpoint(instance))],
      ["Zone", ({ instance }) => instance && text(instance.zone)],
      ["Version", ({ instance }) => instance && text(instance.version)],
      ["Tags", ({ instance }) => instance && [chips(instance.tags.slice(0, 5)), instance.tags.length > 5 && dim("…")]],
    ]),
    filters.pager(matching),
  ];
}

/** @param {import("../core/paths.js").Route} route */
export function servicePage(route) {
  const filters = new Filters(route);
  const [name] = route.parts;
  return [
    heading(link("#/services", "Services"), " / ", text(name)),
    toolbar(filters.searchBox("Search IDs, addresses, tags and metadata")),
    live(() => load(name, filters)),
  ];
}
