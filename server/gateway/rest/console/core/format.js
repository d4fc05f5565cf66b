// Formats numbers, sizes and times.

const NUMBER = new Intl.NumberFormat("en");
const SHORT = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const TIME = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

/** @param {number} value */
export const number = (value) => NUMBER.format(value);

/** @param {number} value */
export const rounded = (value) => SHORT.format(value);

/**
 * @param {number} count
 * @param {string} one
 * @param {string} many
 */
export const plural = (count, one, many = one + "s") => `${number(count)} ${count === 1 ? one : many}`;

/**
 * List the first few NAMES.
 * @param {string[]} names
 */
export const someOf = (names) => names.slice(0, 5).join(", ") + (names.length > 5 ? " and others" : "");

/** @param {string} text */
export const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {number} bytes */
export function size(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return power === 0 ? `${bytes} B` : `${(bytes / 1024 ** power).toFixed(1)} ${"KMGT"[power - 1]}iB`;
}

/**
 * Parse a size such as "64M" or "1.5 GiB".  Return NaN if TEXT is none.
 * @param {string} text
 */
export function parseSize(text) {
  const match = /^(\d+(?:\.\d+)?) *(?:([KMGT])(?:i?B)?|B)?$/i.exec(text.trim());
  return match ? Math.round(Number(match[1]) * 1024 ** " KMGT".indexOf(match[2]?.toUpperCase() ?? " ")) : NaN;
}

/**
 * Records are outside input, so MS may be beyond the range of a date.
 * @param {number} ms
 */
export const time = (ms) => (ms > 0 && ms < 8.64e15 ? TIME.format(ms) : "");

/** @param {number} ms */
export const clock = (ms) => new Date(ms).toLocaleTimeString();

/** @param {number} ms */
export function duration(ms) {
  if (ms < 120e3) return `${Math.round(ms / 1e3)} s`;
  const seconds = Math.round(ms / 1e3);
  if (seconds < 600 && seconds % 60 > 0) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  if (ms < 7200e3) return `${Math.round(ms / 60e3)} min`;
  return ms < 172800e3 ? `${Math.round(ms / 3600e3)} h` : `${Math.round(ms / 86400e3)} d`;
}

/** @param {number} seconds */
export const latency = (seconds) => (seconds >= 1 ? `${rounded(seconds)} s` : `${rounded(seconds * 1e3)} ms`);

/**
 * An instance of Consul's API may have no port, and any text as its address.
 * @param {{address: string, port: number}} instance
 */
export function endpoint({ address, port }) {
  if (port === 0) return address;
  if (/^[\w.-]+$/.test(address)) return `${address}:${port}`;
  return /^[\da-f.]*:[\da-f.]*:[\da-f.:]*(%.*)?$/i.test(address) ? `[${address}]:${port}` : `${address}, port ${port}`;
}
