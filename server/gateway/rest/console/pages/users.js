// Users with their roles and tokens.
import { queryString } from "../core/api.js";
import { read } from "../core/connection.js";
import { time } from "../core/format.js";
import { chips, code, dim, heading, link, make, remark, text, toolbar } from "../ui/dom.js";
import { Filters } from "../ui/filters.js";
import { live } from "../ui/live.js";
import { table } from "../ui/table.js";

const ITEMS_SHOWN = 10; // tokens or members in one row

/** @typedef {{id: string, user: string, note: ?string, created_ms: number, ends_ms?: number}} Token */
/**
 * @typedef {{users: {name: string, has_password: boolean}[], tokens: Token[], roles: {name: string, users:
 *   string[]}[]}} Accounts
 */
/** @typedef {{name: string, hasPassword: boolean, tokens: Token[], roles: string[]}} User */

/**
 * A user with a certificate appears only in rules or roles.
 * @param {Accounts} accounts
 * @param {string[]} subjects
 */
function collectUsers({ users, tokens, roles }, subjects) {
  /** @type {Map<string, User>} */
  const byName = new Map();
  const userNamed = (/** @type {string} */ name) => {
    const user = byName.get(name) ?? { name, hasPassword: false, tokens: [], roles: [] };
    byName.set(name, user);
    return user;
  };
  const groups = new Set(["everyone", "anonymous", ...roles.map((role) => role.name)]);
  for (const user of users) userNamed(user.name).hasPassword = user.has_password;
  for (const token of tokens) userNamed(token.user).tokens.push(token);
  for (const role of roles) role.users.forEach((name) => userNamed(name).roles.push(role.name));
  subjects.filter((name) => !groups.has(name)).forEach(userNamed);
  return [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** @param {import("../ui/dom.js").Contents} items */
const folded = (items) => [
  items.slice(0, ITEMS_SHOWN),
  items.length > ITEMS_SHOWN &&
    make("details", {}, make("summary", {}, `${items.length - ITEMS_SHOWN} more`), items.slice(ITEMS_SHOWN)),
];

/** @param {Token} token */
const describeToken = (token) =>
  make(
    "div",
    {},
    code(token.id.slice(0, 12)),
    " ",
    text(token.note ?? ""),
    " ",
    dim(`created ${time(token.created_ms)}`, token.ends_ms !== undefined && `, expires ${time(token.ends_ms)}`),
  );

/** @param {User} user */
function secretsOf({ name, hasPassword, tokens }) {
  const secrets = [hasPassword && "password", tokens.length > 0 && "token"].filter(Boolean).join(", ");
  return secrets || dim(name === "dns" ? "built in" : "none");
}

/** @param {string} subject */
const rulesLink = (subject) => link("#/permissions" + queryString({ subject }), text(subject));

/** @param {Filters} filters */
async function load(filters) {
  /** @type {Accounts} */
  const accounts = await read("/v1/users");
  const { rules } = /** @type {{rules: import("../core/types.js").Rule[]}} */ (await read("/v1/rules"));
  const all = collectUsers(
      accounts,
      rules.map((rule) => rule.subject),
    ),
    showsRoles = filters.get("show") === "roles";
  const users = filters.select(all, (user) => [
    user.name,
    user.roles,
    user.tokens.map((token) => [token.id, token.note]),
  ]);
  const roles = filters.select(accounts.roles, (role) => [role.name, role.users]);
  return [
    toolbar(
      filters.toggle("show", "", `Users (${all.length})`),
      filters.toggle("show", "roles", `Roles (${accounts.roles.length})`),
    ),
    showsRoles
      ? table({ label: "Roles", rows: roles.rows, key: (role) => role.name, empty: "No roles found." }, [
          ["Role", (role) => rulesLink(role.name)],
          ["Users", (role) => folded(chips(role.users)), "wide"],
        ])
      : table({ label: "Users", rows: users.rows, key: (user) => user.name, empty: "No users found." }, [
          ["User", (user) => rulesLink(user.name)],
          ["Secrets", secretsOf, "fixed"],
          ["Roles", (user) => chips(user.roles)],
          ["Tokens", (user) => folded(user.tokens.map(describeToken)), "wide"],
        ]),
    showsRoles ? roles.pager : users.pager,
    remark(
      "A user with a client certificate needs no secret. Change users, tokens and roles with ",
      code("synod user"),
      " and ",
      code("synod role"),
      ".",
    ),
  ];
}

/** @param {import("../core/paths.js").Route} route */
export function usersPage(route) {
  const filters = new Filters(route);
  return [
    heading("Users"),
    toolbar(filters.searchBox("Search users, roles and tokens")),
    live(() => load(filters), { intervalMs: 5000 }),
  ];
}
