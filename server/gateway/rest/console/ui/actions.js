// Buttons and forms that change something, and the message that reports the outcome.
import { messageOf } from "../core/api.js";
import { byId, make, setChildren, visible } from "./dom.js";
import { refreshPage } from "./live.js";

const SUCCESS_MS = 5000;
const FAILURE_MS = 20000;

/** @typedef {import("./dom.js").Content} Content */
/**
 * @typedef {() => Promise<string | undefined>} Work  returns the message for its success; nothing if it was cancelled
 */

let timer = 0;
/** @type {WeakSet<EventTarget>} */
const running = new WeakSet();

/**
 * @param {string} message
 * @param {boolean} isFailure
 */
function report(message, isFailure) {
  const news = byId("news");
  setChildren(news, message);
  news.className = isFailure ? "bad" : "good";
  clearTimeout(timer);
  timer = setTimeout(() => setChildren(news), isFailure ? FAILURE_MS : SUCCESS_MS);
}

/**
 * A second click is ignored while the first is in flight.
 * @param {Work} work
 */
const handlerFor = (work) => async (/** @type {Event} */ event) => {
  const source = event.currentTarget;
  event.preventDefault();
  if (!source || running.has(source)) return;
  running.add(source);
  try {
    const message = await work();
    if (message) report(message, false);
  } catch (error) {
    report(messageOf(error), true);
  }
  running.delete(source);
  refreshPage();
};

/**
 * @param {string} label
 * @param {Work} work
 */
export const actionButton = (label, work) =>
  make("button", { type: "button", "data-key": label, onclick: handlerFor(work) }, label);

/**
 * A button that first asks QUESTION.
 * @param {string} label
 * @param {string} question
 * @param {Work} work
 */
export const dangerButton = (label, question, work) =>
  make(
    "button",
    {
      type: "button",
      class: "danger",
      "data-key": label,
      onclick: handlerFor(async () => (confirm(visible(question)) ? work() : undefined)),
    },
    label,
  );

/**
 * @param {string} label  of its button
 * @param {Work} work
 * @param {Content[]} fields
 */
export const actionForm = (label, work, ...fields) =>
  make("form", { onsubmit: handlerFor(work) }, fields, make("button", { class: "primary" }, label));

/**
 * @param {string} label
 * @param {Content} control
 */
export const field = (label, control) => make("label", { class: "field" }, make("span", {}, label), control);

/** @param {import("./dom.js").Attributes} attributes */
export const input = (attributes) =>
  make("input", { autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes });

export const pathInput = () =>
  input({ required: true, placeholder: "/path", pattern: "/.*", title: "A path that starts with /" });
