// The console: pages built from the /v1 API.  Untrusted text is only ever inserted as text nodes.

const PAGE = 200;      // rows shown initially
const MORE = 1000;     // rows added by "Show more"
const SHOWN = 200;     // changes that stay on the page
const PROBED = 50;     // services whose health the service list shows
const REFRESH = 2000;  // ms

const main = document.getElementById("main");
const news = document.getElementById("news");
const who = document.getElementById("who");
let leaving = [];      // cleanup functions of the current page

// ---- helpers ----

function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value != null) element.setAttribute(name, value);
  }
  element.append(...children.flat().filter((child) => child != null));
  return element;
}

// A name or value, isolated so that its text direction cannot reorder its neighbours.  In a table, a long one
// wraps to leave room for the other columns.
const words = (text) => make("bdi", { class: String(text).length > 40 ? "long" : null }, visible(String(text)));

// Escape control characters and invisible characters.
const visible = (text) => text.replace(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]/g,
  (c) => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0"));

function say(text, isBad) {
  news.textContent = text;
  news.className = isBad ? "bad" : "";
  clearTimeout(say.timer);
  if (text) say.timer = setTimeout(() => say(""), 8000);
}

class Refused extends Error {}

// A relative URL, so that the console also works below a proxy's path prefix.
const here = (path) => "." + path;

async function ask(path, options) {
  let answer;
  try {
    answer = await fetch(here(path), { cache: "no-store", ...options });
  } catch {
    throw new Refused("This member is not responding");
  }
  if (answer.ok) return answer;
  const error = await answer.json().catch(() => ({ message: answer.statusText }));
  throw Object.assign(new Refused(error.message + (error.hint ? ": " + error.hint : "")), { name: error.error });
}

const askJson = async (path) => (await ask(path)).json();

// A node's API URL and its console URL.
const encode = (path) => path.split("/").map(encodeURIComponent).join("/");
const nodeAt = (path) => "/v1/tree" + (path === "/" ? "" : encode(path));
const pageOf = (path) => "#/nodes" + encode(path);
const decode = (part) => { try { return decodeURIComponent(part); } catch { return part; } }; // typed by hand
const join = (parent, name) => (parent === "/" ? "" : parent) + "/" + name;

const size = (bytes) => bytes < 1024 ? bytes + " B" : bytes < 1048576 ? (bytes / 1024).toFixed(1) + " KiB"
  : (bytes / 1048576).toFixed(1) + " MiB";
const childCount = (count) => count === 1 ? "1 child" : count + " children";
const time = (ms) => ms ? new Date(ms).toLocaleString() : "";
const span = (ms) => ms < 60000 ? Math.round(ms / 1000) + " s" : ms < 7200000 ? Math.round(ms / 60000) + " min"
  : ms < 172800000 ? Math.round(ms / 3600000) + " h" : Math.round(ms / 86400000) + " d";

// COLUMNS: [title, function of a row, isNumber]
function table(caption, columns, rows) {
  const cell = (tag, isNumber, ...content) => make(tag, { class: isNumber ? "number" : null, scope: tag === "th" ? "col" : null }, ...content);
  const body = make("tbody");
  const add = (more) => body.append(...more.map((row) => make("tr", {}, columns.map(([, show, isNumber]) => {
    const shown = show(row);
    return cell("td", isNumber, shown instanceof Node ? shown : words(shown ?? ""));
  }))));
  add(rows);
  const element = make("div", { class: "scroll", role: "region", "aria-label": caption }, make("table", {}, make("caption", {}, caption),
    make("thead", {}, make("tr", {}, columns.map(([title, , isNumber]) => cell("th", isNumber, title)))), body));
  return Object.assign(element, { add });
}

// A paginated table.  VIEW remembers how many rows the user has expanded.
function long(caption, columns, rows, view = {}) {
  view.count ??= PAGE;
  const list = table(caption, columns, rows.slice(0, view.count));
  const button = make("button", { onclick: () => {
    list.add(rows.slice(view.count, view.count + MORE));
    view.count += MORE;
    if (view.count >= rows.length) button.remove();
  } }, "Show more");
  return rows.length > view.count ? make("div", {}, list, button) : list;
}

const heading = (...content) => make("h1", {}, ...content);
const nothing = (text) => make("p", { class: "dim" }, text);

