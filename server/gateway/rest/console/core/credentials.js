// The credentials that requests carry.  A token lasts as long as the tab, a password until the page is reloaded.

const TOKEN_KEY = "synod-token:" + location.pathname; // a proxy may serve several ensembles at one origin

/**
 * `authorization` is the header of that name.  With `omitsBrowser` the browser adds no certificate, cookie or password
 * of its own, and does not open its password dialog when it gets the status 401.
 */
export const credentials = { authorization: restoreToken(), omitsBrowser: false };

function restoreToken() {
  try {
    return sessionStorage.getItem(TOKEN_KEY) ?? "";
  } catch {
    return ""; // the browser forbids storage
  }
}

/**
 * Use AUTHORIZATION from now on; "" logs out.
 * @param {string} authorization
 */
export function setAuthorization(authorization) {
  credentials.authorization = authorization;
  try {
    if (authorization.startsWith("Bearer ")) sessionStorage.setItem(TOKEN_KEY, authorization);
    else sessionStorage.removeItem(TOKEN_KEY);
  } catch {
    // Without storage, the token lasts until the page is reloaded.
  }
}

/**
 * @param {string} user
 * @param {string} password
 */
export const basicAuthorization = (user, password) =>
  "Basic " + btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)));
