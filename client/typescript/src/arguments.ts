// Checks of the arguments of public calls, which JavaScript callers pass without a type checker.

import { SynodError } from './errors';
import { wide } from './pack';

/** The data of a node. A string is stored as UTF-8. `null`, for no data, differs from empty data. */
export type Data = string | Uint8Array | null;

/** The options of every call that waits. They limit the call, not the lock or other object that it returns. */
export interface CallOptions {
  signal?: AbortSignal;
  /** Replaces the client's `requestTimeoutMs`. Waiting for a lock, an event or an instance has no default limit. */
  timeoutMs?: number;
}

/** The options of calls that give something up, which continues in the background after the timeout. */
export type CleanupOptions = Pick<CallOptions, 'timeoutMs'>;

export function badArgument(detail: string): SynodError {
  return new SynodError('BAD_ARGUMENT', detail);
}

/** The options for which a wrong type would show only later, or never. */
const TYPES: Record<string, string> = { log: 'function', filter: 'function', onRefusal: 'function', tag: 'string' };

/** Refuses unknown keys: a misspelled option could leave a write without its condition. */
export function checkKeys(options: object, ...known: (readonly string[])[]): void {
  if (!options || typeof options !== 'object' || options instanceof AbortSignal || Array.isArray(options)) {
    throw badArgument('expected an object of options');
  }
  for (const key of Object.keys(options)) {
    if (!known.some((keys) => keys.includes(key))) throw badArgument(`the option "${key}" does not apply here`);
    const [type, value] = [TYPES[key], (options as Record<string, unknown>)[key]];
    if (type && value !== undefined && typeof value !== type) throw badArgument(`${key} must be a ${type}`);
  }
}

/** Refuses what cannot be sent. The member checks the other rules. */
export function checkPath(path: string): string {
  if (typeof path !== 'string' || path[0] !== '/' || Buffer.byteLength(path) > 4096 || !path.isWellFormed()) {
    throw new SynodError('BAD_PATH', 'a path begins with / and has at most 4096 bytes of UTF-8');
  }
  return path;
}

export function checkInteger(name: string, value: number | bigint): number | bigint {
  if (typeof value === 'bigint' && value === BigInt.asUintN(64, value)) return value;
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return wide(value);
  throw badArgument(`${name} must be a non-negative integer, and a bigint from 2^53 on`);
}

export function checkDuration(name: string, ms: number): number {
  if (typeof ms !== 'number' || !(ms >= 0)) throw badArgument(`${name} must be a non-negative number`);
  return ms;
}

export function toBytes(data: Data): Uint8Array | null {
  if (typeof data === 'string' && data.isWellFormed()) return Buffer.from(data);
  if (data === null || (typeof data === 'object' && data[Symbol.toStringTag] === 'Uint8Array')) return data;
  throw badArgument('data must be a well-formed string, a Uint8Array or null');
}

export function isPrintable(text: unknown): text is string {
  return typeof text === 'string' && !/[\p{Cc}\p{Cs}]/u.test(text);
}
