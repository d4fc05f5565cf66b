// The user's own permissions.  Administrators also see and change the rules, and check another user's permissions.
import { request, requestJson } from "../core/api.js";
import { connection, read } from "../core/connection.js";
import { capitalized } from "../core/format.js";
import { apiUrl, joinPath } from "../core/paths.js";
import { isAdministrator, may, RIGHTS, rootsWith } from "../core/rights.js";
import { actionForm, dangerButton, field, input, pathInput, succeeded } from "../ui/actions.js";
import { badge, code, heading, make, nodeLink, notice, remark, section, text, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { grantTable, rightChips } from "../ui/grants.js";
import { live } from "../ui/live.js";
import { table } from "../ui/table.js";

/** @typedef {import("../core/types.js").Rule} Rule */

/** @param {Rule} rule */
const keyOf = (rule) => `${rule.subject} ${rule.path}`;

/** @param {Rule} rule */
const removeButton = ({ path, subject }) =>
  path !== "/" &&
  may("admin", path) &&
  dangerButton("Remove", `Remove the rule for ${subject} at ${path}?`, async () => {
    await request(apiUrl("/v1/rules", path), { method: "DELETE", query: { subject } });
    return "The rule is removed.";
  });

/** @type {import("../ui/table.js").Column<Rule>[]} */
const RULE_COLUMNS = [
  ["Path", (rule) => nodeLink(rule.path)],
  ["User or role", (rule) => text(rule.subject)],
  [
    "Permissions",
    (rule) => (rule.malformed ? badge("bad", "malformed: grants nothing") : rightChips(rule.rights)),
    "wide",
  ],
  ["Action", removeButton, "fixed"],
];

/**
 * @param {{user: string, path: string}} question
 * @returns {Promise<{closed: boolean, rights: string[], rules: Rule[]}>}
 */
const loadAccess = ({ user, path }) => requestJson(apiUrl("/v1/access", path), { query: { user } });

/**
 * With the filter "subject", list the rules that apply to that user or role.
 * @param {Filters} filters
 */
async function loadRules(filters) {
  const subject = filters.get("subject");
  let { rules } = /** @type {{rules: Rule[]}} */ (await read("/v1/rules"));
  if (subject) {
    const { roles } = /** @type {{roles: {name: string, users: string[]}[]}} */ (await read("/v1/users"));
    const names = [
      subject,
      "everyone",
      ...roles.filter((role) => role.users.includes(subject)).map((role) => role.name),
    ];
    rules = rules.filter((rule) => names.includes(rule.subject));
  }
  rules.sort((a, b) => (a.path === b.path ? 0 : a.path < b.path ? -1 : 1));
  const { rows, pager } = filters.select(rules, (rule) => [rule.path, rule.subject, rule.rights]);
  return [
    subject && toolbar(filters.toggle("subject", subject, ["Rules that apply to ", text(subject)])),
    table({ label: "Rules", rows, key: keyOf, empty: "No rules found." }, RULE_COLUMNS),
    pager,
  ];
}

/**
 * Warn if a rule with RIGHTS does not decide what its subject may do.
 * @param {{user: string, path: string}} question
 * @param {string[]} rights
 */
async function otherRights(question, rights) {
  const access = await loadAccess(question).catch(() => null);
  if (!access || !access.closed) return access ? "It has no effect while access control is disabled." : undefined;
  const others = rights.includes("admin") ? [] : access.rights.filter((right) => !rights.includes(right));
  return others.length > 0 && `Other rules still give ${question.user} these permissions there: ${others.join(", ")}.`;
}

/** @param {{user: string, path: string}} asked  receives the rule that is set */
function grantSection(asked) {
  const subject = input({ required: true });
  const path = pathInput();
  const boxes = RIGHTS.map((right) => make("input", { type: "checkbox", value: right, checked: right === "read" }));
  const grant = async () => {
    const rights = boxes.filter((box) => box.checked).map((box) => box.value);
    const rule = { user: subject.value, path: joinPath(path.value) };
    const { warning } = await requestJson(apiUrl("/v1/rules", rule.path), {
      method: "PUT",
      query: { subject: rule.user },
      body: JSON.stringify({ rights }),
    });
    Object.assign(asked, rule);
    return succeeded(
      `The rule for ${rule.user} at ${rule.path} now gives ${rights.join(", ") || "no permission"}.`,
      warning && capitalized(warning) + ".",
      await otherRights(rule, rights),
    );
  };
  return section(
    "Set a rule",
    actionForm(
      "Set rule",
      grant,
      field("User or role", subject),
      field("Path", path),
      make(
        "fieldset",
        {},
        make("legend", {}, "Permissions"),
        boxes.map((box) => make("label", {}, box, box.value)),
      ),
    ),
    remark(
      "It replaces the subject's rule at that path, and applies to the whole subtree. Change the rules for / with ",
      code("synod access"),
      ".",
    ),
  );
}

/** @param {{user: string, path: string}} asked */
function checkSection(asked) {
  const user = input({ required: true });
  const path = pathInput();
  const load = async () => {
    const { user: name, path: at } = asked;
    if (!name) return null;
    const { rights, rules } = await loadAccess(asked);
    return [
      notice("neutral", text(name), " at ", text(at), ": ", rightChips(rights)),
      table({ label: "Rules that apply", rows: rules, key: keyOf, empty: "No rule applies." }, RULE_COLUMNS),
    ];
  };
  return section(
    "Check a user's permissions",
    actionForm(
      "Check",
      async () => {
        apiUrl("/v1/access", path.value); // throws if the path is invalid
        Object.assign(asked, { user: user.value, path: joinPath(path.value) });
        return undefined;
      },
      field("User", user),
      field("Path", path),
    ),
    live(load),
  );
}

/** @param {import("../core/paths.js").Route} route */
export function permissionsPage(route) {
  const filters = new Filters(route);
  const asked = { user: "", path: "" };
  return [
    heading("Permissions"),
    !connection.identity?.closed &&
      notice("warn", "Access control is disabled: every client has full access, and the rules have no effect."),
    isAdministrator()
      ? [toolbar(filters.searchBox("Search rules")), live(() => loadRules(filters), { intervalMs: 5000 })]
      : section(
          "Your permissions",
          live(async () => grantTable()),
          remark("Permissions apply to the whole subtree, unless a deeper rule or a node's ACL restricts them."),
        ),
    rootsWith("admin").roots.length > 0 && [grantSection(asked), checkSection(asked)],
  ];
}
