// The data of a node, and its editor.
import { ApiError, hasCode, request } from "../core/api.js";
import { consistency } from "../core/connection.js";
import { isJson } from "../core/json.js";
import { apiUrl, splitPath } from "../core/paths.js";
import { actionButton, actionForm } from "./actions.js";
import { jsonView, plainView } from "./data.js";
import { make, remark, section, setChildren, toolbar } from "./dom.js";
import { refreshPage } from "./live.js";

/** @typedef {{tag: string, bytes: ArrayBuffer, text: ?string}} Data  `text` is null for binary data */

/**
 * @param {string} path
 * @returns {Promise<Data>}
 */
async function loadData(path) {
  const response = await request(apiUrl("/v1/tree", path), { query: consistency() });
  const bytes = await response
    .arrayBuffer()
    .catch(() => Promise.reject(new ApiError("NO_RESPONSE", "the response is incomplete", 0)));
  const isBinary = response.headers.get("Content-Type") === "application/octet-stream";
  // A compressing proxy makes the ETag weak, and a weak tag never matches.
  const tag = `"${response.headers.get("Synod-Modified")}"`;
  return { tag, bytes, text: isBinary ? null : new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes) };
}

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

/**
 * @param {string} path
 * @param {Data} data
 * @param {() => void} close
 */
function editorForm(path, data, close) {
  const original = data.text ?? "";
  const usesCrLf = original.includes("\r\n"); // a textarea normalizes line endings
  const area = make("textarea", {
    "aria-label": "Data",
    spellcheck: "false",
    rows: Math.min(24, Math.max(6, original.split("\n").length + 1)),
  });
  area.value = original;
  const save = async () => {
    if (isJson(original) && !isJson(area.value) && !confirm("The data is no longer valid JSON. Save it anyway?"))
      return undefined;
    const body = usesCrLf ? area.value.replaceAll("\n", "\r\n") : area.value;
    await request(apiUrl("/v1/tree", path), { method: "PUT", body, headers: { "If-Match": data.tag } }).catch(
      (error) => {
        throw hasCode(error, "CONFLICT")
          ? new Error("Not saved: the node has changed since you began to edit it.")
          : error;
      },
    );
    close();
    return "Saved.";
  };
  const form = actionForm("Save", save, area);
  form.append(make("button", { type: "button", onclick: close }, "Cancel"));
  return section("Edit", form);
}

export class NodeData {
  /** Must be outside the live part of the page, so that a refresh leaves the user's text alone. */
  editor = make("div");
  #path;
  #isRaw = false;
  /** @type {?Data} */
  #data = null;

  /** @param {string} path */
  constructor(path) {
    this.#path = path;
  }

  /** @param {Data} data */
  #edit(data) {
    if (!this.editor.hasChildNodes()) {
      setChildren(
        this.editor,
        editorForm(this.#path, data, () => {
          setChildren(this.editor);
          /** @type {?HTMLElement} */ (document.querySelector("[data-key=edit]"))?.focus();
        }),
      );
    }
    this.editor.querySelector("textarea")?.focus();
  }

  /**
   * @param {import("../core/types.js").Stat} stat
   * @param {boolean} mayWrite
   */
  async load(stat, mayWrite) {
    if (this.#data?.tag !== `"${stat.modified}"`) this.#data = await loadData(this.#path);
    const data = this.#data;
    const hasJson = data.text !== null && isJson(data.text);
    const edit = (/** @type {string} */ label) =>
      mayWrite && data.text !== null && make("button", { "data-key": "edit", onclick: () => this.#edit(data) }, label);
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
    );
  }
}
