// Reads a stream of server-sent events.  EventSource cannot send an Authorization header.
import { ApiError, parseJson, request } from "./api.js";

const RETRY_MS = 1000;
const SILENCE_MS = 35000; // the member sends a heartbeat every 15 s

/**
 * `hasGap`: the stream was lost before its first ID, so it could not be resumed.
 * @typedef {{onOpen: (hasGap: boolean) => void, onEvent: (name: string, data: any) => void, onLoss: () => void}}
 *   Listener
 */

/**
 * Split a body into events, which end with an empty line.
 * @param {Response} response
 * @param {() => void} onBytes
 */
async function* readEvents(response, onBytes) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk; (chunk = (await reader?.read())?.value) !== undefined;) {
    const events = (rest + chunk).split("\n\n");
    rest = events.pop() ?? "";
    onBytes();
    for (const event of events) {
      yield new Map(event.split("\n").map((line) => [line.split(":", 1)[0], line.slice(line.indexOf(":") + 1).trim()]));
    }
  }
}

/**
 * Follow the stream at PATH, and resume it after a lost connection.  A refusal arrives as an "end" event.  Return a
 * function that stops.
 * @param {string} path
 * @param {import("./api.js").Query} query
 * @param {Listener} listener
 */
export function followEvents(path, query, listener) {
  let attempt = new AbortController();
  let isStopped = false;
  let wasOpen = false;
  let lastId = "";
  let watchdog = 0;
  const stop = () => {
    isStopped = true;
    clearTimeout(watchdog);
    attempt.abort();
  };
  const restartWatchdog = () => {
    clearTimeout(watchdog);
    watchdog = setTimeout(() => attempt.abort(), SILENCE_MS);
  };
  /**
   * @param {string} name
   * @param {any} data
   */
  const deliver = (name, data) => {
    listener.onEvent(name, data);
    if (name === "end") stop();
  };
  const follow = async () => {
    attempt = new AbortController();
    restartWatchdog();
    const response = await request(path, {
      query,
      signal: attempt.signal,
      headers: lastId ? { "Last-Event-ID": lastId } : {},
    });
    listener.onOpen(wasOpen && !lastId);
    wasOpen = true;
    for await (const event of readEvents(response, restartWatchdog)) {
      lastId = event.get("id") ?? lastId;
      if (event.has("data")) deliver(event.get("event") ?? "", parseJson(event.get("data") ?? ""));
    }
  };
  (async () => {
    while (!isStopped) {
      await follow().catch((error) => {
        if (error instanceof ApiError && error.status >= 400 && error.status < 500) deliver("end", error);
      });
      if (!isStopped) listener.onLoss();
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  })();
  return stop;
}
