// A table of services, each with the reason for its most urgent instance.
import { badge, chips, dim, make } from "./dom.js";
import { countBadges, countBar, isDrainedEmpty, mainReason, mayBeDown, serviceLink, shownCounts } from "./health.js";
import { table } from "./table.js";

const TAGS_SHOWN = 5;

/**
 * @param {import("../core/types.js").Service[]} rows
 * @param {string} empty
 */
export const serviceTable = (rows, empty) =>
  table({ label: "Services", rows, key: (service) => service.name, empty }, [
    ["Service", (service) => serviceLink(service.name)],
    [
      "Instances",
      (service) =>
        make(
          "div",
          { class: "counts" },
          mayBeDown(service) && [badge("bad", "none passing"), " "],
          isDrainedEmpty(service) && [badge("warn", "all drained"), " "],
          countBadges(shownCounts(service)),
          service.protected && badge("warn", "silent instances kept"),
          countBar(shownCounts(service)),
        ),
    ],
    ["Reason", ({ name, worst }) => worst && [serviceLink(name, worst.id), " – ", mainReason(worst)], "wide"],
    ["Tags", ({ tags }) => [chips(tags.slice(0, TAGS_SHOWN)), tags.length > TAGS_SHOWN && dim("…")]],
  ]);