// Make tables that are wider than the page scrollable with the keyboard.
function settle(place) {
  for (const part of place.querySelectorAll(".scroll")) part.toggleAttribute("tabindex", part.scrollWidth > part.clientWidth);
}

// Replace the content of PLACE, preserving focus, scroll position and text selection.
function renew(place, ...content) {
  const parts = (choice) => [...place.querySelectorAll(choice)], marked = getSelection();
  const reached = parts("a, button, .scroll").indexOf(document.activeElement), scrolled = parts(".scroll").map((part) => part.scrollLeft);
  if (!marked.isCollapsed && place.contains(marked.anchorNode)) return;
  place.replaceChildren(...content);
  settle(place);
  parts(".scroll").forEach((part, i) => { part.scrollLeft = scrolled[i] ?? 0; });
  if (reached >= 0) parts("a, button, .scroll")[reached]?.focus({ preventScroll: true });
}

// Identify the focused element, so that focus can be restored when the page is rendered again.
const reachedAt = (element) => element.tagName + (element.getAttribute("aria-label") ?? element.innerText);

function every(ms, work) {
  const timer = setInterval(() => document.hidden || work().catch((error) => say(error.message, true)), ms);
  leaving.push(() => clearInterval(timer));
}

// ---- members ----

async function members() {
  const summary = make("p", { role: "status" }), place = make("div");
  const show = async () => {
    const [{ members: known }, list] = await Promise.all([askJson("/v1/status"), askJson("/v1/members")]);
    const chosen = Math.max(0, ...known.map((member) => member.chosen ?? 0));
    const voters = list.filter((member) => member.state !== "learner" && member.state !== "invited").length;
    const up = known.filter((member) => member.reachable), leader = up.find((member) => member.role === "leader");
    const bySlot = Map.groupBy ? Map.groupBy(up, (member) => member.applied) : new Map();
    const differ = [...bySlot.values()].some((same) => new Set(same.map((member) => member.state_hash)).size > 1);
    const text = `${up.length} of ${list.length || known.length} members reachable, ${voters} voting. ` +
      (leader ? `Leader: ${leader.name}.` : "No leader: writes are unavailable.") +
      (differ ? " State hashes differ at the same slot: see docs/troubleshooting.md." : "");
    summary.className = leader && !differ ? "good" : "bad";
    if (summary.textContent !== text) summary.textContent = text; // otherwise screen readers announce it again
    const told = (show) => (m) => m.reachable ? show(m) : "";
    renew(place, table("Member status", [
      ["Name", (m) => m.reachable ? m.name : m.endpoint],
      ...(known.some((m) => m.site) ? [["Site", (m) => m.site ?? ""]] : []),
      ["Role", (m) => m.reachable ? m.role : make("span", { class: "bad" }, "unreachable")],
      ["Applied", told((m) => m.applied), true], ["Lag", told((m) => chosen - m.applied), true],
      ["State hash", (m) => make("code", {}, (m.state_hash ?? "").slice(0, 12))],
      ["Database", told((m) => size(m.database_bytes)), true], ["Journal", told((m) => size(m.journal_bytes)), true],
      ["Sync p99", told((m) => (m.sync_p99_us / 1000).toFixed(1) + " ms"), true],
      ["Clients", told((m) => m.clients), true], ["Sessions", told((m) => m.sessions), true],
      ["Uptime", told((m) => span(m.uptime_ms)), true], ["Version", (m) => m.software],
      ...(known.some((m) => m.problem) ? [["Problem", (m) => m.problem ? make("span", { class: "bad" }, words(m.problem)) : ""]] : []),
    ], known));
  };
  await show();
  return { content: [heading("Members"), summary, place], begin: () => every(REFRESH, show) };
}

// ---- nodes ----

function crumbs(path) {
  const parts = path === "/" ? [] : path.slice(1).split("/");
  return heading(make("a", { href: "#/nodes/", "aria-label": "root" }, "/"), parts.map((part, i) => [
    i > 0 ? " / " : " ", make("a", { href: pageOf("/" + parts.slice(0, i + 1).join("/")) }, words(part))]).flat());
}

// A path field, for users who may not read the ancestors of their nodes.
function jump() {
  const path = make("input", { required: true, "aria-label": "Node path", placeholder: "/path/to/node" });
  return make("form", { onsubmit: (event) => {
    event.preventDefault();
    location.hash = pageOf("/" + path.value.split("/").filter(Boolean).join("/"));
  } }, path, make("button", {}, "Go"));
}

