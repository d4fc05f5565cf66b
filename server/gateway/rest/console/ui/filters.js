// The search, filters and page of a list.  They are kept in the URL, so that it can be shared and reloaded.
import { number } from "../core/format.js";
import { input } from "./actions.js";
import { dim, make, toolbar } from "./dom.js";
import { onLeave, refreshPage } from "./live.js";

const TYPING_MS = 200;

/** @typedef {import("./dom.js").Content} Content */

/**
 * A button that keeps the focus when it becomes unavailable.
 * @param {string} label
 * @param {boolean} isEnabled
 * @param {() => void} onclick
 */
export function pageButton(label, isEnabled, onclick) {
  const turn = (/** @type {Event} */ { currentTarget }) => {
    const list = /** @type {Element} */ (currentTarget).closest("section, .live");
    if (list && list.getBoundingClientRect().top < 0) list.scrollIntoView();
    onclick();
  };
  return make("button", { "aria-disabled": String(!isEnabled), onclick: (event) => isEnabled && turn(event) }, label);
}

export class Filters {
  #query;

  /**
   * @param {import("../core/paths.js").Route} route
   * @param {number} pageSize
   */
  constructor(route, pageSize = 50) {
    this.#query = route.query;
    this.pageSize = pageSize;
  }

  /** @param {string} name */
  get(name) {
    return this.#query.get(name) ?? "";
  }

  /**
   * A changed filter returns to the first page.
   * @param {string} name
   * @param {string} value
   */
  set(name, value) {
    this.#query.delete("offset");
    this.#query.delete("after");
    if (value) this.#query.set(name, value);
    else this.#query.delete(name);
    history.replaceState(null, "", (location.hash.split("?")[0] || "#/") + (String(this.#query) && "?" + this.#query));
    refreshPage();
  }

  get offset() {
    return /^\d{1,9}$/.test(this.get("offset")) ? Number(this.get("offset")) : 0;
  }

  /**
   * @param {string} label
   * @param {string} name
   */
  searchBox(label, name = "search") {
    let timer = 0;
    const box = input({
      type: "search",
      "aria-label": label,
      placeholder: label,
      value: this.get(name),
      oninput: () => {
        clearTimeout(timer);
        timer = setTimeout(() => this.set(name, box.value), TYPING_MS);
      },
    });
    onLeave(() => clearTimeout(timer));
    return box;
  }

  /**
   * A button that turns the filter NAME=VALUE on and off.
   * @param {string} name
   * @param {string} value
   * @param {Content} label
   */
  toggle(name, value, label) {
    const isOn = this.get(name) === value;
    return make(
      "button",
      {
        class: "toggle",
        "data-key": `${name}=${value}`,
        "aria-pressed": String(isOn),
        onclick: () => this.set(name, isOn ? "" : value),
      },
      label,
    );
  }

  /**
   * The position among TOTAL rows, with buttons for the neighbouring pages.
   * @param {number} total
   */
  pager(total) {
    const { offset, pageSize } = this;
    const end = Math.min(total, offset + pageSize);
    if (offset === 0 && total <= pageSize) return null;
    const previous = Math.max(0, Math.min(offset, total) - pageSize);
    const bar = toolbar(
      pageButton("Previous", offset > 0, () => this.set("offset", previous > 0 ? String(previous) : "")),
      pageButton("Next", end < total, () => this.set("offset", String(end))),
      dim(offset < total ? `${number(offset + 1)}–${number(end)} of ${number(total)}` : `${number(total)} in total`),
    );
    bar.dataset.key = "pager";
    return bar;
  }

  /**
   * Search and page ROWS in the browser.  Every word of the search must occur in a row's text.
   * @template Row
   * @param {Row[]} rows
   * @param {(row: Row) => unknown[]} textOf
   */
  select(rows, textOf) {
    const words = this.get("search").toLowerCase().split(" ").filter(Boolean);
    const matching =
      words.length === 0
        ? rows
        : rows.filter((row) => {
            const all = textOf(row).join(" ").toLowerCase();
            return words.every((word) => all.includes(word));
          });
    return { rows: matching.slice(this.offset, this.offset + this.pageSize), pager: this.pager(matching.length) };
  }
}
