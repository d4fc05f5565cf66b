// Health checks that the instance's own process runs.

import type { IncomingMessage } from 'node:http';
import { splitAddress, unbracket } from './address';
import { badArgument, checkKeys } from './arguments';
import { now } from './clock';
import { toError } from './errors';
import { type Health, takesTraffic } from './instance';
import { lazy } from './lazy';
import { serviceNames, startTls } from './names';
import { Notifier, Scope } from './scope';
import { real } from './timers';

/**
 * A check passes unless it throws or returns `false` or a warning. Every reader of the service can see a warning. An
 * exception may contain secrets, so it is logged instead.
 */
export type CheckOutcome = void | boolean | { warning: string };

/** The first result counts at once, but a warning leaves the instance `starting` until the check has passed. */
export type Check = {
  /** Between runs; 10 s by default. */
  intervalMs?: number;
  /** Of a run; 2 s by default. */
  timeoutMs?: number;
  /** The consecutive successes that end `critical`; 1 by default. */
  rise?: number;
  /** The consecutive failures that cause `critical`; 3 by default. */
  fall?: number;
} & (
  | /** Passes if a GET request gets the status 2xx within five redirects, and warns for 429. */ { http: string }
  | /** Passes if HOST:PORT accepts a connection. */ { tcp: string }
  | { run: (signal: AbortSignal) => CheckOutcome | Promise<CheckOutcome> }
);

/** An element of a record's `failed_checks`. */
export interface CheckResult {
  id: string;
  kind: string;
  status: Health;
  output: string;
  since_ms: number;
}

type Probe = (scope: Scope, signal: AbortSignal) => CheckOutcome | Promise<CheckOutcome>;

/** A failure of a function that the library reports itself, and that readers of the service may therefore see. */
export class PublicFailure extends Error {}

type Outcome = [status: Health, message: string, isPrivate?: boolean];

export const MAX_CHECKS = 8;
const REASON_INTERVAL_MS = 10_000; // between writes that change only a check's message
const MAX_REDIRECTS = 5;

const isHttp = (url: URL) => /^https?:$/.test(url.protocol);

/** Returns the head of the response, and closes the connection. */
async function httpGet(url: URL, scope: Scope, signal: AbortSignal): Promise<IncomingMessage> {
  const isSecure = url.protocol === 'https:';
  const socket = await serviceNames.dial(scope, `${url.hostname}:${url.port || (isSecure ? 443 : 80)}`, Infinity);
  const createConnection = () => (isSecure ? startTls(socket, unbracket(url.hostname)) : socket);
  const options = { protocol: 'http:', signal, createConnection, headers: { host: url.host } };
  return new Promise<IncomingMessage>((resolve, reject) => {
    lazy.http.get(url, options, resolve).on('upgrade', resolve).on('error', reject);
  }).finally(() => socket.destroy());
}

function httpProbe(target: string): Probe {
  if (!URL.canParse(target) || !isHttp(new URL(target))) {
    throw badArgument('an HTTP check needs a URL such as http://127.0.0.1:8080/health');
  }
  return async (scope, signal) => {
    for (let url = new URL(target), redirects = 0; ; redirects++) {
      const { statusCode: status = 0, headers } = await httpGet(url, scope, signal);
      if (status >= 200 && status <= 299) return true;
      if (status === 429) return { warning: 'HTTP 429' };
      const next = status >= 300 && status <= 399 && headers.location && new URL(headers.location, url);
      if (!next || !isHttp(next) || redirects === MAX_REDIRECTS) throw new Error(`HTTP ${status}`);
      url = next;
    }
  };
}

function chooseProbe(check: Check): [key: string, Probe] {
  if ('http' in check) return ['http', httpProbe(check.http)];
  if ('run' in check && typeof check.run === 'function') return ['run', (_, signal) => check.run(signal)];
  if (!('tcp' in check)) throw badArgument('a check needs http, tcp or a function in run');
  try {
    splitAddress(check.tcp);
  } catch (error) {
    throw badArgument(toError(error).message);
  }
  return ['tcp', async (scope) => void (await serviceNames.dial(scope, check.tcp, Infinity)).destroy()];
}

export class Checker {
  result: CheckResult;
  /** The output, or the private message behind it. */
  reason = '';
  readonly #probe: Probe;
  readonly #settings;
  /** The consecutive results that contradict the status. */
  #streak = 0;
  #publishedAt = 0;
  #hasPassed = false;

  constructor(check: Check, id: string, status: Health = 'starting') {
    const [key, probe] = chooseProbe(check);
    const { intervalMs = 10_000, timeoutMs = 2000, rise = 1, fall = 3 } = check;
    this.#settings = { intervalMs, timeoutMs, rise, fall };
    checkKeys(check, [key], Object.keys(this.#settings));
    if (!Object.values(this.#settings).every((value) => typeof value === 'number' && value > 0)) {
      throw badArgument('the numbers of a check must be positive');
    }
    this.#probe = probe;
    this.result = { id, kind: key === 'run' ? 'function' : key, status, output: '', since_ms: 0 };
  }

  /** What the check's status means for the instance. */
  get health(): Health {
    return this.result.status === 'warning' && !this.#hasPassed ? 'starting' : this.result.status;
  }

  /** Calls `onChange` whenever the result has changed. A run that overstays keeps failing, and is not repeated. */
  async run(life: Scope, onChange: () => void): Promise<void> {
    const { intervalMs, timeoutMs } = this.#settings;
    const report = (...outcome: Outcome) => !life.error && this.#take(...outcome) && onChange();
    for (let pause = 0; await life.sleep(pause); pause = intervalMs) {
      const [scope, finished] = [new Scope(life, timeoutMs), new Notifier()];
      let outcome: Outcome | undefined;
      void this.#runOnce(scope).then((result) => {
        outcome = result;
        finished.notify();
      });
      if ((await scope.sleep(Infinity, finished)) && outcome) report(...outcome);
      scope.detach();
      if (!scope.error) continue;
      do report('critical', `no result within ${timeoutMs} ms`);
      while (!outcome && (await life.sleep(intervalMs, finished)) && !outcome);
    }
  }

  async #runOnce(scope: Scope): Promise<Outcome> {
    const controller = new AbortController();
    scope.add(() => controller.abort(scope.error));
    try {
      const outcome = await this.#probe(scope, controller.signal);
      if (outcome === false) return ['critical', 'the check returned false'];
      return typeof outcome === 'object' && outcome?.warning !== undefined
        ? ['warning', `${outcome.warning}`]
        : ['passing', ''];
    } catch (error) {
      const isPrivate = this.result.kind === 'function' && !(error instanceof PublicFailure);
      return ['critical', toError(error).message, isPrivate];
    }
  }

  /** Counts a result, and reports whether the status or its reason has changed. */
  #take(...[status, message, isPrivate]: Outcome): boolean {
    const old = this.result;
    const reason = message.slice(0, 127).replaceAll('\0', ' ').toWellFormed();
    const threshold = status === 'critical' ? this.#settings.fall : this.#settings.rise;
    if (old.status !== 'starting' && takesTraffic(old.status) !== takesTraffic(status) && ++this.#streak < threshold)
      return false;
    this.#streak = 0;
    this.#hasPassed ||= status === 'passing';
    if (status === old.status && (reason === this.reason || now() - this.#publishedAt < REASON_INTERVAL_MS))
      return false;
    const output = isPrivate ? 'the check function failed' : reason;
    this.reason = reason;
    this.result = { ...old, status, output, since_ms: status === old.status ? old.since_ms : real.wallTime() };
    this.#publishedAt = now();
    return true;
  }
}
