// Quotas with their usage.  Administrators also set and remove them.
import { request } from "../core/api.js";
import { read } from "../core/connection.js";
import { parseSize } from "../core/format.js";
import { apiUrl, joinPath } from "../core/paths.js";
import { isAdministrator, rootsWith } from "../core/rights.js";
import { actionForm, dangerButton, field, input, pathInput } from "../ui/actions.js";
import { heading, remark, section, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { live } from "../ui/live.js";
import { loadQuotas, QUOTA_COLUMNS } from "../ui/quota.js";
import { table } from "../ui/table.js";

/** @param {import("../core/types.js").Quota} quota */
const removeButton = ({ path }) =>
  isAdministrator() &&
  dangerButton("Remove", `Remove the quota of ${path}?`, () =>
    request(apiUrl("/v1/quotas", path), { method: "DELETE" }).then(() => "The quota is removed."),
  );

/** @param {Filters} filters */
async function load(filters) {
  const quotas = await loadQuotas();
  const { rows, pager } = filters.select(quotas, (quota) => [quota.path]);
  const { roots, more } = rootsWith("read");
  return [
    table(
      {
        label: "Quotas",
        rows,
        key: (quota) => quota.path,
        empty: quotas.length > 0 ? "No quota matches." : isAdministrator() && "There are no quotas.",
      },
      [...QUOTA_COLUMNS, ["Action", removeButton, "fixed"]],
    ),
    pager,
    !isAdministrator() &&
      remark(
        more
          ? `Only the quotas in your first ${roots.length} paths are listed.`
          : "Only the quotas at paths that you may read are listed.",
        " A quota above those paths also limits your writes.",
      ),
  ];
}

/**
 * As in `synod quota set`, an empty field keeps the limit.
 * @param {HTMLInputElement} box
 * @param {number | undefined} old
 * @param {(text: string) => number} parse
 */
const limitOf = ({ value }, old, parse) => (value === "" ? old : value === "none" ? undefined : parse(value));

function setSection() {
  const path = pathInput();
  const bytes = input({ placeholder: "64M" });
  const nodes = input({ pattern: "\\d+|none", title: "A number, or none" });
  const soft = input({ type: "number", min: 10, max: 100 });
  const set = async () => {
    /** @type {{quotas: import("../core/types.js").Quota[]}} */
    const { quotas } = await read(apiUrl("/v1/quotas", path.value));
    const old = quotas.find((quota) => quota.path === joinPath(path.value));
    const limits = {
      nodes_max: limitOf(nodes, old?.nodes_max, Number),
      bytes_max: limitOf(bytes, old?.bytes_max, parseSize),
      soft_percent: limitOf(soft, old?.soft_percent, Number),
    };
    if ((limits.nodes_max ?? limits.bytes_max) === undefined)
      throw new Error("Give a node limit, a data limit or both.");
    if (Number.isNaN(limits.bytes_max)) throw new Error("The data limit must be a size, such as 500000, 64M or 2G.");
    await request(apiUrl("/v1/quotas", path.value), { method: "PUT", body: JSON.stringify(limits) });
    return "The quota is set.";
  };
  return section(
    "Set a quota",
    actionForm(
      "Set quota",
      set,
      field("Path", path),
      field("Node limit", nodes),
      field("Data limit", bytes),
      field("Warn at (%)", soft),
    ),
    remark("An empty field keeps the present setting, and “none” removes a limit. A new quota warns at 80%."),
  );
}

/** @param {import("../core/paths.js").Route} route */
export function quotasPage(route) {
  const filters = new Filters(route);
  return [
    heading("Quotas"),
    toolbar(filters.searchBox("Search paths")),
    live(() => load(filters)),
    isAdministrator() && setSection(),
  ];
}