async function children(path, count) {
  const columns = [
    ["Name", (child) => make("a", { href: pageOf(join(path, child.name)) }, words(child.name))],
    ["Size", (child) => child.stat.has_data ? size(child.stat.data_size) : "", true],
    ["Children", (child) => child.stat.children || "", true], ["Version", (child) => child.stat.version, true],
    ["Modified", (child) => time(child.stat.modified_ms)], ["Kind", (child) => child.stat.kind],
    ["Owner", (child) => child.stat.owner || "", true],
  ];
  const page = (limit, after) => askJson(`${nodeAt(path)}?list&stat&limit=${limit}` + (after ? "&after=" + encodeURIComponent(after) : ""));
  const place = make("div");
  // List the children from START on.  `after` excludes START itself, so fetch it separately.
  const show = async (start) => {
    const own = start ? await askJson(nodeAt(join(path, start)) + "?stat").catch(() => null) : null;
    let { children: rows, more } = await page(PAGE, start);
    const list = table(`${childCount(count)}, sorted by name`, columns, own ? [{ name: start, stat: own.stat }, ...rows] : rows);
    const button = make("button", { onclick: async () => {
      ({ children: rows, more } = await page(MORE, rows.at(-1).name));
      list.add(rows);
      if (!more) button.remove();
    } }, "Show more");
    place.replaceChildren(list, ...(more ? [button] : []));
    settle(place);
  };
  if (count === 0) return nothing("No children.");
  await show("");
  if (count <= PAGE) return place;
  const start = make("input", { type: "search", "aria-label": "Show children starting at this name", placeholder: "start at name" });
  return make("div", {}, make("form", { role: "search", onsubmit: (event) => {
    event.preventDefault();
    show(start.value).catch((error) => say(error.message, true));
  } }, start, make("button", {}, "Find")), place);
}

// A line diff, based on the longest common subsequence.
function difference(before, after) {
  const a = before.split("\n"), b = after.split("\n");
  if (a.length * b.length > 1e6) return make("pre", {}, visible(after));
  const longest = Array.from({ length: a.length + 1 }, () => new Uint32Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--)
      longest[i][j] = a[i] === b[j] ? longest[i + 1][j + 1] + 1 : Math.max(longest[i + 1][j], longest[i][j + 1]);
  const out = make("pre");
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (i < a.length && j < b.length && a[i] === b[j]) { out.append("  " + visible(a[i]) + "\n"); i++; j++; }
    else if (j >= b.length || (i < a.length && longest[i + 1][j] >= longest[i][j + 1]))
      out.append(make("span", { class: "removed" }, "- " + visible(a[i++]) + "\n"));
    else out.append(make("span", { class: "added" }, "+ " + visible(b[j++]) + "\n"));
  }
  return out;
}

function history(path) {
  const place = make("div");
  return make("details", { ontoggle: async (event) => {
    if (!event.target.open) return;
    try {
      const { changes } = await askJson(`/v1/log${path === "/" ? "" : encode(path)}?data`);
      let before = "";
      const shown = changes.map((change) => {
        const text = change.data ?? (change.data_base64 != null ? "(base64) " + change.data_base64 : "");
        const entry = make("section", {}, make("h2", {}, `Revision ${change.revision}: ${change.kind}` +
          (change.cause === "request" ? "" : ` (${change.cause})`)), difference(before, text));
        before = text;
        return entry;
      });
      place.replaceChildren(...(shown.length ? shown.reverse() : [nothing("The history of this node has been compacted.")]));
    } catch (error) { say(error.message, true); }
  } }, make("summary", {}, "History"), place);
}

function contenders(path) {
  return askJson(`${nodeAt(path)}?list&stat&data`).then(({ children: rows }) => table("Holders and waiters", [
    ["State", (child) => child.stat.token ? "holding" : "waiting"], ["Value", (child) => child.data ?? ""],
    ["Token", (child) => child.stat.token || "", true], ["Session", (child) => child.stat.owner, true],
  ], rows));
}

