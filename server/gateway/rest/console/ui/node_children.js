// The children of a node, one page at a time.
import { ignoring } from "../core/api.js";
import { read } from "../core/connection.js";
import { number, size, time } from "../core/format.js";
import { apiUrl, joinPath, pageUrl, splitPath } from "../core/paths.js";
import { dim, link, remark, text, toolbar } from "./dom.js";
import { pageButton } from "./filters.js";
import { ownerLink } from "./owner.js";
import { table } from "./table.js";

/** @typedef {{name: string, stat: import("../core/types.js").Stat}} Child */

/**
 * Make white space at either end of NAME visible.
 * @param {string} name
 */
const quoted = (name) => (name === name.trim() ? name : `“${name}”`);

/**
 * @param {string} path
 * @param {Child[]} rows
 * @param {string} empty
 */
const childTable = (path, rows, empty) =>
  table({ label: "Children", rows, key: (child) => child.name, empty }, [
    ["Name", ({ name }) => link(pageUrl("nodes", joinPath(path, name)), text(quoted(name))), "wide"],
    ["Children", ({ stat }) => stat.children > 0 && number(stat.children), "number"],
    ["Size", ({ stat }) => stat.has_data && size(stat.data_size), "number"],
    ["Version", ({ stat }) => stat.version, "number"],
    ["Kind", ({ stat }) => stat.kind, "fixed"],
    ["Owner", ({ stat }) => ownerLink(stat.owner), "number"],
    ["Modified", ({ stat }) => time(stat.modified_ms), "fixed"],
  ]);

/**
 * The parameter `after` excludes the name itself.
 * @param {string} path
 * @param {string} name
 * @returns {Promise<Child[]>}
 */
async function exactChild(path, name) {
  if (/^\.{0,2}$/.test(name)) return [];
  const found = await read(apiUrl("/v1/tree", joinPath(path, name)), { stat: true }).catch(
    ignoring("NOT_FOUND", "DENIED", "BAD_PATH"),
  );
  return found ? [{ name, stat: found.stat }] : [];
}

/**
 * Return a function that loads the current page of the children whose names start with the filter "prefix".
 * @param {string} path
 * @param {import("./filters.js").Filters} filters
 */
export function childrenLoader(path, filters) {
  const turnTo = (/** @type {string[]} */ cursors) => filters.set("after", cursors.join("/"));
  return async () => {
    const prefix = filters.get("prefix");
    if (prefix.includes("/")) return remark("A name cannot contain “/”. Use “Go to path” for a deeper node.");
    const earlier = splitPath(filters.get("after")); // the last name of each earlier page
    const first = earlier.length === 0 ? await exactChild(path, prefix) : [];
    const page = /** @type {{children: Child[], more: boolean}} */ (
      await read(apiUrl("/v1/tree", path), {
        list: true,
        stat: true,
        limit: filters.pageSize,
        after: earlier.at(-1) ?? prefix,
      })
    );
    const rows = first.concat(page.children.filter(({ name }) => name.startsWith(prefix)));
    const last = page.children.at(-1)?.name;
    const empty = prefix ? "No child's name starts with this text." : "No children.";
    const hasMore = page.more && last !== undefined && last.startsWith(prefix);
    return [
      childTable(path, rows, earlier.length > 0 ? "No more children." : empty),
      (hasMore || earlier.length > 0) &&
        toolbar(
          pageButton("Previous", earlier.length > 0, () => turnTo(earlier.slice(0, -1))),
          pageButton("Next", hasMore, () => turnTo([...earlier, last ?? ""])),
          dim(`Page ${number(earlier.length + 1)}`),
        ),
    ];
  };
}
