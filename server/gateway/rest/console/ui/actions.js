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
let unusedReason = ""; // of a drain that has failed

/**
 * @param {string} message
 * @param {import("./dom.js").Tone} tone
 */
function report(message, tone) {
  const news = byId("news");
  setChildren(news, message);
  news.className = tone;
  news.onclick = () => setChildren(news);
  clearTimeout(timer);
  timer = setTimeout(() => setChildren(news), tone === "good" ? SUCCESS_MS : FAILURE_MS);
}

/**
 * A click is ignored while an earlier one is in flight.  So is the second of a double click, because another row may
 * have moved under the pointer.
 * @param {Work} work
 */
const handlerFor = (work) => async (/** @type {Event} */ event) => {
  const source = event.currentTarget;
  event.preventDefault();
  if (!(source instanceof Element) || source.ariaBusy || (event instanceof MouseEvent && event.detail > 1)) return;
  source.ariaBusy = "true";
  try {
    const message = await work();
    if (typeof message === "string") report(message, "good");
    else if (message) report(message.warning, "warn");
  } catch (error) {
    report(messageOf(error), "bad");
  }
  source.ariaBusy = null;
  refreshPage();
};

/**
 * @param {string} label
 * @param {Work} work
 * @param {string} key  buttons that replace each other share it, and so keep the focus
 */
export const actionButton = (label, work, key = label) =>
  make("button", { type: "button", "data-key": key, onclick: handlerFor(work) }, label);

/**
 * The button that drains SUBJECT or ends its drain.  Both name it in a question first.
 * @param {string} subject
 * @param {boolean} isDrained
 * @param {(options: import("../core/api.js").Options, reason: string) => ReturnType<Work>} send
 * @param {string} question  before the drain is ended
 */
export function drainToggle(subject, isDrained, send, question = `Return ${subject} to service?`) {
  const undrain = async () => (confirm(visible(question)) ? send({ method: "DELETE" }, "") : undefined);
  const drain = async () => {
    const reason = prompt(visible(`Lookups will no longer return ${subject}. Reason for the drain:`), unusedReason);
    if (reason === null) return undefined;
    unusedReason = reason;
    const outcome = await send({ method: "PUT", body: JSON.stringify(reason ? { reason } : {}) }, reason);
    unusedReason = "";
    return outcome;
  };
  return actionButton(isDrained ? "Undrain" : "Drain", isDrained ? undrain : drain, "drain");
}

/**
 * The outcome of an action that succeeded, with those WARNINGS that apply.
 * @param {string} message
 * @param {(string | false | undefined)[]} warnings
 */
export const succeeded = (message, ...warnings) =>
  warnings.some(Boolean) ? { warning: [message, ...warnings].filter(Boolean).join(" ") } : message;

/**
 * A button that first asks QUESTION.
 * @param {string} label
 * @param {string | (() => Promise<string>)} question
 * @param {Work} work
 */
export const dangerButton = (label, question, work) =>
  make(
    "button",
    {
      type: "button",
      class: "danger",
      "data-key": label,
      onclick: handlerFor(async () =>
        confirm(visible(typeof question === "string" ? question : await question())) ? work() : undefined,
      ),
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
