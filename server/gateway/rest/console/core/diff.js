// A line diff in linear space: Myers, "An O(ND) Difference Algorithm and Its Variations", section 4b.

const STEPS_MAX = 1e7; // enough for about 4,000 changed lines
const WORD_STEPS_MAX = 1e5; // for each pair of lines
const WORD = /[\p{L}\p{M}\p{N}]+|[^](?:\p{M}|\p{EMod}|\u200d[^])*/gu;

/** @typedef {[" " | "-" | "+", string]} Line */

/**
 * Return a point on a shortest edit path, where the searches from both ends meet, or null if BUDGET is used up.  A and
 * B differ in their first and in their last elements.
 * @param {Int32Array} a
 * @param {Int32Array} b
 * @param {{steps: number}} budget
 * @returns {?[number, number]}
 */
function middle(a, b, budget) {
  const [n, m] = [a.length, b.length];
  const zero = Math.ceil((n + m) / 2) + 1; // the index of diagonal 0
  // The furthest x on each diagonal k = x - y.  The backward search counts both from the end.
  const [forward, backward] = [0, 1].map(() => new Int32Array(2 * zero + 1).fill(-1));
  forward[zero + 1] = backward[zero + 1] = 0;
  for (let d = 0; budget.steps > 0; d++) {
    for (const own of [forward, backward]) {
      const isForward = own === forward;
      const other = isForward ? backward : forward;
      for (let k = -d + 2 * Math.max(0, d - m); k <= d - 2 * Math.max(0, d - n); k += 2) {
        const start = Math.max(own[zero + k + 1], own[zero + k - 1] + 1);
        let x = start;
        while (x < n && x - k < m && (isForward ? a[x] === b[x - k] : a[n - 1 - x] === b[m - 1 - x + k])) x++;
        own[zero + k] = x;
        budget.steps -= 1 + x - start;
        const opposite = other[zero + n - m - k] ?? -1;
        if (isForward === ((n + m) % 2 === 1) && opposite >= 0 && x + opposite >= n)
          return isForward ? [x, x - k] : [n - x, m - x + k];
      }
    }
  }
  return null;
}

/**
 * Append to SIGNS the edits that turn A into B.
 * @param {Int32Array} a
 * @param {Int32Array} b
 * @param {{steps: number}} budget
 * @param {Line[0][]} signs
 */
function align(a, b, budget, signs) {
  const add = (/** @type {Line[0]} */ sign, /** @type {number} */ count) => {
    for (let i = 0; i < count; i++) signs.push(sign);
  };
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++;
  [a, b] = [a.subarray(head, a.length - tail), b.subarray(head, b.length - tail)];
  const point = a.length > 0 && b.length > 0 && middle(a, b, budget);
  add(" ", head);
  if (point) {
    align(a.subarray(0, point[0]), b.subarray(0, point[1]), budget, signs);
    align(a.subarray(point[0]), b.subarray(point[1]), budget, signs);
  } else {
    add("-", a.length);
    add("+", b.length);
  }
  add(" ", tail);
}

/**
 * @param {string[]} a
 * @param {string[]} b
 * @param {number} steps
 * @returns {{lines: Line[], isMinimal: boolean}}
 */
function diff(a, b, steps) {
  const numbers = new Map([...a, ...b].map((line, i) => [line, i]));
  const numbered = (/** @type {string[]} */ lines) => Int32Array.from(lines, (line) => numbers.get(line) ?? 0);
  const budget = { steps };
  const signs = /** @type {Line[0][]} */ ([]);
  align(numbered(a), numbered(b), budget, signs);
  let [i, j] = [0, 0];
  const lines = signs.map((sign) => {
    if (sign === " ") j++;
    return /** @type {Line} */ ([sign, sign === "+" ? b[j++] : a[i++]]);
  });
  return { lines, isMinimal: budget.steps > 0 };
}

/**
 * Without `isMinimal` the search took too long, and some unchanged lines may be marked as removed and added.
 * @param {string} before
 * @param {string} after
 */
export function diffLines(before, after) {
  const [a, b] = [before, after].map((text) => (text === "" ? [] : text.split("\n")));
  return diff(a, b, STEPS_MAX);
}

/**
 * Compare two lines by words and single other characters.  Return runs of them, or null if no word is common.
 * @param {string} before
 * @param {string} after
 */
export function diffWords(before, after) {
  const [a, b] = [before, after].map((text) => text.match(WORD) ?? []);
  const runs = /** @type {Line[]} */ ([]);
  for (const [sign, word] of diff(a, b, WORD_STEPS_MAX).lines) {
    const last = runs.at(-1);
    if (last?.[0] === sign) last[1] += word;
    else runs.push([sign, word]);
  }
  return runs.some(([sign, run]) => sign === " " && /[\p{L}\p{N}]/u.test(run)) ? runs : null;
}
