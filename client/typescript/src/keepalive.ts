// Renews the session and the leases, and ends what relies on them when that fails.

import { now } from './clock';
import type { Connection } from './connection';
import type { Core } from './core';
import { SynodError } from './errors';
import { Frame } from './frame';
import { Hold, type Owner } from './owner';
import type { Fields } from './pack';
import type { SessionState } from './session';

const MAX_LEASES_PER_FRAME = 1024;
const MAX_RENEWALS = 1024; // unanswered ones that a connection remembers

/** A KEEPALIVE that has no answer yet. */
export interface Renewal {
  sentAt: number;
  /** Missing unless it was bound by then. */
  session?: SessionState;
  leases: Owner[];
}

export class Keepalive {
  readonly leases = new Set<Owner>();
  readonly holds = new Set<Hold>();
  /** Each call of `keepLease` has its own owner. */
  readonly #byId = new Map<bigint, Set<Owner>>();

  constructor(readonly core: Core) {}

  keep(lease: Owner): void {
    this.leases.add(lease);
    this.#byId.set(lease.id, (this.#byId.get(lease.id) ?? new Set<Owner>()).add(lease));
  }

  /** Stops renewing a lease, and reports whether it was being renewed. */
  drop(lease: Owner): boolean {
    const same = this.#byId.get(lease.id);
    if (same?.delete(lease) && same.size === 0) this.#byId.delete(lease.id);
    return this.leases.delete(lease);
  }

  endLease(id: bigint, code: 'NO_LEASE' | 'CLOSED'): void {
    for (const lease of this.#byId.get(id) ?? []) this.end(lease, new SynodError(code));
  }

  hold(...parts: ConstructorParameters<typeof Hold>): Hold {
    const hold = new Hold(...parts);
    const { deadline, timeoutMs, dependents } = hold.owner;
    this.holds.add(hold);
    dependents.add(hold.end);
    if (deadline - now() < timeoutMs / 3) this.core.wake();
    return hold;
  }

  /** Returns the time of the next deadline. */
  expireHolds(time: number): number {
    let next = Infinity;
    for (const hold of this.holds) {
      if (!hold.reason) {
        next = Math.min(next, hold.owner.deadline);
      } else if (time >= (hold.cleanupAt ??= time + hold.graceMs) && this.core.phase === 'open') {
        // Otherwise `close` decides what is released.
        this.holds.delete(hold);
        hold.cleanup?.();
      }
    }
    return next;
  }

  #safeOwners(time: number): Owner[] {
    return [...this.leases, this.core.session ?? []].flat().filter((owner) => owner.isSafe(time));
  }

  /** Returns when the session or a lease expires next. */
  nextExpiry(time: number): number {
    return this.#safeOwners(time).reduce((first, { deadline }) => Math.min(first, deadline), Infinity);
  }

  /** Shortens a timeout, so that another member can be tried before any deadline. */
  renewalTimeout(time: number, timeout: number): number {
    return this.#safeOwners(time).reduce((least, { timeoutMs }) => Math.min(least, timeoutMs / 3), timeout);
  }

  renew(connection: Connection, sentAt: number): void {
    const session = this.core.session?.boundTo === connection ? this.core.session : undefined;
    const due = [...this.leases].filter((lease) => lease.claimRenewal(connection, sentAt));
    for (let isDue = session?.claimRenewal(connection, sentAt); isDue || due.length > 0; isDue = false) {
      const [number, leases] = [++connection.lastRenewal, due.splice(0, MAX_LEASES_PER_FRAME)];
      connection.renewals.set(number, { sentAt, session, leases });
      connection.renewals.delete(number - MAX_RENEWALS);
      connection.probedAt = sentAt;
      connection.awaitRenewal();
      connection.send(Frame.KEEPALIVE, [number, leases.map(({ id }) => id)]);
    }
  }

  onAlive(connection: Connection, fields: Fields): void {
    const [number, errno, timeoutMs, ttls] = [fields.number(), fields.number(), fields.number(), fields.array()];
    const renewal = connection.renewals.get(number);
    if (!renewal) return;
    connection.renewals.delete(number);
    connection.unrenewed.stop();
    const { session, sentAt, leases } = renewal;
    if (session && session === this.core.session) session.onAlive(errno, sentAt, timeoutMs);
    for (const lease of leases.slice(0, ttls.items.length)) {
      const ttlMs = ttls.number();
      if (ttlMs > 0) lease.extend(sentAt, ttlMs);
      else this.end(lease, new SynodError('NO_LEASE', 'it has ended, or this user may not renew it'));
    }
    this.core.changed.notify();
  }

  onEnded(fields: Fields): void {
    const { session, isClosed } = this.core;
    const ended = fields.items.map(() => fields.bigint());
    // ENDED can overtake the responses to the last writes, which `close` waits for.
    if (session?.id && ended.includes(session.id) && !isClosed) session.end(new SynodError('SESSION_ENDED'));
    for (const id of ended) this.endLease(id, 'NO_LEASE');
  }

  end(owner: Owner, reason: SynodError): void {
    if (owner.error) return;
    owner.error = reason;
    this.drop(owner);
    owner.endDependents(reason);
    owner.onEnd?.();
    this.core.changed.notify();
  }
}
