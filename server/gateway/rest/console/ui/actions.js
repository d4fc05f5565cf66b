// Buttons and forms that change something, and the message that reports the outcome.
import { messageOf } from "../core/api.js";
import { byId, make, setChildren, visible } from "./dom.js";
import { refreshPage } from "./live.js";

const SUCCESS_MS = 5000;
const FAILURE_MS = 20000;

/** @typedef {import("./dom.js").Content} Content */
/**
 * Returns the message for its success, or nothing if it was cancelled.
 * @typedef {() => Promise<string | {warning: string} | undefined>} Work
 */

let timer = 0;
/** @type {WeakSet<EventTarget>} */
const running = new WeakSet();

/**
 * @param {string} message
 * @param {import("./dom.js").Tone} tone
 */
function report(message, tone) {
  const news = byId("news");
  setChildren(news, message);
  news.className = tone;
  clearTimeout(timer);
  timer = setTimeout(() => setChildren(news), tone === "good" ? SUCCESS_MS : FAILURE_MS);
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
    if (typeof message === "string") report(message, "good");
    else if (message) report(message.warning, "warn");
  } catch (error) {
    report(messageOf(error), "bad");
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
