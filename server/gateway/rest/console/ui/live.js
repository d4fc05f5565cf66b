// Parts of a page that refresh themselves, and that are marked whenever they are not known to be current.
import { ApiError, messageOf } from "../core/api.js";
import { connection, onConnectionChange } from "../core/connection.js";
import { capitalized, clock } from "../core/format.js";
import { make, notice, remark, text } from "./dom.js";
import { morph } from "./morph.js";

const INTERVAL_MS = 2000;
const INTERVAL_MAX_MS = 30000;
const IDLE_FACTOR = 10; // a request that takes 1 s is repeated after 10 s, which bounds the load on the member
const SLOW_MS = 8000; // with a longer interval, the time of the data is shown
const OVERDUE_MS = 6000;

/** @typedef {import("./dom.js").Content} Content */

/** @type {Set<Live>} */
const regions = new Set();
/** @type {(() => void)[]} */
const cleanups = [];

/**
 * Call CLEANUP when the user leaves the page.
 * @param {() => void} cleanup
 */
export const onLeave = (cleanup) => cleanups.push(cleanup);

export const leavePage = () => cleanups.splice(0).forEach((cleanup) => cleanup());

export const refreshPage = () => regions.forEach((region) => region.refresh());

export class Live {
  #note = make("p", { class: "live-note" });
  #content = make("div", { class: "live-content" }, remark("Loading…"));
  element = make("div", { class: "live", "aria-busy": "true" }, this.#note, this.#content);
  #load;
  #needsQuorum;
  #intervalMs;
  #timer = 0;
  #turn = 0;
  #loadedMs = 0; // 0: it shows no data
  #dueMs = 0;
  #hadQuorum = false; // when the data was loaded
  #failure = "";

  /**
   * LOAD returns the content.  Without `needsQuorum`, it is current as long as the member responds.
   * @param {() => Promise<Content>} load
   * @param {{needsQuorum?: boolean, intervalMs?: number}} options
   */
  constructor(load, { needsQuorum = true, intervalMs = INTERVAL_MS } = {}) {
    this.#load = load;
    this.#needsQuorum = needsQuorum;
    this.#intervalMs = intervalMs;
    regions.add(this);
    onLeave(() => {
      regions.delete(this);
      clearTimeout(this.#timer);
      this.#turn++;
    });
    queueMicrotask(() => this.refresh());
  }

  async refresh() {
    if (!regions.has(this)) return;
    const turn = ++this.#turn;
    const begunMs = Date.now();
    const hadQuorum = connection.state === "current";
    let delayMs = INTERVAL_MS;
    clearTimeout(this.#timer);
    try {
      const content = await this.#load();
      if (turn !== this.#turn) return;
      delayMs = Math.min(INTERVAL_MAX_MS, Math.max(this.#intervalMs, IDLE_FACTOR * (Date.now() - begunMs)));
      if (!this.#needsQuorum) delayMs = this.#intervalMs; // these are slow only because they wait for a member
      this.#show(content, Date.now());
      this.#hadQuorum = hadQuorum;
      this.#dueMs = Date.now() + delayMs;
    } catch (error) {
      if (turn !== this.#turn) return;
      this.#fail(error);
    }
    this.#timer = setTimeout(() => document.hidden || this.refresh(), delayMs);
    this.mark();
  }

  /**
   * @param {Content} content
   * @param {number} loadedMs
   */
  #show(content, loadedMs) {
    const focused = document.activeElement;
    morph(this.#content, make("div", {}, content));
    // A row that moves loses the focus.
    if (focused instanceof HTMLElement && focused !== document.activeElement) focused.focus({ preventScroll: true });
    this.element.removeAttribute("aria-busy");
    this.#loadedMs = loadedMs;
    this.#failure = "";
  }

  /**
   * Keep the data during an outage, but not after a refusal.
   * @param {unknown} error
   */
  #fail(error) {
    const isOutage = error instanceof ApiError && (error.status === 0 || error.status >= 500);
    if (isOutage && this.#loadedMs > 0) {
      this.#failure = error.message;
      return;
    }
    const isDenied = error instanceof ApiError && error.code === "DENIED";
    this.#show(notice("bad", text(isDenied ? capitalized(error.message) : `Cannot load this: ${messageOf(error)}`)), 0);
    if (!(error instanceof ApiError)) reportError(error);
  }

  #whyStale() {
    const since = `Not current: last updated at ${clock(this.#loadedMs)}`;
    if (this.#loadedMs === 0) return "";
    if (connection.state === "lost" || connection.state === "unknown") return since + ".";
    if (this.#failure) return `${since}; ${this.#failure}.`;
    if (Date.now() > this.#dueMs + OVERDUE_MS) return since + ".";
    const isConfirmed = !this.#needsQuorum || (this.#hadQuorum && connection.state === "current");
    return isConfirmed ? "" : "Not current: this member's own copy, which may lack recent changes.";
  }

  mark() {
    const why = this.#whyStale();
    const isSlow = this.#loadedMs > 0 && this.#dueMs - this.#loadedMs > SLOW_MS;
    const note =
      why || (isSlow ? `As of ${clock(this.#loadedMs)}. This is slow to read, so it is refreshed less often.` : "");
    this.element.classList.toggle("stale", why !== "");
    if (this.#note.textContent !== note) this.#note.textContent = note;
  }
}

/**
 * @param {() => Promise<Content>} load
 * @param {{needsQuorum?: boolean, intervalMs?: number}} options
 */
export const live = (load, options = {}) => new Live(load, options).element;

const markPage = () => regions.forEach((region) => region.mark());
let lastState = connection.state;

onConnectionChange(() => {
  markPage();
  if (connection.state !== lastState && connection.state !== "unknown") refreshPage();
  lastState = connection.state;
});
document.addEventListener("visibilitychange", () => {
  markPage();
  if (!document.hidden) refreshPage();
});
setInterval(markPage, 1000);
