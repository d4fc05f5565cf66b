// Keeps a stream's events for a reader. If that falls behind, the stream pauses and later resumes from the history.

import type { Core } from './core';
import { SynodError } from './errors';
import { abortError, Notifier, onAbort, type Scope } from './scope';
import { Stream, type StreamListener, type StreamOptions } from './stream';
import type { WatchEvent } from './watch';

const MAX_BYTES = 4 << 20;
const BYTES_PER_ITEM = 256; // the decoded objects

export class Backlog implements StreamListener {
  readonly stream: Stream;
  readonly #changed = new Notifier();
  readonly #signal?: AbortSignal;
  #unlink?: () => void;
  #events: { event: WatchEvent; size: number }[] = [];
  #size = 0;
  /** Why the stream has ended, whether the reader knows, and with which ensemble. */
  #failure?: { error: SynodError; isReported: boolean; ensemble: number };
  #closed?: SynodError;

  /** The signal closes the backlog. */
  constructor(
    readonly core: Core,
    options: StreamOptions,
    signal?: AbortSignal,
  ) {
    this.stream = new Stream(core, options, this);
    this.#signal = signal;
    this.#open();
  }

  #open(): void {
    const signal = this.#signal;
    this.#failure = undefined;
    this.#unlink = signal && onAbort(signal, () => this.close(abortError(signal)));
    this.stream.open();
  }

  /** Waits until the stream has started, and closes the backlog if that fails. */
  async start(scope: Scope): Promise<void> {
    try {
      await this.core.until(scope, this.#changed, () => this.stream.isStarted || this.#check());
    } catch (error) {
      this.close();
      throw error;
    }
  }

  onStart(): void {
    this.#changed.notify();
  }

  onEvent(event: WatchEvent, frameBytes: number): void {
    const size = frameBytes + BYTES_PER_ITEM * (1 + event.changes.length + event.nodes.length);
    this.#events.push({ event, size });
    if ((this.#size += size) > MAX_BYTES) this.stream.pause();
    this.#changed.notify();
  }

  onEnd(error: SynodError): void {
    this.#unlink?.();
    this.#failure = { error, isReported: false, ensemble: this.core.ensemble };
    this.#changed.notify();
  }

  /** Throws why the stream has ended. If the reader knows that already, it opens the stream again. */
  #check(): undefined {
    const closed = this.#closed ?? (this.#signal?.aborted && abortError(this.#signal));
    if (closed) throw closed;
    if (this.#failure?.isReported && this.#failure.error.code !== 'CLOSED') {
      if (this.#failure.ensemble !== this.core.ensemble) this.stream.reset();
      this.#open();
    }
    if (!this.#failure) return;
    this.#failure.isReported = true;
    throw this.#failure.error;
  }

  /** Waits for events, and passes up to `count` at a time to `apply` until that returns a value. */
  take<T>(scope: Scope, count: number, apply: (events: WatchEvent[]) => T | undefined): Promise<T> {
    return this.core.until(scope, this.#changed, () => {
      const taken = count === 1 && this.#events.length > 0 ? [this.#events.shift()!] : this.#events.splice(0, count);
      for (const { size } of taken) this.#size -= size;
      if (this.#size === 0) this.stream.resume();
      return (taken.length > 0 && apply(taken.map(({ event }) => event))) || this.#check();
    });
  }

  close(reason = new SynodError('CLOSED')): void {
    this.#closed ??= reason;
    this.#events = [];
    this.stream.end(reason);
  }
}
