// The editor of a node's data.  An editor with unsaved text outlives its page and its user's login.
import { ApiError, hasCode, ignoring } from "../core/api.js";
import { connection } from "../core/connection.js";
import { fromEditor, toEditor } from "../core/editable.js";
import { isJson } from "../core/json.js";
import { loadData, storeData } from "../core/node_value.js";
import { actionForm } from "./actions.js";
import { diffView } from "./data.js";
import { make, notice, remark, section, setChildren } from "./dom.js";
import { onLeave } from "./live.js";

/** @typedef {import("../core/node_value.js").Data} Data */

/** @type {Set<Editor>} */
const editors = new Set();
let slot = make("div");

const currentUser = () => connection.identity?.user ?? "";

class Editor {
  user = currentUser();
  #area = make("textarea", { "aria-label": "Data", spellcheck: "false" });
  #conflict = make("div", { role: "alert" });
  #original; // the text that the user's edits are based on
  #tag; // of the last version that the user has seen; "": the node is deleted
  #question = ""; // after a conflict
  /** @type {Set<?string>} */
  #unconfirmed = new Set(); // texts that were sent, and may have been saved

  /**
   * @param {string} path
   * @param {Data} data
   */
  constructor(path, data) {
    this.path = path;
    this.#original = data.text ?? "";
    this.#tag = data.tag;
    this.#area.value = toEditor(this.#original);
    this.#area.rows = Math.min(24, Math.max(6, this.#original.split("\n").length + 1));
    const form = actionForm("Save", () => this.#save(), this.#area);
    const cancel = () => (!this.isUnsaved || confirm("Discard your changes?")) && this.#close();
    form.append(make("button", { type: "button", onclick: () => void cancel() }, "Cancel"));
    this.element = section("Edit", this.#conflict, form);
  }

  get isUnsaved() {
    return this.#area.value !== toEditor(this.#original);
  }

  #close() {
    const isShown = this.element.isConnected;
    editors.delete(this);
    this.element.remove();
    if (isShown) /** @type {?HTMLElement} */ (document.querySelector("[data-key=edit]"))?.focus();
  }

  /** @param {?Data} current  null: the node is deleted */
  #showConflict(current) {
    const what = current ? "another client has changed the node" : "the node has been deleted";
    this.#tag = current?.tag ?? "";
    this.#question = current
      ? "Replace the other change with your text?"
      : "Create the node again, as a persistent node?";
    setChildren(
      this.#conflict,
      notice(
        "warn",
        `Not saved: ${what}. `,
        current ? "Add its change to your text if you want to keep it, and save again." : "Save again to create it.",
      ),
      current && (current.text === null ? remark("It now has binary data.") : diffView(this.#original, current.text)),
    );
    return new Error(`Not saved: ${what}.`);
  }

  /** @param {string} text */
  async #store(text) {
    try {
      this.#tag = await storeData(this.path, text, this.#tag);
    } catch (error) {
      if (!hasCode(error, "CONFLICT", "NOT_FOUND", "EXISTS")) {
        this.#unconfirmed.add(text);
        if (!(error instanceof ApiError) || error.status < 500) throw error;
        throw new Error(`Your text may not have been saved; it is safe to save again. Cause: ${error.message}`);
      }
      const current = await loadData(this.path).catch(ignoring("NOT_FOUND"));
      if (!current || !(current.text === text || this.#unconfirmed.delete(current.text)))
        throw this.#showConflict(current);
      this.#tag = current.tag;
      if (current.text !== text) await this.#store(text);
    }
  }

  async #save() {
    const text = fromEditor(this.#area.value, this.#original);
    if (!this.isUnsaved && !this.#question && this.#unconfirmed.size === 0) {
      this.#close();
      return "Nothing has changed.";
    }
    const shouldBeJson = isJson(this.#original) || (this.#original === "" && /^\s*(\{|\[\s*["{[\d])/.test(text));
    if (shouldBeJson && !isJson(text) && !confirm("The data is not valid JSON. Save it anyway?")) return undefined;
    if (this.#question && !confirm(this.#question)) return undefined;
    await this.#store(text);
    this.#original = text;
    this.#question = "";
    this.#unconfirmed.clear();
    setChildren(this.#conflict);
    if (this.isUnsaved) return { warning: "Saved, except for what you have typed since." };
    this.#close();
    return "Saved.";
  }
}

/** @param {string} path */
const editorOf = (path) => [...editors].find((editor) => editor.path === path && editor.user === currentUser());

/** The paths at which the current user has unsaved text on another page. */
export const unsavedPaths = () =>
  [...editors]
    .filter(({ user, isUnsaved, element }) => user === currentUser() && isUnsaved && !element.isConnected)
    .map(({ path }) => path);

/**
 * Return the place of the editor on the page of PATH.  It must be outside the live part, which a refresh replaces.
 * @param {string} path
 */
export function editorSlot(path) {
  slot = make("div", {}, editorOf(path)?.element);
  onLeave(() => editors.forEach((editor) => editor.isUnsaved || editors.delete(editor)));
  return slot;
}

/**
 * @param {string} path
 * @param {Data} data
 */
export function openEditor(path, data) {
  const old = editorOf(path);
  const editor = old?.isUnsaved ? old : new Editor(path, data);
  if (old) editors.delete(old);
  editors.add(editor);
  setChildren(slot, editor.element);
  slot.querySelector("textarea")?.focus();
}

addEventListener("beforeunload", (event) => {
  if ([...editors].some((editor) => editor.isUnsaved)) event.preventDefault();
});
