// What the current user may do.  This only decides what the console offers: the member checks every request.
import { connection } from "./connection.js";
import { isWithin, splitPath } from "./paths.js";

export const RIGHTS = ["read", "write", "create", "delete", "lock", "watch", "history", "admin"];

const ROOTS_MAX = 20; // each one costs a request

/** The paths at which the user has permissions, parents first. */
export const grants = () => connection.identity?.paths ?? [];

/**
 * @param {string} right
 * @param {string} path
 */
export const may = (right, path) =>
  grants()
    .filter((grant) => isWithin(path, grant.path))
    .at(-1)
    ?.rights.some((held) => held === right || (held === "admin" && right === "history")) ?? false;

export const isAdministrator = () => may("admin", "/");

/** Is the client anonymous although access control is enabled?  It then cannot see the members. */
export const isAnonymous = () => Boolean(connection.identity?.closed && !connection.identity.user);

/**
 * The topmost paths at which the user has RIGHT, and whether some are omitted.
 * @param {string} right
 */
export function rootsWith(right) {
  /** @type {string[]} */
  const roots = [];
  for (const { path, rights } of grants()) {
    if (rights.includes(right) && !roots.some((root) => isWithin(path, root))) roots.push(path);
  }
  return { roots: roots.slice(0, ROOTS_MAX), more: roots.length > ROOTS_MAX };
}

/** @param {string} path */
export const isServicePath = (path) => isWithin(path, "/services") && splitPath(path).length <= 2;

export const mayReadServices = () =>
  may("read", "/services") || grants().some(({ path, rights }) => isServicePath(path) && rights.includes("read"));
