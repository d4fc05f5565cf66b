// Tracks who is logged in, and whether the member's data is current.
//
// Every two seconds a linearizable read proves that the member is in touch with a quorum.  If it fails, a local read
// tells a member without a quorum from one that is gone.
import { ApiError, hasCode, messageOf, requestJson, timeout } from "./api.js";
import { credentials, setAuthorization } from "./credentials.js";

const INTERVAL_MS = 2000;
const QUORUM_TIMEOUT_MS = 3000;
const LOCAL_TIMEOUT_MS = 5000;

/** @typedef {import("./types.js").Identity} Identity */

export const connection = {
  /** @type {"unknown" | "current" | "no-quorum" | "lost"} */
  state: "unknown",
  reason: "", // why it is lost
  loginError: "", // why the last login ended
  /** @type {?Identity} */
  identity: null,
};

/** @type {(() => void)[]} */
const listeners = [];
let timer = 0;
let turn = 0;
/** @type {Promise<boolean> | undefined} */
let acceptsOmitted;

/**
 * Call LISTENER after every check of the connection.
 * @param {() => void} listener
 */
export const onConnectionChange = (listener) => listeners.push(listener);

/** @param {Partial<typeof connection>} changes */
function publish(changes) {
  Object.assign(connection, changes);
  listeners.forEach((listener) => listener());
}

/**
 * @param {import("./api.js").Options} options
 * @returns {Promise<Identity>}
 */
const readIdentity = (options) => requestJson("/v1/permissions", options);

/** Keep the browser's password dialog closed, unless the member or a proxy needs the browser's credentials. */
async function avoidPasswordDialog() {
  acceptsOmitted ??= fetch("./console.css", {
    method: "HEAD",
    cache: "no-store",
    credentials: "omit",
    signal: timeout(LOCAL_TIMEOUT_MS),
  })
    .then((response) => (response.status < 500 ? response.ok : Promise.reject(response)))
    .catch(() => {
      acceptsOmitted = undefined; // try again when the member is back
      return false;
    });
  credentials.omitsBrowser = await acceptsOmitted;
}

/**
 * @param {() => void} onDoubt  is called before the second read, which can take as long again
 * @returns {Promise<Partial<typeof connection>>}
 */
async function probe(onDoubt) {
  try {
    const identity = await readIdentity({ signal: timeout(QUORUM_TIMEOUT_MS) });
    return { identity, state: identity.stale ? "no-quorum" : "current" };
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) throw error;
    onDoubt();
    const identity = await readIdentity({ query: { consistency: "local" }, signal: timeout(LOCAL_TIMEOUT_MS) });
    return { identity, state: hasCode(error, "BUSY", "LIMIT") ? "unknown" : "no-quorum" };
  }
}

async function check() {
  const mine = ++turn;
  clearTimeout(timer);
  try {
    if (credentials.authorization) await avoidPasswordDialog();
    const result = await probe(() => mine === turn && connection.state === "current" && publish({ state: "unknown" }));
    if (result.identity?.closed && !result.identity.user) await avoidPasswordDialog();
    if (mine !== turn) return;
    publish(result);
  } catch (error) {
    if (mine !== turn) return;
    if (error instanceof ApiError && error.status === 401 && credentials.authorization) return logOut(error.message);
    publish({ state: "lost", reason: messageOf(error) });
  }
  timer = setTimeout(() => document.hidden || check(), INTERVAL_MS);
}

export function startConnection() {
  document.addEventListener("visibilitychange", () => document.hidden || check());
  check();
}

/**
 * Log in with this Authorization header, or throw an ApiError.
 * @param {string} authorization
 */
export async function logIn(authorization) {
  const omittedBefore = credentials.omitsBrowser;
  turn++; // a check with other credentials would report another user
  clearTimeout(timer);
  try {
    await avoidPasswordDialog();
    await readIdentity({ query: { consistency: "local" }, headers: { Authorization: authorization } });
    setAuthorization(authorization);
    connection.loginError = "";
  } catch (error) {
    credentials.omitsBrowser = omittedBefore;
    throw error;
  } finally {
    await check();
  }
}

/**
 * Forget the credentials and what was read with them.
 * @param {string} reason
 */
export function logOut(reason = "") {
  setAuthorization("");
  credentials.omitsBrowser = false;
  publish({ identity: null, loginError: reason });
  check();
}

/** The parameters of a read: without a quorum, only the member's own copy is available. */
export const consistency = () => (connection.state === "no-quorum" ? { consistency: "local" } : {});

/**
 * Read from a route that accepts `consistency`.
 * @param {string} path
 * @param {import("./api.js").Query} query
 */
export const read = (path, query = {}) => requestJson(path, { query: { ...query, ...consistency() } });