async function node(path) {
  const [answer, { stat }, { rights }] = await Promise.all([
    ask(nodeAt(path)), askJson(nodeAt(path) + "?stat"), askJson("/v1/access" + encode(path))]);
  const tag = answer.headers.get("ETag"), isText = answer.status === 204 || answer.headers.get("Content-Type").startsWith("text/");
  const data = isText ? await answer.text() : "";
  const may = (right) => rights.includes(right) && path !== "/synod" && !path.startsWith("/synod/");
  const canWrite = may("write") && path !== "/";
  const write = async (work, done) => {
    try { await work(); say(done); show(); } catch (error) { say(error.message, true); }
  };
  const text = make("textarea", { "aria-label": "Data", spellcheck: "false", readonly: !canWrite,
    rows: Math.min(24, Math.max(3, data.split("\n").length + 1)) });
  text.value = data; // a textarea normalizes line endings
  const written = () => data.includes("\r\n") ? text.value.replaceAll("\n", "\r\n") : text.value;
  const save = make("form", { onsubmit: (event) => {
    event.preventDefault();
    write(() => ask(nodeAt(path), { method: "PUT", body: written(), headers: { "If-Match": tag } }), "Saved.");
  } }, text, ...(canWrite ? [make("button", {}, "Save"), make("span", { class: "dim" }, "Saving fails if the node has changed since it was loaded.")] : []));
  const name = make("input", { required: true, "aria-label": "Name of the new child", placeholder: "name" });
  const create = make("form", { onsubmit: (event) => {
    event.preventDefault();
    write(() => ask(nodeAt(join(path, name.value)), { method: "PUT", body: "", headers: { "If-None-Match": "*" } }), "Created.");
  } }, name, make("button", {}, "Create child"));
  const remove = make("button", { class: "bad", onclick: () => {
    const below = stat.children ? ` and all its descendants (${childCount(stat.children)})` : "";
    if (!confirm(`Delete ${path}${below}?`)) return;
    write(async () => {
      await ask(nodeAt(path) + (stat.children ? "?recurse" : ""), { method: "DELETE" });
      location.hash = pageOf(path.slice(0, path.lastIndexOf("/")) || "/");
    }, "Deleted.");
  } }, "Delete node");
  const facts = make("p", { class: "dim" }, `${stat.kind}, version ${stat.version}, revision ${stat.modified}, ` +
    `${stat.has_data ? size(stat.data_size) : "no data"}${stat.owner ? `, owned by ${stat.owner}` : ""}, modified ${time(stat.modified_ms)}` +
    (stat.has_acl ? ", has an ACL" : ""));
  // For a node without data, collapse the editor so that the children come first.
  const content = !isText ? make("p", {}, make("a", { href: here(nodeAt(path)), download: path.split("/").at(-1) }, "Download data"), " (binary)")
    : stat.has_data ? save : canWrite ? make("details", {}, make("summary", {}, "Add data"), save) : null;
  return { content: [crumbs(path), path === "/" ? null : facts, content,
    stat.kind === "lock" ? await contenders(path) : await children(path, stat.children),
    may("create") && stat.kind !== "lock" && !stat.owner ? create : null, history(path),
    make("p", {}, make("a", { href: "#/changes" + encode(path) }, "Watch changes in this subtree")),
    may("delete") && path !== "/" ? remove : null] };
}

// ---- services, locks, sessions ----

const isWell = (instance) => instance.state === "passing" && !instance.suspect;

const isProtected = (service) => service.instances.some((instance) => instance.checks.some((check) => check.protected));

// The checks of all instances, with those that do not pass first.
function checks(instances, view) {
  const rows = instances.flatMap((instance) => instance.checks.map((check) => ({ instance: instance.id, ...check })));
  const rank = (check) => ["critical", "warning", "passing"].indexOf(check.status);
  const status = (check) => check.protected ? "critical (protected)"
    : check.status === "critical" && check.source === "initial" ? "no result yet" : check.status;
  return rows.length === 0 ? [] : [long("Health checks", [
    ["Instance", (check) => check.instance], ["Check", (check) => check.name || check.id], ["Kind", (check) => check.kind],
    ["Status", (check) => make("span", { class: check.status === "passing" ? "good" : "bad" }, status(check))],
    ["Since", (check) => time(check.since_ms)], ["Reason", (check) => check.output],
  ], rows.sort((a, b) => rank(a) - rank(b)), view)];
}

