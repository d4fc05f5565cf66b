// Builds elements.  Strings only ever become text nodes, with their invisible characters escaped.
import { pageUrl } from "../core/paths.js";

/** @typedef {Node | string | number | false | null | undefined | Contents} Content */
/** @typedef {Content[]} Contents */
/** @typedef {Record<string, string | number | boolean | undefined | ((event: Event) => unknown)>} Attributes */
/** @typedef {"good" | "warn" | "bad" | "neutral"} Tone */

const INVISIBLE = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]/g;
const JOINER_IN_EMOJI = /(?<=\p{ExtPict}[\ufe0f\p{EMod}]?)\u200d(?=\p{ExtPict})/uy;

/** @param {string} text */
export const visible = (text) =>
  text.replace(INVISIBLE, (c, /** @type {number} */ position) => {
    JOINER_IN_EMOJI.lastIndex = position;
    return JOINER_IN_EMOJI.test(text) ? c : "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0");
  });

/**
 * @param {Element} parent
 * @param {Content} content
 */
function append(parent, content) {
  if (Array.isArray(content)) content.forEach((part) => append(parent, part));
  else if (content instanceof Node) parent.append(content);
  else if (content || content === 0) parent.append(visible(String(content)));
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Content} content
 */
function fill(element, attributes, content) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") Reflect.set(element, name, value);
    else if (value !== false && value !== undefined) element.setAttribute(name, value === true ? "" : String(value));
  }
  append(element, content);
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Attributes} attributes
 * @param {Contents} content
 */
export const make = (tag, attributes = {}, ...content) => fill(document.createElement(tag), attributes, content);

/**
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {Contents} content
 */
export const makeSvg = (tag, attributes, ...content) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, content);

/**
 * @param {Element} parent
 * @param {Contents} content
 */
export function setChildren(parent, ...content) {
  parent.replaceChildren();
  append(parent, content);
}

/**
 * An element of index.html.
 * @param {string} id
 */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * A user's text, isolated so that its direction cannot reorder its neighbours.
 * @param {string} value
 */
export const text = (value) => make("bdi", {}, value);

/**
 * The same, cut to LENGTH characters.
 * @param {string} value
 * @param {number} length
 */
export const excerpt = (value, length) => text(value.length > length ? value.slice(0, length) + "…" : value);

/**
 * @param {string} href  a fragment
 * @param {Contents} content
 */
export const link = (href, ...content) => make("a", { href }, content);

/** @param {string} path */
export const nodeLink = (path) => link(pageUrl("nodes", path), text(path));

/** @param {Contents} content */
export const heading = (...content) => make("h1", {}, content);

/**
 * @param {string} title
 * @param {Contents} content
 */
export const section = (title, ...content) => make("section", { "data-key": title }, make("h2", {}, title), content);

/** @param {Contents} content */
export const remark = (...content) => make("p", { class: "dim" }, content);

/** @param {Contents} content */
export const dim = (...content) => make("span", { class: "dim" }, content);

/** @param {Contents} content */
export const code = (...content) => make("code", {}, content);

/**
 * @param {Tone} tone
 * @param {Contents} content
 */
export const notice = (tone, ...content) => make("p", { class: "notice " + tone }, content);

/**
 * @param {Tone} tone
 * @param {Contents} content
 */
export const badge = (tone, ...content) => make("span", { class: "badge " + tone }, content);

/** @param {Contents} items */
export const chips = (items) => items.map((item) => [make("bdi", { class: "chip" }, item), " "]);

/** @param {Contents} content */
export const toolbar = (...content) => make("div", { class: "toolbar" }, content);

/**
 * A list of names and values; those without a value are omitted.
 * @param {[string, Content][]} pairs
 */
export const facts = (pairs) =>
  make(
    "dl",
    { class: "facts" },
    pairs.map(
      ([name, value]) => (value || value === 0) && make("div", {}, make("dt", {}, name), make("dd", {}, value)),
    ),
  );
