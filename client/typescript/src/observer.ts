// What a registration knows about its record: who owns it, and what operators and other processes have done to it.

import { SynodError } from './errors';
import type { Instance } from './instance';
import { decodeRecord, type ServiceRecord } from './record';
import { Latch } from './scope';
import type { Change, WatchEvent } from './watch';

export class Observer {
  /** The newest state of the record that was read, written or watched. A suspect has the owner 0. */
  known = { revision: 0n, exists: false, owner: 0n, isLeaving: false };
  /** The sessions in which the registration has tried to write. */
  readonly owners = new Set<bigint>();
  /** Replaced when an operator ends the drain. */
  drained = new Latch();
  isSelfDrained = false;
  isOperatorDrained = false;
  maintenance = '';
  /** The record's latest owner was another process. */
  isStandby = false;
  /** Another process may stand by. */
  isShared = false;
  /** TAKEN_OVER or REMOVED, once that was observed. */
  dismissal?: SynodError;

  constructor(
    public instance: Instance,
    readonly allowsStandby: boolean,
  ) {}

  /** Notes what a later read would miss: a drain whose record has expired, a brief successor, and why it was deleted. */
  onEvent({ isState, revision, nodes, changes }: WatchEvent): void {
    if (isState) this.known.revision = 0n; // revisions may have restarted
    if (isState && nodes.length === 0) this.known = { revision, exists: false, owner: 0n, isLeaving: false };
    for (const { data, owner, modified } of nodes) this.observe(decodeRecord(this.instance.id, data), owner, modified);
    for (const change of changes) {
      if (change.kind === 'deleted') this.#observeDeletion(change);
      else this.observe(decodeRecord(this.instance.id, change.data), change.owner, change.revision);
    }
  }

  observe(stored: ServiceRecord | undefined, owner: bigint, revision: bigint): void {
    if (revision < this.known.revision) return;
    const isForeign = owner !== 0n && !this.owners.has(owner);
    if (isForeign && !this.#mayStandBy(stored, owner)) this.dismissal = new SynodError('TAKEN_OVER');
    else if (stored) this.#followDrain(stored);
    if (owner) {
      this.isStandby = isForeign;
      this.isShared ||= isForeign || Boolean(stored?.sharing.standby);
    }
    this.known = { revision, exists: true, owner, isLeaving: Boolean(stored?.sharing.leaving) };
  }

  #observeDeletion({ revision, owner, cause }: Change): void {
    if (revision < this.known.revision) return;
    const isDeparture = this.isStandby && this.known.isLeaving && owner !== 0n;
    const isOwnSuspect = !this.isStandby && owner === 0n;
    if (cause === 'request' && !isDeparture && !isOwnSuspect) this.dismissal ??= new SynodError('REMOVED');
    this.known = { revision, exists: false, owner: 0n, isLeaving: false };
  }

  /** Takes an operator's drain, or its end, from a record. An owner that is leaving may have missed the drain. */
  #followDrain({ instance, sharing, maintenance }: ServiceRecord): void {
    if (instance.health === 'draining' && !sharing.own_drain) {
      this.isOperatorDrained = true;
      this.maintenance = maintenance || this.maintenance;
      this.drained.set();
    } else if (this.isOperatorDrained && !this.isSelfDrained && !sharing.leaving) {
      this.isOperatorDrained = false;
      this.maintenance = '';
      this.drained = new Latch();
    }
  }

  hasSameEndpoint(stored?: ServiceRecord): boolean {
    return stored?.instance.address === this.instance.address && stored.instance.port === this.instance.port;
  }

  /** A drained process does not stand by for the copy that replaces it, because it would drain the instance again. */
  #mayStandBy(stored: ServiceRecord | undefined, owner: bigint): boolean {
    const isReplacement =
      this.isOperatorDrained && stored?.instance.health !== 'draining' && owner !== this.known.owner;
    return this.allowsStandby && this.hasSameEndpoint(stored) && !isReplacement && !this.isSelfDrained;
  }
}
