// Leases, and the session as programs see it.

import type { CleanupOptions } from './arguments';
import { Call, Op } from './call';
import { now } from './clock';
import type { Core } from './core';
import { SynodError } from './errors';
import { type Hold, Owner } from './owner';
import { Latch, type Scope } from './scope';
import { readResult } from './write';

/** The owner of a client's ephemeral nodes. The client opens one at its first write, and again after it has ended. */
export interface Session {
  /** The `owner` of its nodes. */
  readonly id: bigint;
  /** Aborts when the session ends or may soon expire. If `Client.session` then returns the same ID, it has survived. */
  readonly signal: AbortSignal;
}

export async function currentSession(core: Core, scope: Scope): Promise<Session> {
  const session = await core.safeSession(scope);
  if (!session.publicHold || session.publicHold.reason) session.publicHold = core.keepalive.hold(session);
  return { id: session.id, signal: session.publicHold.signal };
}

export async function grant(core: Core, scope: Scope, ttlMs: number | bigint): Promise<Owner> {
  const sentAt = now();
  const { result } = await core.request(scope, Call.write(Op.LEASE_GRANT, [ttlMs, core.clientInfo]));
  return readResult(() => {
    const owner = new Owner(result.bigint());
    owner.extend(sentAt, result.number());
    return owner;
  });
}

export function revoke(core: Core, id: bigint): Call {
  return core.submit(Call.cleanup(Op.REVOKE, [id, false]));
}

/** Owns nodes like a session, but any client can renew it. This client does so until `done`, also after an outage. */
export class Lease implements AsyncDisposable {
  /** The `owner` of its nodes. */
  readonly id: bigint;
  readonly #core: Core;
  readonly #owner: Owner;
  readonly #done = new Latch();
  #hold?: Hold;

  private constructor(core: Core, owner: Owner) {
    this.id = owner.id;
    this.#core = core;
    this.#owner = owner;
    owner.onEnd = () => this.#done.set();
  }

  /** @internal */
  static async keep(core: Core, scope: Scope, owner: Owner): Promise<Lease> {
    if (!owner.id) throw new SynodError('NO_LEASE');
    const lease = new Lease(core, owner);
    core.keepalive.keep(owner);
    if (!owner.isSafe()) core.wake();
    try {
      await core.until(scope, core.changed, () => {
        if (owner.error) throw owner.error;
        return owner.isSafe();
      });
    } catch (error) {
      core.keepalive.end(owner, new SynodError('CLOSED'));
      throw error;
    }
    return lease;
  }

  /** Replaces a hold that has ended, once the lease has been renewed again. */
  #currentHold(): Hold {
    if (!this.#hold || (this.#hold.reason && this.#owner.isSafe())) this.#hold = this.#core.keepalive.hold(this.#owner);
    return this.#hold;
  }

  /** Aborts when the lease ends, may soon expire, or is detached. If it survives an outage, this is a new signal. */
  get signal(): AbortSignal {
    return this.#currentHold().signal;
  }

  /** Missing while the lease is certain to exist, and `NOT_RENEWED` while that is unknown. */
  get error(): SynodError | undefined {
    return this.#owner.error ?? this.#currentHold().error;
  }

  /** Resolves when the client has stopped renewing the lease. `error` is then `NO_LEASE` or `CLOSED`. */
  get done(): Promise<void> {
    return this.#done.promise;
  }

  /** Stops renewing the lease. It then expires, unless another client keeps it. */
  detach(): void {
    this.#core.keepalive.endLease(this.id, 'CLOSED');
  }

  /** Ends the lease and deletes its nodes. */
  revoke(options: CleanupOptions = {}): Promise<void> {
    return this.#core.cleanUp('revoke lease', '', options, async () => {
      this.detach();
      await this.#core.confirm(revoke(this.#core, this.id), options, Infinity);
    });
  }

  /** Revokes the lease unless it has ended or was detached, and ignores a failure. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#done.isSet) await this.revoke().catch(() => {});
  }
}
