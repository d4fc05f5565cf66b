// The data of a node.
import { whyNotEditable } from "../core/editable.js";
import { isJson } from "../core/json.js";
import { loadData } from "../core/node_value.js";
import { splitPath } from "../core/paths.js";
import { actionButton } from "./actions.js";
import { jsonView, plainView } from "./data.js";
import { code, make, remark, section, toolbar } from "./dom.js";
import { openEditor } from "./editor.js";
import { refreshPage } from "./live.js";

/** @typedef {import("../core/node_value.js").Data} Data */

/**
 * A link to the API would lack the user's token.
 * @param {string} path
 * @param {Data} data
 */
async function download(path, data) {
  const url = URL.createObjectURL(new Blob([data.bytes], { type: "application/octet-stream" }));
  make("a", { href: url, download: splitPath(path).at(-1) }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60000);
  return undefined;
}

export class NodeData {
  #path;
  #isRaw = false;
  /** @type {?Data} */
  #data = null;

  /** @param {string} path */
  constructor(path) {
    this.#path = path;
  }

  /**
   * @param {import("../core/types.js").Stat} stat
   * @param {boolean} mayWrite
   */
  async load(stat, mayWrite) {
    if (this.#data?.tag !== `"${stat.modified}"`) this.#data = await loadData(this.#path);
    const data = this.#data;
    const hasJson = data.text !== null && isJson(data.text);
    const obstacle = whyNotEditable(data.text);
    const edit = (/** @type {string} */ label) =>
      mayWrite &&
      !obstacle &&
      make("button", { "data-key": "edit", onclick: () => openEditor(this.#path, data) }, label);
    if (!stat.has_data) return toolbar(edit("Add data"));
    const toggle = () => {
      this.#isRaw = !this.#isRaw;
      refreshPage();
    };
    return section(
      "Data",
      data.text === null
        ? remark("Binary data.")
        : data.text === ""
          ? remark("Empty.")
          : hasJson && !this.#isRaw
            ? jsonView(data.text)
            : plainView(data.text),
      toolbar(
        edit("Edit"),
        hasJson && make("button", { class: "toggle", "aria-pressed": String(this.#isRaw), onclick: toggle }, "Raw"),
        data.bytes.byteLength > 0 && actionButton("Download", () => download(this.#path, data)),
      ),
      mayWrite &&
        obstacle &&
        remark(`This value cannot be edited here, because ${obstacle}. Download it, and use `, code("synod put"), "."),
    );
  }
}
