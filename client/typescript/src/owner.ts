// Sessions and leases as the client relies on them: until a deadline that it reads from the clock at each use.

import { setMaxListeners } from 'node:events';
import { clamp, now } from './clock';
import type { Connection } from './connection';
import { SynodError } from './errors';
import { real } from './timers';

/** A session or a lease that the client renews. */
export class Owner {
  timeoutMs = 0;
  /** When the latest confirmed renewal was sent. */
  renewedAt = 0;
  /** Until when the client may rely on it. */
  deadline = 0;
  /** Why it has ended. */
  error?: SynodError;
  onEnd?: () => void;
  /** Called when nothing may rely on it any longer. */
  readonly dependents = new Set<(reason: SynodError) => void>();
  #askedAt = 0;
  #askedOn?: Connection;

  constructor(public id = 0n) {}

  /** Allows for clock drift and for stopping work. */
  get marginMs(): number {
    return clamp(this.timeoutMs / 10, 100, 5000);
  }

  isSafe(time = now()): boolean {
    return !this.error && time < this.deadline;
  }

  extend(sentAt: number, timeoutMs: number): void {
    this.renewedAt = sentAt;
    this.timeoutMs = timeoutMs;
    this.deadline = Math.max(this.deadline, sentAt + timeoutMs - this.marginMs);
  }

  /** Reports whether a renewal is due, and counts it as sent. */
  claimRenewal(connection: Connection, time: number): boolean {
    const repeatMs = (this.timeoutMs || 1000) / 3;
    const dueAt = Math.max(this.renewedAt + this.timeoutMs / 3, this.#askedAt + repeatMs);
    if (this.#askedOn === connection && time < dueAt) return false;
    this.#askedAt = time;
    this.#askedOn = connection;
    return true;
  }

  endDependents(reason: SynodError): void {
    for (const dependent of this.dependents) dependent(reason);
  }
}

/**
 * Returns a signal that polls at each read, so that it is right even before any timer has run, and a function that
 * polls for the sake of its listeners.
 */
export function checkedSignal(poll: () => unknown): { signal: AbortSignal; update: () => void } {
  const controller = new AbortController();
  const { signal } = controller;
  setMaxListeners(0, signal); // each fetch that gets it adds a listener, which stays until the request is collected
  let reason: unknown;
  const update = () => {
    if (reason === undefined && (reason = poll()) !== undefined) controller.abort(reason);
  };
  const throwIfAborted = () => {
    if (signal.aborted) throw signal.reason;
  };
  Object.defineProperties(signal, {
    aborted: { get: () => (update(), reason !== undefined) },
    reason: { get: () => (update(), reason) },
    throwIfAborted: { value: throwIfAborted },
  });
  update();
  return { signal, update };
}

/** A reliance on an owner, which ends at its deadline at the latest, and never resumes. */
export class Hold {
  cleanupAt?: number;
  /** The delay of a lock. */
  delayMs = 0;
  onEnd?: (reason: SynodError) => void;
  #reason?: SynodError;
  #checked?: ReturnType<typeof checkedSignal>;

  constructor(
    readonly owner: Owner,
    /** Runs after the user has had the time to stop. */
    readonly cleanup?: () => void,
    readonly describe = (reason: SynodError) => reason,
  ) {}

  /** The time between telling a holder that is cut off to stop, and the earliest start of a successor. */
  get graceMs(): number {
    return this.owner.marginMs + this.delayMs;
  }

  /** Why it has ended. */
  get reason(): SynodError | undefined {
    if (!this.#reason && !this.owner.isSafe()) this.end(this.owner.error ?? new SynodError('NOT_RENEWED'));
    return this.#reason;
  }

  get error(): SynodError | undefined {
    const { reason } = this;
    return reason && this.describe(reason);
  }

  get signal(): AbortSignal {
    return (this.#checked ??= checkedSignal(() => this.error)).signal;
  }

  readonly end = (reason: SynodError): void => {
    if (!this.#reason) {
      this.#reason = reason;
      this.onEnd?.(reason);
    }
    this.owner.dependents.delete(this.end);
    // Listeners may call the client, so they must not run in the middle of its work.
    if (this.#checked) real.queueMicrotask(this.#checked.update);
  };
}
