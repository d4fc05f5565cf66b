// What surrounds every page: the navigation, the current user, and the banner about the connection.
import { connection, logOut } from "../core/connection.js";
import { credentials } from "../core/credentials.js";
import { pageUrl, parseRoute } from "../core/paths.js";
import { grants, isAdministrator, isAnonymous, mayReadServices, rootsWith } from "../core/rights.js";
import { byId, link, make, nodeLink, text } from "./dom.js";
import { unsavedPaths } from "./editor.js";
import { morph } from "./morph.js";

/** @returns {[string, string | false][]}  the title of each page, and its URL if it is of use to this user */
function pages() {
  const mayRead = rootsWith("read").roots.length > 0;
  const hasRights = grants().length > 0;
  const [watched] = rootsWith("watch").roots;
  if (!connection.identity || (isAnonymous() && !hasRights)) return [];
  return [
    ["Overview", "#/"],
    ["Services", mayReadServices() && "#/services"],
    ["Hosts", mayReadServices() && "#/hosts"],
    ["Nodes", mayRead && "#/nodes/"],
    ["Locks", mayRead && "#/locks"],
    ["Sessions", !isAnonymous() && "#/sessions"],
    ["Changes", watched !== undefined && pageUrl("changes", watched)],
    ["Members", !isAnonymous() && "#/members"],
    ["Users", isAdministrator() && "#/users"],
    ["Permissions", "#/permissions"],
    ["Quotas", mayRead && "#/quotas"],
  ];
}

function navigation() {
  const current = parseRoute(location.hash).page.replace(/history|restore/, "nodes");
  return pages().map(
    ([title, href]) =>
      href &&
      make("a", { href, "data-key": title, "aria-current": parseRoute(href).page === current && "page" }, title),
  );
}

function account() {
  const { identity } = connection;
  if (!identity) return null;
  const member = make("span", { class: "dim" }, "Member ", text(identity.member));
  if (!identity.closed) return [make("span", { class: "dim" }, "Access control is off"), member];
  return [
    make("strong", {}, text(identity.user ?? "Not logged in")),
    member,
    credentials.authorization
      ? make("button", { onclick: () => logOut() }, "Log out")
      : link("#/login", identity.user ? "Switch user" : "Log in"),
  ];
}

function warning() {
  const member = connection.identity ? `member ${connection.identity.member}` : "the member";
  if (connection.state === "lost")
    return `Lost contact with ${member}: ${connection.reason}. Nothing here is current. Retrying.`;
  if (connection.state !== "no-quorum") return null;
  return `No quorum: ${member} cannot reach a majority of the voters. Writes fail, and its data may be out of date.`;
}

export function showFrame() {
  morph(/** @type {Element} */ (document.querySelector("nav")), make("div", {}, navigation()));
  morph(byId("who"), make("div", {}, account()));
  const unsaved = unsavedPaths().map((path) => [" ", nodeLink(path)]);
  morph(byId("unsaved"), make("div", {}, unsaved.length > 0 && ["You have unsaved changes:", unsaved]));
  morph(byId("banner"), make("div", {}, warning()));
}
