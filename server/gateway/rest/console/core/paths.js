// Node paths, and the URLs that contain them.

/**
 * A URL fragment "#/PAGE/PART/PART?QUERY".  `path` is the parts as a node path.
 * @typedef {{page: string, parts: string[], path: string, query: URLSearchParams, isValid: boolean}} Route
 */

/** @param {string} path */
export const splitPath = (path) => path.split("/").filter(Boolean);

/** @param {string[]} paths */
export const joinPath = (...paths) => "/" + paths.flatMap(splitPath).join("/");

/** @param {string} path */
export const parentOf = (path) => joinPath(...splitPath(path).slice(0, -1));

/**
 * @param {string} path
 * @param {string} ancestor
 */
export const isWithin = (path, ancestor) => ancestor === "/" || path === ancestor || path.startsWith(ancestor + "/");

/** @param {string} path */
const encodePath = (path) =>
  splitPath(path)
    .map((part) => "/" + encodeURIComponent(part))
    .join("");

/**
 * A browser resolves these components, which would send the request to another route.
 * @param {string} path
 */
const hasDots = (path) => splitPath(path).some((part) => part === "." || part === "..");

/**
 * The URL of PATH below an API route such as "/v1/tree".
 * @param {string} route
 * @param {string} path
 */
export function apiUrl(route, path) {
  if (hasDots(path)) throw new Error('a path cannot contain "." or ".."');
  return route + encodePath(path);
}

/**
 * The URL of a console page for PATH.
 * @param {string} page
 * @param {string} path
 */
export const pageUrl = (page, path) => `#/${page}${encodePath(path) || "/"}`;

/** @param {string} text */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // typed by hand, as in "100%"
  }
}

/**
 * @param {string} fragment
 * @returns {Route}
 */
export function parseRoute(fragment) {
  const [address, ...query] = fragment.split("?");
  const [, page = "", ...rest] = address.split("/");
  const path = joinPath(...rest.map(decode));
  return { page, parts: splitPath(path), path, query: new URLSearchParams(query.join("?")), isValid: !hasDots(path) };
}
