// A table of services, each with its most urgent instance, or the most urgent one that a search has found.
import { queryString } from "../core/api.js";
import { number } from "../core/format.js";
import { pageUrl } from "../core/paths.js";
import { badge, chips, dim, link, make, text } from "./dom.js";
import { countBadges, countBar, isDrainedEmpty, mainReason, serviceLink, shownCounts, shownState } from "./health.js";
import { table } from "./table.js";

const TAGS_SHOWN = 5;

/** @typedef {import("../core/types.js").Service} Service */
/** @typedef {{search?: string, state?: string}} Filter */

/**
 * The part of FILTER that selects among the instances of SERVICE: a word in its name matches them all.
 * @param {Service} service
 * @param {Filter} filter
 */
function queryWithin({ name }, { search = "", state }) {
  const words = (search.match(/[^ =]*="[^"]*"|[^ ]+/g) ?? []).filter(
    (word) => !name.toLowerCase().includes(word.toLowerCase()),
  );
  return queryString({ search: words.join(" "), state });
}

/**
 * @param {Service} service
 * @param {string} query
 */
function example({ name, worst, match, matching = 0 }, query) {
  const record = query ? match : worst;
  if (!record) return null;
  return [
    serviceLink(name, record.id),
    query && matching > 1 && [" and ", link(pageUrl("services", name) + query, `${number(matching - 1)} more`)],
    shownState(record) !== "passing" && [" – ", mainReason(record)],
  ];
}

/** @param {Service} service */
function emptyBadge(service) {
  if (isDrainedEmpty(service)) return [badge("warn", "all drained"), " "];
  const { empty, counts } = service;
  return (empty || service.protected) && counts.passing === 0 && [badge("bad", "none passing"), " "];
}

/**
 * @param {Service[]} rows
 * @param {string} empty
 * @param {Filter} filter
 */
export const serviceTable = (rows, empty, filter = {}) =>
  table({ label: "Services", rows, key: (service) => service.name, empty }, [
    [
      "Service",
      (service) => link(pageUrl("services", service.name) + queryWithin(service, filter), text(service.name)),
    ],
    [
      "Instances",
      (service) =>
        make(
          "div",
          { class: "counts" },
          emptyBadge(service),
          countBadges(shownCounts(service)),
          service.protected && badge("warn", "silent instances kept"),
          countBar(shownCounts(service)),
        ),
    ],
    [filter.search || filter.state ? "Found" : "Reason", (row) => example(row, queryWithin(row, filter)), "wide"],
    ["Tags", ({ tags }) => [chips(tags.slice(0, TAGS_SHOWN)), tags.length > TAGS_SHOWN && dim("…")]],
  ]);