async function services(name) {
  if (!name) {
    const { services: rows } = await askJson("/v1/services"), health = new Map();
    for (const row of rows.slice(0, PROBED)) health.set(row.name, make("span"));
    return { content: [heading("Services"), rows.length === 0 ? nothing("No services are registered.")
      : long("Sorted by name", [
        ["Name", (service) => make("a", { href: "#/services/" + encodeURIComponent(service.name) }, words(service.name))],
        ["Instances", (service) => service.instances, true], ["Health", (service) => health.get(service.name) ?? ""]], rows)],
    begin: async () => {
      for (const [service, place] of health) {
        if (!place.isConnected) return;
        const found = await askJson(`/v1/services/${encodeURIComponent(service)}?all`).catch(() => null);
        const malformed = found?.malformed ?? 0, bad = (found?.instances.filter((i) => !isWell(i)).length ?? 0) + malformed;
        place.className = bad || found?.brake_holds ? "bad" : "good";
        place.textContent = !found ? "" : (bad ? `${bad} of ${found.instances.length + malformed} not passing` : "all passing") +
          (malformed ? `, ${malformed} malformed` : "") + (found.brake_holds || isProtected(found) ? ", mass-expiry protection active" : "");
      }
    } };
  }
  const place = make("div"), view = {}, checksView = {};
  const show = async () => {
    const service = await askJson(`/v1/services/${encodeURIComponent(name)}?all`);
    renew(place,
      ...(service.brake_holds ? [make("p", { class: "bad" }, "Mass-expiry protection is active: too many instances expired at once, so they are being kept.")] : []),
      ...(isProtected(service) ? [make("p", { class: "bad" }, "Mass-expiry protection is active: too many instances failed their checks at once, so they stay in service.")] : []),
      ...(service.malformed ? [make("p", { class: "bad" }, `Malformed records (not listed): ${service.malformed}. Run \`synod service show\` for details.`)] : []),
      ...(service.stale ? [make("p", { class: "bad" }, "The ensemble is unavailable. This list may be out of date.")] : []),
      long("Instances", [["ID", (i) => i.id], ["Address", (i) => `${i.address.includes(":") ? `[${i.address}]` : i.address}:${i.port}`],
        ["State", (i) => make("span", { class: isWell(i) ? "good" : "bad" }, i.suspect ? "suspect" : i.state)],
        ["Weight", (i) => i.weight, true], ["Zone", (i) => i.zone], ["Version", (i) => i.version], ["Tags", (i) => i.tags.join(", ")],
        ...(service.instances.some((i) => i.maintenance) ? [["Drain reason", (i) => i.maintenance]] : []),
      ], service.instances, view), ...checks(service.instances, checksView));
  };
  await show();
  return { content: [heading(make("a", { href: "#/services" }, "Services"), " / ", words(name)), place], begin: () => every(REFRESH, show) };
}

async function locks() {
  const place = make("div"), view = {};
  const show = async () => {
    const rows = (await askJson("/v1/locks")).flatMap((lock) => lock.contenders.length
      ? lock.contenders.map((contender) => ({ lock: lock.lock, ...contender })) : [{ lock: lock.lock, isFree: true }]);
    renew(place, rows.length === 0 ? nothing("There are no locks.") : long("Holders and waiters", [
      ["Lock", (row) => make("a", { href: pageOf(row.lock) }, words(row.lock))],
      ["State", (row) => row.isFree ? "free" : row.holds ? "holding" : "waiting"], ["Mode", (row) => row.mode],
      ["Token", (row) => row.token || "", true], ["Session", (row) => row.session, true], ["Value", (row) => row.value ?? ""],
    ], rows, view));
  };
  await show();
  return { content: [heading("Locks"), place], begin: () => every(REFRESH, show) };
}

async function sessions() {
  const rows = await askJson("/v1/sessions");
  const owned = async (event, id) => {
    const { nodes } = await askJson("/v1/sessions/" + id).catch((error) => { say(error.message, true); return {}; });
    if (!nodes) return;
    const shown = nodes.length ? make("span", {}, nodes.map((path) => [make("a", { href: pageOf(path) }, words(path)), make("br")]).flat())
      : make("span", { class: "dim", tabindex: -1 }, "none");
    event.target.replaceWith(shown);
    (shown.querySelector("a") ?? shown).focus();
  };
  return { content: [heading("Sessions and leases"), rows.length === 0 ? nothing("There are no sessions or leases.") : long("Oldest first", [
    ["ID", (row) => row.id, true], ["Kind", (row) => row.kind], ["Timeout", (row) => span(row.timeout_ms), true],
    ["Remaining", (row) => row.remaining_ms == null ? "" : span(row.remaining_ms), true],
    ["Nodes", (row) => make("button", { "aria-label": `Show the nodes owned by ${row.id}`, onclick: (event) => owned(event, row.id) }, "Show")],
  ], rows)] };
}

