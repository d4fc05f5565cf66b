// A small line chart of the last minutes.
import { duration } from "../core/format.js";
import { make, makeSvg } from "./dom.js";

const WINDOW_MIN_MS = 20000; // the window grows with the samples
const WIDTH = 600;
const HEIGHT = 100;

/** @typedef {import("../core/traffic.js").Sample} Sample */
/** @typedef {[keyof Sample, string]} Series  a field of the samples, and its label */

/**
 * The smallest of 1, 2 and 5 times a power of ten that is at least VALUE.
 * @param {number} value
 */
function ceiling(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((step) => step * power >= value) ?? 10);
}

/** @param {Sample[]} samples */
const windowOf = (samples) => Math.max(WINDOW_MIN_MS, (samples.at(-1)?.ms ?? 0) - (samples[0]?.ms ?? 0));

/**
 * A sample without a value interrupts the line.
 * @param {Sample[]} samples
 * @param {keyof Sample} name
 * @param {number} top
 */
function linePath(samples, name, top) {
  const endMs = samples.at(-1)?.ms ?? 0;
  return samples
    .map((sample, i) => {
      const value = sample[name];
      if (value === undefined) return "";
      const x = WIDTH * (1 - (endMs - sample.ms) / windowOf(samples));
      const point = `${x.toFixed(1)} ${(HEIGHT * (1 - value / top)).toFixed(1)}`;
      return samples[i - 1]?.[name] === undefined ? `M${point}h0` : `L${point}`;
    })
    .join("");
}

/**
 * The scale reaches at least `minimum`.
 * @param {{title: string, series: Series[], format: (value: number) => string, minimum: number}} options
 * @param {Sample[]} samples
 */
export function chart({ title, series, format, minimum }, samples) {
  const top = ceiling(Math.max(minimum, ...series.flatMap(([name]) => samples.map((sample) => sample[name] ?? 0))));
  const legend = series.map(([name, label], i) => {
    const value = samples.at(-1)?.[name];
    return make(
      "span",
      { class: `legend series-${i}`, "data-key": name },
      label,
      " ",
      make("strong", {}, value === undefined ? "–" : format(value)),
    );
  });
  return make(
    "figure",
    { class: "card chart" },
    make("figcaption", {}, make("h3", {}, title), legend),
    make("div", { class: "axis" }, format(top)),
    makeSvg(
      "svg",
      { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" },
      makeSvg("path", { class: "grid", d: [0, HEIGHT / 2, HEIGHT].map((y) => `M0 ${y}H${WIDTH}`).join("") }),
      series.map(([name], i) => makeSvg("path", { class: `line series-${i}`, d: linePath(samples, name, top) })),
    ),
    make(
      "div",
      { class: "axis" },
      make("span", {}, `${duration(windowOf(samples))} earlier`),
      make("span", {}, "latest"),
    ),
  );
}

/**
 * A bar of coloured parts, whose sizes are shares of TOTAL.
 * @param {[string, number][]} parts
 * @param {number} total
 */
export function bar(parts, total) {
  let start = 0;
  const rectangles = parts
    .filter(([, value]) => value > 0)
    .map(([tone, value]) => {
      const width = Math.min(100 - start, Math.max(2, (100 * value) / total)); // one among thousands stays visible
      start += width;
      return makeSvg("rect", { class: tone, x: start - width, width, height: 1 });
    });
  return makeSvg(
    "svg",
    { class: "bar", viewBox: "0 0 100 1", preserveAspectRatio: "none", "aria-hidden": "true" },
    rectangles,
  );
}
