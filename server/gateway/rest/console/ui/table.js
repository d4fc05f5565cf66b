// Tables.  On a narrow screen, the style sheet turns each row into a block with labelled values.
import { make, remark } from "./dom.js";

/** @typedef {import("./dom.js").Content} Content */
/**
 * A title, the cell of a row, and a style: "number" aligns right, "fixed" does not wrap, "wide" takes the spare
 * width, "name" wraps long names, and "badges" wraps only between them.
 * @template Row
 * @typedef {[string, (row: Row) => Content, ("number" | "fixed" | "wide" | "name" | "badges")?]} Column
 */

/** @param {HTMLElement} cell */
function markIfBlank(cell) {
  cell.classList.toggle("blank", cell.textContent === "");
  return cell;
}

/**
 * A column that is empty in every row is omitted.
 * @template Row
 * @param {{label: string, rows: Row[], key: (row: Row) => string | number, empty?: Content}} options
 * @param {Column<Row>[]} columns
 */
export function table({ label, rows, key, empty }, columns) {
  if (rows.length === 0) return empty ? remark(empty) : null;
  const filled = columns
    .map(([title, cell, style]) => ({
      head: make("th", { scope: "col", class: style, "data-key": title }, title),
      cells: rows.map((row) => markIfBlank(make("td", { class: style, "data-key": title }, cell(row)))),
    }))
    .filter(({ cells }) => cells.some((cell) => !cell.classList.contains("blank")));
  return make(
    "div",
    { class: "scroll", "data-key": label },
    make(
      "table",
      { "aria-label": label },
      make(
        "thead",
        {},
        make(
          "tr",
          {},
          filled.map(({ head }) => head),
        ),
      ),
      make(
        "tbody",
        {},
        rows.map((row, i) =>
          make(
            "tr",
            { "data-key": key(row) },
            filled.map(({ cells }) => cells[i]),
          ),
        ),
      ),
    ),
  );
}