// ---- live changes ----

function changes(path) {
  const state = nothing("Connecting…"), list = table("Newest first", [
    ["Revision", (change) => change.revision, true], ["Received", () => new Date().toLocaleTimeString()],
    ["Event", (change) => change.kind + (change.cause === "request" ? "" : ` (${change.cause})`)],
    ["Node", (change) => make("a", { href: pageOf(change.path) }, words(change.path))],
    ["Data", (change) => make("code", {}, words((change.data ?? "").slice(0, 120)))],
  ], []), body = list.querySelector("tbody");
  let waiting = null; // changes received while paused
  const add = (news) => {
    list.add(news);
    body.prepend(...[...body.rows].slice(-news.length).reverse());
    while (body.rows.length > SHOWN) body.lastChild.remove();
    settle(main);
  };
  const pause = make("button", { onclick: () => {
    if (waiting) add(waiting.slice(-SHOWN));
    waiting = waiting ? null : [];
    pause.textContent = waiting ? "Resume" : "Pause";
  } }, "Pause");
  return { content: [heading("Changes", ...(path === "/" ? [] : [" below ", make("a", { href: pageOf(path) }, words(path))])), state, pause, list], begin: () => {
    const source = new EventSource(here(`/v1/watch${path === "/" ? "" : encode(path)}?recurse&data`));
    leaving.push(() => source.close());
    source.onopen = () => { state.textContent = "Watching for changes."; };
    source.onerror = () => { state.textContent = source.readyState === EventSource.CLOSED ? "This member rejected the watch request."
      : "Connection lost. Reconnecting; no changes will be missed."; };
    source.addEventListener("changes", (event) => {
      const news = JSON.parse(event.data).changes;
      if (waiting) waiting = [...waiting, ...news].slice(-SHOWN); else add(news);
    });
    source.addEventListener("state", () => { state.textContent = "Some changes were missed. Watching for new changes."; });
    source.addEventListener("end", (event) => {
      source.close();
      state.className = "bad";
      state.textContent = JSON.parse(event.data).message;
      pause.remove();
      if (body.rows.length === 0) list.remove();
    });
  } };
}

// ---- login ----

const logIn = () => ask("/v1/access/?login").then(show, (error) => say(error.message, true)); // the browser prompts

async function greet() {
  const { user, closed } = await askJson("/v1/access/");
  who.replaceChildren(...(user ? [words(user)] : closed ? [make("button", { onclick: logIn }, "Log in")] : []));
}

// ---- routing ----

let turn = 0;

// Render the current page.  Discard the result if the user has navigated away in the meantime.
async function show() {
  const mine = ++turn;
  const [, named, ...rest] = location.hash.split("/");
  const path = "/" + rest.filter(Boolean).map(decode).join("/");
  const pages = { members, nodes: () => node(path), services: () => services(path.slice(1)), locks, sessions, changes: () => changes(path) };
  const page = Object.hasOwn(pages, named) ? named : "members";
  let made;
  for (const link of document.querySelectorAll("nav a"))
    if (link.hash.split("/")[1] === page) link.setAttribute("aria-current", "page"); else link.removeAttribute("aria-current");
  document.title = `${page === "nodes" ? path : page[0].toUpperCase() + page.slice(1)} – Synod`;
  try {
    made = await pages[page]();
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    const why = error.name === "DENIED" ? "Permission denied. Ask an administrator of the ensemble for access." : error.message;
    made = { content: [page === "nodes" ? crumbs(path) : heading(page[0].toUpperCase() + page.slice(1)), make("p", { class: "bad" }, why),
      page === "nodes" ? jump() : null] };
  }
  greet().catch(() => who.replaceChildren());
  if (mine !== turn) return;
  leaving.forEach((end) => end());
  leaving = [];
  const reached = main.contains(document.activeElement) && reachedAt(document.activeElement);
  main.replaceChildren(...made.content.filter((part) => part != null));
  settle(main);
  [...main.querySelectorAll("a, button, input, textarea")].find((part) => reachedAt(part) === reached)?.focus({ preventScroll: true });
  made.begin?.();
}

document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault(); // the fragment would be taken for a page
  main.focus();
});
addEventListener("hashchange", () => show().then(() => main.focus({ preventScroll: true })));
show();
