// A line diff, based on the longest common subsequence.

const CELLS_MAX = 1e6; // beyond it, the part that differs is shown as replaced

/** @typedef {[" " | "-" | "+", string]} Line */

/**
 * @param {Line[0]} sign
 * @param {string[]} lines
 * @returns {Line[]}
 */
const marked = (sign, lines) => lines.map((line) => [sign, line]);

/**
 * @param {string[]} a
 * @param {string[]} b
 * @returns {Line[]}
 */
function align(a, b) {
  if ((a.length + 1) * (b.length + 1) > CELLS_MAX) return marked("-", a).concat(marked("+", b));
  const longest = Array.from({ length: a.length + 1 }, () => new Uint32Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      longest[i][j] = a[i] === b[j] ? longest[i + 1][j + 1] + 1 : Math.max(longest[i + 1][j], longest[i][j + 1]);
    }
  }
  /** @type {Line[]} */
  const lines = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (i < a.length && a[i] === b[j]) {
      lines.push([" ", a[i++]]);
      j++;
    } else if (j === b.length || (i < a.length && longest[i + 1][j] >= longest[i][j + 1])) {
      lines.push(["-", a[i++]]);
    } else {
      lines.push(["+", b[j++]]);
    }
  }
  return lines;
}

/**
 * @param {string} before
 * @param {string} after
 * @returns {Line[]}
 */
export function diffLines(before, after) {
  const [a, b] = [before, after].map((text) => (text === "" ? [] : text.split("\n")));
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  return marked(" ", a.slice(0, head)).concat(
    align(a.slice(head, a.length - tail), b.slice(head, b.length - tail)),
    marked(" ", a.slice(a.length - tail)),
  );
}
