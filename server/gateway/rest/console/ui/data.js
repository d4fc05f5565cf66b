// Shows the data of nodes: as text, as formatted JSON, or as the difference between two versions.
import { diffLines, diffWords } from "../core/diff.js";
import { plural } from "../core/format.js";
import { indentedTokens, indentJson, isJson } from "../core/json.js";
import { make, remark } from "./dom.js";

const COLOURED_SIZE_MAX = 32768;
const SHOWN_SIZE_MAX = 65536; // a browser takes seconds to lay out a megabyte
const CONTEXT_LINES = 3;
const DIFF_LINES_MAX = 400;

/** @param {import("./dom.js").Content} content */
const block = (content) => make("pre", { tabindex: 0 }, content);

/** @param {string} data */
export const plainView = (data) => [
  block(data.slice(0, SHOWN_SIZE_MAX).replaceAll("\r\n", "\n")),
  data.length > SHOWN_SIZE_MAX && remark(`Only the first ${plural(SHOWN_SIZE_MAX, "character")} are shown.`),
];

/** @param {string} data  valid JSON */
export function jsonView(data) {
  if (data.length > COLOURED_SIZE_MAX) return plainView(indentedTokens(data).join(""));
  return block(
    indentedTokens(data).map((token, i, tokens) => {
      if (token[0] === '"') return make("bdi", { class: tokens[i + 1] === ":" ? "json-key" : "json-string" }, token);
      return /^[-\w]/.test(token) ? make("span", { class: "json-literal" }, token) : token;
    }),
  );
}

/**
 * JSON is compared in its indented form, unless only its white space has changed.  CRLF is shown only if the line
 * endings differ.
 * @param {string} a
 * @param {string} b
 */
function comparable(a, b) {
  const indented = [indentJson(a), indentJson(b)];
  const texts = indented[0] === indented[1] && (isJson(a) || isJson(b)) ? [a, b] : indented;
  return texts.some((text) => /(?<!\r)\n/.test(text)) ? texts : texts.map((text) => text.replaceAll("\r\n", "\n"));
}

/**
 * Pair the removed lines of each change with its added ones, in order.  Return each one's partner by index.
 * @param {import("../core/diff.js").Line[]} lines
 */
function partners(lines) {
  /** @type {Map<number, string>} */
  const found = new Map();
  let [removed, added] = /** @type {number[][]} */ ([[], []]);
  for (const [i, [sign]] of lines.entries()) {
    if (sign === " ") {
      [removed, added] = [[], []];
      continue;
    }
    const [own, other] = sign === "-" ? [removed, added] : [added, removed];
    const partner = other[own.push(i) - 1];
    if (partner !== undefined) found.set(i, lines[partner][1]).set(partner, lines[i][1]);
  }
  return found;
}

/**
 * A line of a difference, in which the words that its PARTNER lacks are marked.
 * @param {import("../core/diff.js").Line} line
 * @param {string | undefined} partner
 */
function lineView([sign, line], partner) {
  const runs = partner !== undefined && (sign === "-" ? diffWords(line, partner) : diffWords(partner, line));
  return make(
    "div",
    { class: sign === "+" ? "added" : sign === "-" ? "removed" : undefined },
    `${sign} `,
    runs ? runs.map(([kind, run]) => (kind === sign ? make("mark", {}, run) : kind === " " && run)) : line,
  );
}

/**
 * @param {string} before
 * @param {string} after
 */
export function diffView(before, after) {
  if (before === after) return remark(after === "" ? "No data." : "The data is unchanged.");
  const [a, b] = comparable(before, after);
  const { lines, isMinimal } = diffLines(a, b);
  const partnerOf = partners(lines);
  const shown = [];
  let skipped = 0;
  for (const [i, [sign, line]] of lines.entries()) {
    const isNearChange =
      shown.length < DIFF_LINES_MAX &&
      lines.slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1).some(([other]) => other !== " ");
    if (!isNearChange) {
      skipped++;
      continue;
    }
    if (skipped > 0) shown.push(make("div", { class: "dim" }, `  … ${plural(skipped, "unchanged line")}`));
    skipped = 0;
    shown.push(lineView([sign, line], partnerOf.get(i)));
  }
  const isCut = skipped > 0 && lines.slice(-skipped).some(([sign]) => sign !== " ");
  const count = (/** @type {string} */ wanted) => plural(lines.filter(([sign]) => sign === wanted).length, "line");
  return [
    !isMinimal && remark("The versions differ too much to align: unchanged lines may appear as removed and added."),
    isCut &&
      remark(`Only the beginning is shown. In all, the difference removes ${count("-")} and adds ${count("+")}.`),
    block([
      shown,
      skipped > 0 && make("div", { class: "dim" }, `  … ${plural(skipped, isCut ? "more line" : "unchanged line")}`),
    ]),
  ];
}
