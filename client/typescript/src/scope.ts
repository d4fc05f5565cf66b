// Waiting and cancellation. Internal calls take a Scope, because an AbortSignal for each request would cost
// more than the request.

import { now } from './clock';
import { SynodError } from './errors';
import { real } from './timers';

const MAX_TIMER_MS = 2 ** 31 - 1; // Node runs a longer timer at once

export class Notifier extends Set<() => void> {
  notify(): void {
    for (const listener of this) listener();
  }
}

const abortListeners = new WeakMap<AbortSignal, Notifier & { handleEvent(): void }>();

/** Returns a function that removes the listener. A signal gets one event listener, however many calls share it. */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  let listeners = abortListeners.get(signal);
  if (!listeners) {
    const notifier = new Notifier();
    listeners = Object.assign(notifier, { handleEvent: () => notifier.notify() });
    abortListeners.set(signal, listeners);
  }
  if (listeners.size === 0) signal.addEventListener('abort', listeners);
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) signal.removeEventListener('abort', listeners);
  };
}

export function abortError(signal: AbortSignal): SynodError {
  const reason: unknown = signal.reason;
  return new SynodError((reason as Error | null)?.name === 'TimeoutError' ? 'TIMEOUT' : 'CANCELLED', '', reason);
}

/** The lifetime of an activity. It ends with its parent or after a timeout, and then notifies its listeners. */
export class Scope extends Notifier {
  error?: SynodError;
  readonly deadline: number;
  readonly #timer?: NodeJS.Timeout;
  readonly #unlink?: () => void;

  constructor(parent?: Scope | AbortSignal, timeoutMs = Infinity) {
    super();
    this.deadline = Math.min(now() + timeoutMs, parent instanceof Scope ? parent.deadline : Infinity);
    if (parent instanceof Scope) {
      const follow = () => this.cancel(parent.error);
      this.error = parent.error;
      parent.add(follow);
      this.#unlink = () => parent.delete(follow);
    } else if (parent?.aborted) {
      this.error = abortError(parent);
    } else if (parent) {
      this.#unlink = onAbort(parent, () => this.cancel(abortError(parent)));
    }
    if (timeoutMs <= MAX_TIMER_MS)
      this.#timer = real.setTimeout(() => this.cancel(new SynodError('TIMEOUT')), timeoutMs);
  }

  cancel(error = new SynodError('CLOSED')): void {
    this.detach();
    if (this.error) return;
    this.error = error;
    this.notify();
  }

  /** Frees the timer and the parent's listener. Each scope needs this call or `cancel`. */
  detach(): void {
    real.clearTimeout(this.#timer);
    this.#unlink?.();
  }

  check(): void {
    if (this.error) throw this.error;
  }

  /** Waits for the time or a notification. Returns false if the scope has ended. */
  sleep(ms: number, ...wakers: Notifier[]): Promise<boolean> {
    if (this.error) return Promise.resolve(false);
    wakers.push(this);
    return new Promise((resolve) => {
      const wake = () => {
        real.clearTimeout(timer);
        for (const waker of wakers) waker.delete(wake);
        resolve(!this.error);
      };
      const timer = ms <= MAX_TIMER_MS ? real.setTimeout(wake, Math.max(ms, 0)) : undefined;
      for (const waker of wakers) waker.add(wake);
    });
  }
}

export async function within<T>(
  parent: Scope | AbortSignal | undefined,
  timeoutMs: number,
  work: (scope: Scope) => Promise<T>,
): Promise<T> {
  const scope = new Scope(parent, timeoutMs);
  try {
    return await work(scope);
  } finally {
    scope.detach();
  }
}

/** A promise that never rejects, with a flag that says whether it has resolved. */
export class Latch {
  isSet = false;
  #resolve = () => {};
  readonly promise = new Promise<void>((resolve) => (this.#resolve = resolve));

  set(): void {
    this.isSet = true;
    this.#resolve();
  }
}
