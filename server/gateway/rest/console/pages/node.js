// One node of the tree: its metadata, its data and its children.
import { ApiError, hasCode, request, requestJson } from "../core/api.js";
import { read } from "../core/connection.js";
import { capitalized, duration, number, plural, size, someOf, time } from "../core/format.js";
import { apiUrl, isWithin, joinPath, pageUrl, parentOf } from "../core/paths.js";
import { may } from "../core/rights.js";
import { actionForm, dangerButton, field, input, pathInput } from "../ui/actions.js";
import { facts, make, notice, remark, section, text, toolbar } from "../ui/dom.js";
import { editorSlot } from "../ui/editor.js";
import { Filters } from "../ui/filters.js";
import { grantTable } from "../ui/grants.js";
import { live } from "../ui/live.js";
import { lockRows, lockTable } from "../ui/lock.js";
import { childrenLoader } from "../ui/node_children.js";
import { NodeData } from "../ui/node_data.js";
import { nodeHeading } from "../ui/node_heading.js";
import { nodeOwnerFacts, ownerLink } from "../ui/owner.js";

/** @typedef {import("../core/types.js").Stat} Stat */

/**
 * The nodes below /synod have commands and pages of their own.
 * @param {string} right
 * @param {string} path
 */
const mayChange = (right, path) => may(right, path) && !isWithin(path, "/synod");

/** @param {Stat} stat */
const describe = (stat) =>
  facts([
    ["Kind", stat.kind],
    ["Version", stat.version],
    ["Revision", stat.modified],
    ["Size", stat.has_data && size(stat.data_size)],
    ["Children", stat.children > 0 && number(stat.children)],
    ["Owner", ownerLink(stat.owner)],
    ...nodeOwnerFacts(stat),
    ["TTL", stat.ttl_ms !== undefined && duration(stat.ttl_ms)],
    ["ACL", stat.has_acl && "restricted"],
    ["Created", time(stat.created_ms)],
    ["Modified", time(stat.modified_ms)],
  ]);

/**
 * @param {string} path
 * @param {Stat} stat
 */
async function deleteQuestion(path, stat) {
  const below = stat.children > 0 ? ` with its ${plural(stat.children, "child", "children")} and all below` : "";
  const isContender = stat.kind === "contender";
  /** @type {?import("../core/types.js").Lock[]} */
  const locks = await requestJson("/v1/locks", { query: { below: isContender ? parentOf(path) : path } }).catch(
    () => null,
  );
  if (!locks) return `Delete ${path}${below}? Its locks could not be checked: their holders would lose them.`;
  const holders = locks.flatMap(({ lock, contenders }) =>
    contenders
      .filter(({ holds, session }) => holds && (!isContender || session === stat.owner))
      .map(({ client_name: name, session }) => `${lock} (${name || `session ${session}`})`),
  );
  return `Delete ${path}${below}?` + (holders.length > 0 ? ` These holders lose their locks: ${someOf(holders)}.` : "");
}

/**
 * @param {string} path
 * @param {Stat} stat
 */
function deleteButton(path, stat) {
  const question = () => deleteQuestion(path, stat);
  return dangerButton("Delete node", question, async () => {
    await request(apiUrl("/v1/tree", path), { method: "DELETE", query: { recurse: stat.children > 0 } });
    location.hash = pageUrl("nodes", parentOf(path));
    return "Deleted.";
  });
}

/** @param {string} path */
function createForm(path) {
  const name = input({ required: true, placeholder: "name" });
  return actionForm(
    "Create child",
    async () => {
      const child = joinPath(path, name.value);
      // This route refuses the names that rules refuse, such as one that ends with a space.
      await request(apiUrl("/v1/access", joinPath(name.value))).catch(
        (error) => error instanceof ApiError && error.status === 400 && Promise.reject(error),
      );
      await request(apiUrl("/v1/tree", child), {
        method: "PUT",
        body: "",
        query: { parents: true },
        headers: { "If-None-Match": "*" },
      }).catch((error) =>
        Promise.reject(hasCode(error, "CONFLICT", "EXISTS") ? new Error(`${child} exists already.`) : error),
      );
      location.hash = pageUrl("nodes", child);
      return "Created.";
    },
    field("New child", name),
  );
}

function jumpForm() {
  const path = pathInput();
  return actionForm(
    "Go",
    async () => {
      location.hash = pageUrl("nodes", path.value);
      return undefined;
    },
    field("Go to path", path),
  );
}

/**
 * @param {string} path
 * @param {Filters} filters
 */
async function loadLock(path, filters) {
  const { rows, pager } = filters.select(lockRows(await read(apiUrl("/v1/locks", path))), () => []);
  return section("Holders and queue", lockTable(rows, ""), pager);
}

/**
 * A user may have permissions below a node that they cannot read.
 * @param {string} path
 * @param {unknown} error
 */
function explainFailure(path, error) {
  if (hasCode(error, "NOT_FOUND")) return notice("neutral", "This node does not exist.");
  if (!hasCode(error, "DENIED") || !(error instanceof Error)) throw error;
  return [notice("neutral", text(capitalized(error.message))), section("Your paths", grantTable(path))];
}

/** @param {import("../core/paths.js").Route} route */
export function nodePage(route) {
  const { path } = route;
  const filters = new Filters(route);
  const data = new NodeData(path);
  const loadChildren = childrenLoader(path, filters);
  const isRoot = path === "/";
  const create = createForm(path);
  const search = toolbar(filters.searchBox("Name starts with", "prefix"));
  const children = make("section", { class: "children", hidden: true }, make("h2", {}, "Children"), search);
  const loadStat = async () => /** @type {Stat} */ ((await read(apiUrl("/v1/tree", path), { stat: true })).stat);
  const canHaveChildren = (/** @type {Stat} */ stat) =>
    stat.kind !== "lock" && stat.kind !== "contender" && !stat.owner;
  const loadNode = async () => {
    try {
      const stat = await loadStat();
      const content = !isRoot && [
        describe(stat),
        stat.kind === "lock" && (await loadLock(path, filters)),
        await data.load(stat, stat.kind !== "lock" && mayChange("write", path)),
        stat.kind === "lock" && stat.has_data && remark("The console does not edit a node while it is locked."),
      ];
      children.hidden = !canHaveChildren(stat);
      create.hidden = children.hidden || !mayChange("create", path);
      return [
        content,
        !isRoot && mayChange("delete", path) && make("div", { class: "corner" }, deleteButton(path, stat)),
      ];
    } catch (error) {
      const content = explainFailure(path, error);
      children.hidden = true;
      create.hidden = !hasCode(error, "NOT_FOUND") || !mayChange("create", path);
      return content;
    }
  };
  create.hidden = true;
  children.append(
    live(() => loadChildren().catch((error) => (hasCode(error, "NOT_FOUND", "DENIED") ? null : Promise.reject(error)))),
  );
  return [
    nodeHeading(route),
    live(loadNode),
    editorSlot(path),
    children,
    make("div", { class: "forms" }, create, jumpForm()),
  ];
}
