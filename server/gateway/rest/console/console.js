// The console's entry point: shows the page that the URL's fragment names.
import { connection, onConnectionChange, startConnection } from "./core/connection.js";
import { parseRoute } from "./core/paths.js";
import { changesPage } from "./pages/changes.js";
import { historyPage } from "./pages/history.js";
import { hostPage, hostsPage } from "./pages/hosts.js";
import { instancePage } from "./pages/instance.js";
import { locksPage } from "./pages/locks.js";
import { loginPage } from "./pages/login.js";
import { membersPage } from "./pages/members.js";
import { nodePage } from "./pages/node.js";
import { overviewPage } from "./pages/overview.js";
import { permissionsPage } from "./pages/permissions.js";
import { quotasPage } from "./pages/quotas.js";
import { restorePage } from "./pages/restore.js";
import { servicePage } from "./pages/service.js";
import { servicesPage } from "./pages/services.js";
import { sessionPage, sessionsPage } from "./pages/sessions.js";
import { usersPage } from "./pages/users.js";
import { byId, heading, notice, setChildren } from "./ui/dom.js";
import { showFrame } from "./ui/frame.js";
import { leavePage } from "./ui/live.js";

/** @typedef {import("./core/paths.js").Route} Route */
/** @typedef {(route: Route) => import("./ui/dom.js").Content} Page */

/** @type {[string, Page][]} */
const PAGES = [
  ["", overviewPage],
  ["members", membersPage],
  ["services", (route) => [servicesPage, servicePage, instancePage][Math.min(route.parts.length, 2)](route)],
  ["hosts", (route) => (route.parts.length > 0 ? hostPage : hostsPage)(route)],
  ["nodes", nodePage],
  ["history", historyPage],
  ["restore", restorePage],
  ["changes", changesPage],
  ["locks", locksPage],
  ["sessions", (route) => (route.parts.length > 0 ? sessionPage : sessionsPage)(route)],
  ["users", usersPage],
  ["permissions", permissionsPage],
  ["quotas", quotasPage],
  ["login", loginPage],
];

const main = byId("main");
let shownFor = ""; // the identity for which the page was built

const missingPage = () => [heading("Not found"), notice("bad", "The console has no such page.")];

/**
 * @param {Route} route
 * @returns {Page}
 */
function choosePage(route) {
  const { identity, loginError } = connection;
  if (!identity) return () => null; // the banner says why
  if (identity.closed && !identity.user && (identity.paths.length === 0 || loginError)) return loginPage;
  return (route.isValid && PAGES.find(([name]) => name === route.page)?.[1]) || missingPage;
}

function showPage() {
  const route = parseRoute(location.hash);
  leavePage();
  setChildren(main, choosePage(route)(route));
  document.title = `${main.querySelector("h1")?.textContent ?? "Console"} – Synod`;
  showFrame();
}

// A page may show what only its user may read, so it never outlives a login.
onConnectionChange(() => {
  const identity = JSON.stringify([connection.identity?.user, connection.identity?.closed]);
  if (identity === shownFor) return showFrame();
  shownFor = identity;
  showPage();
});
addEventListener("hashchange", () => {
  connection.loginError = "";
  showPage();
  scrollTo(0, 0);
  main.focus({ preventScroll: true });
});
document.querySelector(".skip")?.addEventListener("click", (event) => {
  event.preventDefault(); // the fragment would be taken for a page
  main.focus();
});
addEventListener("keydown", (event) => {
  const search = main.querySelector("input[type=search]");
  const isTyping = event.target instanceof Element && event.target.matches("input, textarea, select");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || isTyping || !(search instanceof HTMLElement)) return;
  event.preventDefault();
  search.focus();
});
startConnection();
