// Follows a part of the tree for a resolver or a tree cache. It loads that part, publishes a value after changes, and
// loads it again after a failure.

import { Backlog } from './backlog';
import { Consistency } from './call';
import type { Core } from './core';
import { about, is, succeeds, SynodError } from './errors';
import { Latch, Notifier, Scope } from './scope';
import type { Stream } from './stream';
import type { WatchEvent } from './watch';

const TOO_LARGE_PAUSE_MS = 60_000; // a member reads up to its limit of a state before it refuses
const TOO_LARGE = 'the subtree is too large for a watch to load: split it, or move its large values elsewhere';

export interface Source<T> {
  /** The public call and its object, for errors. */
  call: string;
  name: string;
  path: string;
  scope: 'children' | 'subtree';
  /** Returns the value after some events. The first event of each load is a state. */
  apply(events: WatchEvent[], scope: Scope): Promise<T>;
}

export class LocalCopy<T> {
  readonly life: Scope;
  readonly updated = new Notifier();
  /** Why the copy is not updated. */
  failure?: SynodError = new SynodError('NO_QUORUM', 'it has not been loaded yet');
  #nextChange = new Latch();
  /** The latest watch, and how many of its events the value includes. */
  #position?: { stream: Stream; applied: number };

  constructor(
    readonly core: Core,
    readonly source: Source<T>,
    public value: T,
  ) {
    if (core.isClosed) throw new SynodError('CLOSED');
    this.life = new Scope(core.life);
    this.life.add(() => this.#publish(this.value, this.life.error));
  }

  async start(scope: Scope, isBackground?: boolean): Promise<void> {
    const backlog = this.#watch();
    try {
      if (!isBackground) await this.#update(scope, backlog);
    } catch (error) {
      backlog.close();
      this.life.cancel();
      throw error;
    }
    void this.#run(backlog);
  }

  #watch(): Backlog {
    const { path, scope } = this.source;
    const options = { path, scope, withData: true, initial: true, consistency: Consistency.LOCAL, isCopy: true };
    const backlog = new Backlog(this.core, options);
    this.#position = { stream: backlog.stream, applied: 0 };
    return backlog;
  }

  async #run(backlog: Backlog): Promise<void> {
    for (let retry = this.core.newRetrier(); ; backlog = this.#watch()) {
      try {
        for (; ; retry = this.core.newRetrier()) await this.#update(this.life, backlog);
      } catch (cause) {
        backlog.close();
        if (this.life.error || is(cause, 'CLOSED')) return this.life.cancel();
        const error = cause instanceof SynodError ? cause : new SynodError('BAD_MESSAGE', '', cause);
        if (error.message !== this.failure?.message) this.#publish(this.value, error);
        const pauseMs = retry(this.#named(error));
        if (!(await this.life.sleep(error.code === 'TOO_LARGE' ? TOO_LARGE_PAUSE_MS : pauseMs))) return;
      }
    }
  }

  /** Waits for events, and publishes one value for all that have arrived. */
  async #update(scope: Scope, backlog: Backlog): Promise<void> {
    const events = await backlog
      .take(scope, Infinity, (all) => all)
      .catch((error: unknown) => {
        throw is(error, 'TOO_LARGE') ? new SynodError('TOO_LARGE', TOO_LARGE) : error;
      });
    const value = await this.source.apply(events, scope);
    this.life.check();
    this.#position!.applied += events.length;
    this.#publish(value);
  }

  /** Makes the current watch deliver a new state after the delay. */
  async reloadAfter(delayMs: number): Promise<void> {
    const { stream } = this.#position!;
    if (!(await this.life.sleep(delayMs))) return;
    stream.pause();
    stream.reset();
    stream.resume();
  }

  #publish(value: T, failure?: SynodError): void {
    this.value = value;
    this.failure = failure;
    this.updated.notify();
    this.#nextChange.set();
    this.#nextChange = new Latch();
  }

  #named<E>(error: E): E | SynodError {
    return about(this.source.call, this.source.name, error);
  }

  get changed(): Promise<void> {
    if (!this.life.error) return this.#nextChange.promise;
    const closed = Promise.reject(this.#named(new SynodError('CLOSED')));
    void succeeds(closed);
    return closed;
  }

  get error(): SynodError | undefined {
    const problem = this.failure ?? this.core.problem();
    const isBehind = !problem && this.#position!.applied < this.#position!.stream.currentAt;
    return this.#named(isBehind ? new SynodError('NO_QUORUM', 'it is catching up after an outage') : problem);
  }
}
