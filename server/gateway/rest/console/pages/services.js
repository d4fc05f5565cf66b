// All services, the most urgent first.
import { read } from "../core/connection.js";
import { heading, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { shownCounts, stateQuery, stateToggles } from "../ui/health.js";
import { live } from "../ui/live.js";
import { serviceTable } from "../ui/service_table.js";

/** @param {Filters} filters */
async function load(filters) {
  const filter = { search: filters.get("search"), state: filters.get("state") };
  /** @type {import("../core/types.js").ServiceList} */
  const list = await read("/v1/inventory", {
    search: filter.search,
    ...stateQuery(filter.state),
    offset: filters.offset,
    limit: filters.pageSize,
  });
  return [
    toolbar(stateToggles(filters, shownCounts(list.found))),
    serviceTable(list.services, list.total === 0 ? "No services are registered." : "No service matches.", filter),
    filters.pager(list.matching),
  ];
}

/** @param {import("../core/paths.js").Route} route */
export function servicesPage(route) {
  const filters = new Filters(route);
  return [
    heading("Services"),
    toolbar(filters.searchBox("Search names, addresses, tags and metadata")),
    live(() => load(filters)),
  ];
}
