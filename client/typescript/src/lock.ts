// Locks as programs see them.

import type { CallOptions, CleanupOptions, Data } from './arguments';
import type { Guard } from './condition';
import type { Contender } from './contender';
import type { SynodError } from './errors';
import { checkedSignal } from './owner';
import { onAbort } from './scope';

export interface LockOptions extends CallOptions {
  /** Limits the wait, which has no limit by default. 0 takes a free lock, and otherwise fails with `TIMEOUT`. */
  timeoutMs?: number;
  /** Holds the lock together with other shared holders, but never with an exclusive one. */
  shared?: boolean;
  /** Makes the lock a semaphore. All contenders must give the same number. */
  holders?: number;
  /** Keeps the lock unavailable for this long if this holder loses it instead of releasing it. */
  delayMs?: number;
  /** Describes the holder, for `synod locks` and `Client.leader`. */
  value?: Data;
}

/** What a lock and a term of leadership have in common. */
export abstract class Grant implements AsyncDisposable {
  /** The fencing token, which is higher than those of earlier grants. */
  readonly token: bigint;
  /** The condition that this grant still lasts. It also stops a process that is paused between a check and a write. */
  readonly guard: Guard;
  readonly #contender: Contender;
  readonly #signal?: AbortSignal;

  /** @internal */
  constructor(contender: Contender, signal?: AbortSignal) {
    this.#contender = contender;
    this.#signal = signal && this.bind(signal);
    this.token = contender.token;
    this.guard = { path: contender.path, token: contender.token };
  }

  /** @internal A field would be printed with the grant, and leads to the credentials. */
  protected get contender(): Contender {
    return this.#contender;
  }

  /**
   * Aborts when the grant is given up or lost. If the client is cut off, that happens before the ensemble can grant
   * the lock to another. `aborted`, `reason` and `throwIfAborted` read the clock, so they need no timer to have run.
   * Under `withLock` and `lead`, it also aborts with their option `signal`.
   */
  get signal(): AbortSignal {
    return this.#signal ?? this.#contender.hold.signal;
  }

  /** Missing while the grant lasts, and then `NOT_HELD` with the reason. It reads the clock too. */
  get error(): SynodError | undefined {
    return this.#contender.hold.error;
  }

  /**
   * Returns a signal that aborts with this grant or with another signal. Unlike one from `AbortSignal.any`, it reads
   * the clock too. Dispose of it when the work is done, if both may last much longer.
   */
  bind(other: AbortSignal): AbortSignal & Disposable {
    const sources = [this.signal, other];
    const { signal, update } = checkedSignal(() => sources.find(({ aborted }) => aborted)?.reason);
    const unlinks = signal.aborted ? [] : sources.map((source) => onAbort(source, update));
    const dispose = () => unlinks.forEach((unlink) => unlink());
    signal.addEventListener('abort', dispose);
    return Object.assign(signal, { [Symbol.dispose]: dispose });
  }

  /** Gives the grant up, and ignores a failure. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#contender.unlock('release', {}).catch(() => {});
  }
}

/** One grant of a distributed lock. */
export class Lock extends Grant {
  /**
   * Aborts the signal and releases the lock. It waits for the confirmation at most until the session's deadline, and
   * fails with `NOT_HELD` if the lock was lost or released before.
   */
  release(options: CleanupOptions = {}): Promise<void> {
    return this.contender.unlock('release', options);
  }
}
