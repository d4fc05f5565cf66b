// Requests to the member's REST API.
import { credentials } from "./credentials.js";

const TIMEOUT_MS = 15000; // longer than the member's own, so that its error arrives first
const TICK_MS = 250;

/** @typedef {Record<string, string | number | boolean | undefined>} Query */
/**
 * @typedef {{query?: Query, method?: string, body?: string, headers?: Record<string, string>, signal?: AbortSignal}}
 *   Options
 */

export class ApiError extends Error {
  /**
   * @param {string} code  the API's name of the error
   * @param {string} message
   * @param {number} status  0: no response
   */
  constructor(code, message, status) {
    super(message);
    this.code = code;
    this.status = status;
  }
}

/**
 * @param {unknown} error
 * @param {string[]} codes
 */
export const hasCode = (error, ...codes) => error instanceof ApiError && codes.includes(error.code);

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/**
 * Return a rejection handler that turns the errors with these CODES into null.
 * @param {string[]} codes
 */
export const ignoring =
  (...codes) =>
  (/** @type {unknown} */ error) => {
    if (hasCode(error, ...codes)) return null;
    throw error;
  };

/**
 * Encode the parameters that have a value.
 * @param {Query} query
 */
export function queryString(query) {
  const pairs = Object.entries(query).filter(([, value]) => value !== undefined && value !== "" && value !== false);
  return pairs.length > 0 ? "?" + new URLSearchParams(pairs.map(([name, value]) => [name, String(value)])) : "";
}

/**
 * A signal that aborts a request after MS.  It counts ticks, so the time in a blocking dialog does not count.
 * @param {number} ms
 */
export function timeout(ms) {
  const controller = new AbortController();
  const tick = () => ((ms -= TICK_MS) > 0 ? setTimeout(tick, TICK_MS) : controller.abort());
  setTimeout(tick, TICK_MS);
  return controller.signal;
}

/** @param {string} method */
const noResponse = (method) =>
  new ApiError(
    "NO_RESPONSE",
    "the member does not respond" + (method === "GET" ? "" : "; the change may or may not have been made"),
    0,
  );

/**
 * Return a successful response, or throw an ApiError.  The URL is relative, so that the console also works below a
 * proxy's path prefix.
 * @param {string} path
 * @param {Options} options
 */
export async function request(path, { query = {}, method = "GET", body, headers, signal } = {}) {
  const given = { ...(credentials.authorization ? { Authorization: credentials.authorization } : {}), ...headers };
  const response = await fetch("." + path + queryString(query), {
    method,
    body,
    cache: "no-store",
    credentials: credentials.omitsBrowser ? "omit" : "same-origin",
    // With X-Requested-With, the member refuses a login without making the browser ask for a password.
    headers: given.Authorization ? { ...given, "X-Requested-With": "console" } : given,
    signal: signal ?? timeout(TIMEOUT_MS),
  }).catch(() => Promise.reject(noResponse(method)));
  if (response.ok) return response;
  const error = await response.json().catch(() => null); // a proxy's error is not JSON
  // A hint adds nothing to a message that has details, and those about logins or parameters are for other clients.
  const needsHint = error?.hint && !error.message.includes(": ") && ![400, 401, 403].includes(response.status);
  const hint = needsHint ? ": " + error.hint : "";
  throw new ApiError(
    error?.error ?? "HTTP",
    (error?.message ?? `HTTP status ${response.status}`) + hint,
    response.status,
  );
}

/**
 * Parse TEXT, and keep integers that a number would round as strings.
 * @param {string} text
 * @returns {any}
 */
export function parseJson(text) {
  if (!/:\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value, /** @type {{source?: string}=} */ context = undefined) =>
    Number.isInteger(value) && !Number.isSafeInteger(value) ? (context?.source ?? value) : value,
  );
}

/**
 * @param {string} path
 * @param {Options} options
 */
export async function requestText(path, options = {}) {
  const response = await request(path, options);
  return response.text().catch(() => Promise.reject(noResponse(options.method ?? "GET")));
}

/**
 * @param {string} path
 * @param {Options} options
 * @returns {Promise<any>}
 */
export const requestJson = async (path, options = {}) => parseJson(await requestText(path, options));
