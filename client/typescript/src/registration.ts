// Registrations as programs see them.

import { badArgument, type CallOptions, checkKeys, type CleanupOptions } from './arguments';
import { type Check, Checker, MAX_CHECKS } from './check';
import type { Core } from './core';
import { about, ignoring, SynodError } from './errors';
import { completeInstance, type Instance, type InstanceFields, servicePath } from './instance';
import { Observer } from './observer';
import { Publisher } from './publisher';
import type { Scope } from './scope';

export interface RegisterOptions extends CallOptions {
  /** Up to 8. The instance has the worst of their results and its own health, and is `starting` until each has one. */
  checks?: readonly Check[];
  /** `false` ends the registration with `TAKEN_OVER` even if its successor has the same address and port. */
  standby?: boolean;
  /** Returns without waiting for the ensemble. `state` and `error` report what happens next. */
  background?: boolean;
}

/**
 * - `pending`: the record is missing or may have expired, and the client keeps trying.
 * - `registered`: this process owns the record.
 * - `standby`: another process with the same address and port owns it.
 * - `ended`: the client has stopped working on it.
 */
export type RegistrationState = 'pending' | 'registered' | 'standby' | 'ended';

const MUTABLE_KEYS = ['address', 'port', 'health', 'weight', 'zone', 'version', 'tags', 'metadata'];

/** Keeps an instance registered, also in later sessions. */
export class Registration implements AsyncDisposable {
  readonly #publisher: Publisher;

  private constructor(publisher: Publisher) {
    this.#publisher = publisher;
  }

  /** @internal */
  static async start(core: Core, scope: Scope, service: string, fields: InstanceFields, options: RegisterOptions) {
    const { checks = [], standby = true, background } = options;
    checkKeys(fields, ['id'], MUTABLE_KEYS);
    if (!(checks.length <= MAX_CHECKS)) throw badArgument(`checks must be an array of at most ${MAX_CHECKS}`);
    const checkers = checks.map((check, index) => new Checker(check, `check-${index + 1}`));
    const observer = new Observer(completeInstance(fields), standby);
    const publisher = new Publisher(core, servicePath(service), observer, checkers);
    await publisher.start(scope, background);
    return new Registration(publisher);
  }

  get #name(): string {
    return this.#publisher.path || this.#publisher.servicePath;
  }

  /** The instance, with its defaults and its current health. */
  get instance(): Instance {
    return this.#publisher.wanted().instance;
  }

  get state(): RegistrationState {
    const { core, observer, error } = this.#publisher;
    if (error) return 'ended';
    if (core.refusal || core.isClosed || observer.dismissal || !observer.known.owner) return 'pending';
    if (observer.isStandby) return 'standby';
    return core.session?.id === observer.known.owner && core.session.isSafe() ? 'registered' : 'pending';
  }

  /**
   * Why the registration is pending or its record may be out of date. Once it has ended, the code is `TAKEN_OVER`,
   * `REMOVED` or `CLOSED`; all other failures are retried.
   */
  get error(): SynodError | undefined {
    const { core, observer, error, failure } = this.#publisher;
    const isOverdue = core.session?.id === observer.known.owner && core.session.id > 0n && !core.session.isSafe();
    const reason = error ?? core.problem() ?? failure ?? (isOverdue ? new SynodError('NOT_RENEWED') : undefined);
    const known = !reason || reason instanceof SynodError ? reason : new SynodError('IO', '', reason);
    return about('registration', this.#name, known);
  }

  /** The instance gets no new traffic: an operator or `drain` has drained it, or the registration has ended. */
  get isDrained(): boolean {
    return this.#publisher.observer.drained.isSet;
  }

  /** Resolves once `isDrained` is true. After an operator has ended the drain, this is a new promise. */
  get drained(): Promise<void> {
    return this.#publisher.observer.drained.promise;
  }

  /** Resolves when the registration has ended. */
  get done(): Promise<void> {
    return this.#publisher.done.promise;
  }

  /**
   * Changes the given fields, and waits until that is published. After a failure or a timeout, a valid change is
   * still published when that becomes possible. A standby keeps it for when it takes the instance back.
   */
  update(fields: Omit<InstanceFields, 'id'>, options: CallOptions = {}): Promise<void> {
    const publisher = this.#publisher;
    return publisher.core.run({ name: 'update' }, this.#name, options, async (scope) => {
      checkKeys(fields, MUTABLE_KEYS);
      const given = Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
      publisher.setInstance(completeInstance({ ...publisher.observer.instance, ...given }));
      const { edits } = publisher;
      await publisher.core.until(scope, publisher.changed, () => {
        const isAttempted = publisher.published.edits >= edits;
        const error = isAttempted ? publisher.published.error : publisher.error;
        if (publisher.hasLeftToOthers(error)) return true;
        if (error) throw error;
        return isAttempted;
      });
    });
  }

  /**
   * Makes lookups stop returning the instance. That is permanent: use the health `critical` for a pause.
   *
   * If another process stands by, such as a worker that shares the port, that takes the instance instead, and this
   * registration ends with `TAKEN_OVER`. The call waits up to a second for that, and succeeds.
   */
  drain(options: CallOptions = {}): Promise<void> {
    return this.update({ health: 'draining' }, options);
  }

  /**
   * Ends the registration and removes the instance, unless another client has taken it over. If another process may
   * stand by, it first waits up to a second for that to take the instance.
   */
  deregister(options: CleanupOptions = {}): Promise<void> {
    const publisher = this.#publisher;
    return publisher.core.cleanUp('deregister', this.#name, options, async () => {
      await publisher.stop();
      const { core, removal } = publisher;
      if (!removal?.session) return;
      const confirmed = core.confirm(removal, options, removal.session.deadline);
      await confirmed.catch(ignoring('NOT_FOUND', 'CONFLICT', 'SESSION_ENDED', 'CLOSED'));
    });
  }

  /** Deregisters, and ignores a failure. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.deregister().catch(() => {});
  }
}
