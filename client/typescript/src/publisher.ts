// Makes an instance's record match its registration, by the rules of "Registering" in docs/internals/protocol.md.

import { addressChecker } from './address-check';
import { badArgument } from './arguments';
import { Call, FILLER, Flag, Op } from './call';
import { type Checker, MAX_CHECKS } from './check';
import { type Condition, encodeConditions } from './condition';
import type { Core } from './core';
import { about, ignoring, is, isOutage, SynodError, toError } from './errors';
import { completeInstance, defaultId, findFault, HEALTHS, type Instance, lacksAddress, takesTraffic } from './instance';
import { localAddress } from './local-address';
import { get, KINDS, type Node } from './node';
import type { Observer } from './observer';
import type { Value } from './pack';
import { decodeRecord, encodeRecord, MAX_RECORD_BYTES, type ServiceRecord, withSharing } from './record';
import { Latch, Notifier, Scope, within } from './scope';
import type { SessionState } from './session';
import { Stream } from './stream';
import { encodeBody, write } from './write';

const HANDOVER_LIMIT_MS = 1000; // how long a departing owner waits for a standby
const UNUSABLE_DELAY_MS = 100; // how long an unusable standby leaves the record to the others
const RECORD_RESERVE = 100; // bytes for a longer state, and for the field "sharing"

export class Publisher {
  /** Empty until the address is known. */
  path = '';
  readonly changed = new Notifier();
  readonly done = new Latch();
  /** How many changes of the instance were made; how many of them were attempted, and how that went. */
  edits = 0;
  published: { edits: number; error?: Error } = { edits: 0 };
  /** The failure of the latest attempt to publish. */
  failure?: Error;
  /** Why it has ended. */
  error?: Error;
  removal?: Call;
  readonly #life: Scope;
  readonly #waker = new Notifier();
  #isWoken = false;
  /** It replaces a missing or wildcard address. */
  #derived = '';
  #stream?: Stream;
  /** The latest successful write. */
  #written?: { session: SessionState; data?: string; revision: bigint };

  constructor(
    readonly core: Core,
    readonly servicePath: string,
    readonly observer: Observer,
    readonly checkers: Checker[],
  ) {
    this.setInstance(observer.instance);
    this.#life = new Scope(core.life);
    if (lacksAddress(observer.instance))
      checkers.push(addressChecker(() => (observer.instance.address === this.#derived ? this.#derived : '')));
  }

  get isPublished(): boolean {
    return this.#stream !== undefined;
  }

  /** Reports whether an error only says that the instance of a process that drains itself has another owner. */
  hasLeftToOthers(error: unknown): boolean {
    return this.observer.isSelfDrained && is(error, 'TAKEN_OVER');
  }

  setInstance(instance: Instance): void {
    const isPending = !this.path && lacksAddress(instance); // #claimPath checks it again
    const address = isPending ? 'pending' : instance.address;
    const fault = findFault({ ...instance, address, id: instance.id || defaultId({ ...instance, address }) });
    if (fault) throw badArgument(fault);
    const size = Buffer.byteLength(encodeRecord({ instance, maintenance: '', sharing: {} })) + RECORD_RESERVE;
    if (size > MAX_RECORD_BYTES) throw new SynodError('TOO_LARGE', 'the record of an instance has at most 64 KiB');
    this.observer.instance = instance;
    if (instance.health === 'draining') {
      this.observer.isSelfDrained = true;
      this.observer.drained.set();
    }
    this.edits++;
    this.notify();
  }

  notify(): void {
    this.#isWoken = true;
    this.#waker.notify();
    this.changed.notify();
  }

  async start(scope: Scope, isBackground?: boolean): Promise<void> {
    try {
      if (!isBackground) await this.#publish(scope);
      else if (!lacksAddress(this.observer.instance)) await this.#claimPath(scope);
      if (this.core.isClosed) throw new SynodError('CLOSED');
    } catch (error) {
      this.#end(toError(error));
      throw error;
    }
    void this.#run();
    for (const checker of this.checkers) void checker.run(this.#life, () => this.#onCheck(checker));
  }

  stop(): Promise<void> {
    this.#life.cancel();
    return this.done.promise;
  }

  #onCheck({ result: { id, status, output }, reason }: Checker): void {
    const { log, warn } = this.core.settings;
    const line = `${this.path || this.servicePath}: ${id} is ${status}: ${reason}`;
    if (reason) (reason !== output || id === 'address' ? warn : log)(line);
    this.notify();
  }

  async #run(): Promise<void> {
    const [core, life] = [this.core, this.#life];
    let [pause, retry] = [0, core.newRetrier()];
    while (await life.sleep(this.#isWoken ? 0 : pause, this.#waker)) {
      this.#isWoken = false;
      try {
        await this.#publish(life);
        [pause, retry] = [Infinity, core.newRetrier()];
      } catch (error) {
        if (life.error || core.isClosed) break;
        const named = about('publish', this.path || this.servicePath, toError(error));
        if (is(error, 'TAKEN_OVER', 'REMOVED')) {
          if (!this.hasLeftToOthers(error)) core.settings.warn(named.message);
          return this.#end(toError(error));
        }
        pause = retry(named);
      }
      if (this.#stream && !this.#stream.isOpen) {
        this.#watch(0n);
        await life.sleep(1000); // without the permission to watch, this becomes polling
      }
    }
    if (this.observer.isShared) await this.#handOver();
    this.#end(new SynodError('CLOSED'));
  }

  /** Follows the record from a revision on, or from its current state if that is 0. */
  #watch(from: bigint): void {
    const options = { path: this.path, scope: 'node', withData: true, initial: true, from } as const;
    this.#stream = new Stream(this.core, options, {
      onEvent: (event) => {
        this.observer.onEvent(event);
        this.notify();
      },
      onEnd: () => this.notify(),
    });
    this.#stream.open();
  }

  wanted(): ServiceRecord {
    const { instance, maintenance, isShared, isSelfDrained, isOperatorDrained, drained } = this.observer;
    const checked = takesTraffic(instance.health) ? this.checkers.map(({ health }) => health) : [];
    const worst = HEALTHS.findLast((health) => health === instance.health || checked.includes(health))!;
    const isOwnDrain = isSelfDrained && !isOperatorDrained;
    return {
      instance: { ...instance, health: drained.isSet ? 'draining' : worst },
      maintenance,
      // "expected" lets a standby that was too slow for the offer take a draining record.
      sharing: { standby: isShared, own_drain: isOwnDrain, expected: isOwnDrain && isShared },
      undrained: drained.isSet && !isSelfDrained ? worst : undefined,
      failures: this.checkers
        .map(({ result }) => result)
        .filter(({ status }) => status === 'warning' || status === 'critical')
        .slice(0, MAX_CHECKS),
    };
  }

  /** Completes the address and the ID. */
  async #claimPath(scope: Scope): Promise<void> {
    const { core, observer } = this;
    const local = lacksAddress(observer.instance) ? await localAddress(core, scope, observer.instance.address) : '';
    const instance = { ...observer.instance, ...(lacksAddress(observer.instance) && { address: local }) };
    if (lacksAddress(observer.instance)) this.#derived = local;
    instance.id ||= defaultId(instance);
    const path = `${this.servicePath}/${instance.id}`;
    if (core.registered.has(path)) throw new SynodError('EXISTS', `this client has already registered ${instance.id}`);
    this.setInstance(completeInstance(instance));
    core.registered.set((this.path = path), this);
  }

  /** Brings the record up to date, and reports the result to `update` and `state`. */
  async #publish(scope: Scope): Promise<void> {
    let { edits } = this;
    try {
      if (!this.path) await this.#claimPath(scope);
      edits = this.edits;
      await this.#converge(scope);
      this.failure = undefined;
    } catch (error) {
      throw (this.failure = toError(error));
    } finally {
      if (!isOutage(this.failure) && !scope.error) this.published = { edits, error: this.failure };
      this.changed.notify();
    }
  }

  /** Repeats #reconcile while other writers interfere. */
  async #converge(scope: Scope): Promise<void> {
    for (;;) {
      try {
        return await this.#reconcile(scope, await this.core.safeSession(scope));
      } catch (error) {
        if (is(error, 'NO_PARENT')) {
          await write(this.core, scope, Op.CREATE, this.#serviceCreation).catch(ignoring('EXISTS'));
        } else if (!is(error, 'CONFLICT', 'EXISTS', 'NOT_FOUND', 'SESSION_ENDED')) throw error;
      }
    }
  }

  /**
   * Reads the record, and writes it on the condition that it is unchanged. So it overwrites neither a drain nor a
   * successor. Only the first write replaces whatever it finds.
   */
  async #reconcile(scope: Scope, session: SessionState): Promise<void> {
    const [observer, written] = [this.observer, this.#written];
    const isWritten = () => written?.session === session && written.data === encodeRecord(this.wanted());
    if (!observer.owners.has(session.id)) observer.known.revision = 0n; // the ensemble may have been recreated
    observer.owners.add(session.id);
    if (this.#stream?.isOpen && observer.known.revision === written?.revision && isWritten()) return;
    // Most instances are new, which saves the read.
    if (!written && (await this.#store(scope, session, { exists: false }).then(() => true, ignoring('CONFLICT'))))
      return;
    let node;
    try {
      node = await get(this.core, scope, this.path);
    } catch (error) {
      if (!is(error, 'NOT_FOUND')) throw error;
      return this.#create(scope, session, (error as SynodError).revision ?? 0n);
    }
    const stored = decodeRecord(observer.instance.id, node.data);
    const isForeign = node.kind !== 'suspect' && !observer.owners.has(node.owner);
    if (written) observer.observe(stored, node.owner, node.modified);
    else observer.isShared ||= isForeign && node.kind === 'ephemeral' && observer.hasSameEndpoint(stored);
    if (observer.dismissal) throw observer.dismissal;
    if (written && isForeign) return this.#standBy(scope, session, node, stored);
    if (
      written &&
      node.owner === session.id &&
      stored &&
      (await this.#offerBeforeDrain(scope, session, node, stored))
    ) {
      return this.#reconcile(scope, session);
    }
    if (!written && stored?.instance.health === 'draining') {
      // The ensemble may pass an operator's drain on to the new record, so that is read again.
      await this.#store(scope, session, { unchanged: node });
      this.#written!.data = undefined;
      return this.#reconcile(scope, session);
    }
    const hasWantedState = stored?.instance.health === this.wanted().instance.health || stored?.hasHostCheck;
    if (node.owner !== session.id || !hasWantedState || !isWritten())
      await this.#store(scope, session, { unchanged: node });
  }

  /** Writes the record, which was missing at a revision, unless an operator has removed it. */
  async #create(scope: Scope, session: SessionState, missingAt: bigint): Promise<void> {
    const { core, observer } = this;
    // Only the watch knows the cause of the deletion, and it can be behind the read.
    await core.until(scope, this.changed, () => {
      if (observer.dismissal) throw observer.dismissal;
      return !observer.known.exists || observer.known.revision > missingAt || !this.#stream?.isOpen;
    });
    if (this.#written?.session !== session || observer.isStandby) return this.#store(scope, session, { exists: false });
    // If the session still executes a write, it has outlived its record.
    await write(core, scope, Op.DELETE, FILLER, session).catch(ignoring('NOT_FOUND', 'CONFLICT', 'DENIED'));
    throw new SynodError('REMOVED');
  }

  async #store(scope: Scope, session: SessionState, condition: Condition): Promise<void> {
    const put = (data: string) => this.#put(scope, session, data, condition);
    const wanted = this.wanted();
    const data = encodeRecord(wanted);
    if (this.#written) this.#written.data = undefined;
    const { revision } =
      (await put(data).catch(ignoring('TOO_LARGE', 'QUOTA', 'NO_SPACE'))) ??
      (await put(encodeRecord({ ...wanted, maintenance: '', failures: [] }))); // the state matters more than its reasons
    this.#written = { session, data, revision };
    this.observer.observe(wanted, session.id, revision);
    if (!this.#stream) this.#watch(revision + 1n);
  }

  /**
   * Creates a missing record together with its service. If that is refused, a plain write follows: it needs no
   * permission on the service's node, and its error has a message.
   */
  async #put(scope: Scope, session: SessionState, data: string, condition: Condition): Promise<{ revision: bigint }> {
    if (Buffer.byteLength(data) > MAX_RECORD_BYTES) throw new SynodError('TOO_LARGE');
    const body = encodeBody(this.path, data, { ephemeral: true, if: condition });
    if ('exists' in condition) {
      const [hasService, put] = [encodeConditions({ path: this.servicePath, exists: true }), [Op.PUT, body]];
      const call = Call.write(Op.TXN, [hasService, [put], [[Op.CREATE, this.#serviceCreation], put]], session);
      const { revision, error } = await this.core.exchange(scope, call);
      if (!error) return { revision };
      if (isOutage(error) || is(error, 'CONFLICT')) throw error;
    }
    return write(this.core, scope, Op.PUT, body, session);
  }

  get #serviceCreation(): Value[] {
    return [this.servicePath, Flag.PARENTS, null, [], KINDS.indexOf('service')];
  }

  /** Takes another process's record if that leaves or has failed, and otherwise makes itself known. */
  async #standBy(scope: Scope, session: SessionState, node: Node, stored?: ServiceRecord): Promise<void> {
    if (node.kind !== 'ephemeral' || !node.data || !stored) throw new SynodError('TAKEN_OVER');
    const [{ health }, { sharing, instance }, condition] = [this.wanted().instance, stored, { unchanged: node }];
    if (sharing.leaving && !takesTraffic(health) && health !== 'draining') await scope.sleep(UNUSABLE_DELAY_MS);
    if (sharing.leaving || (sharing.expected && takesTraffic(health) && !takesTraffic(instance.health))) {
      return this.#store(scope, session, condition);
    }
    // The owner of a draining record could take the change for an operator's drain.
    if (sharing.standby || (instance.health === 'draining' && (sharing.own_drain || !sharing.expected))) return;
    const data = withSharing(node.data, { ...sharing, standby: true });
    await write(this.core, scope, Op.SET, encodeBody(this.path, data, { if: condition }), session);
  }

  /** Offers the record to a standby, which would take an unannounced deletion for an operator's. */
  async #handOver(): Promise<void> {
    const wanted = this.wanted();
    // The offer is no larger than the record, so that a quota cannot refuse it.
    const leaving = { ...wanted, failures: [], sharing: { own_drain: wanted.sharing.own_drain, leaving: true } };
    const owner = this.#submitIfOwner(Op.SET, encodeRecord(leaving))?.session?.id;
    if (owner) await this.#awaitHandover(this.core.life, owner);
  }

  async #awaitHandover(parent: Scope, owner: bigint): Promise<void> {
    const wait = (scope: Scope) => this.core.until(scope, this.changed, () => this.observer.known.owner !== owner);
    await within(parent, HANDOVER_LIMIT_MS, wait).catch(ignoring('TIMEOUT', 'CLOSED'));
  }

  /**
   * Lets a standby take the record while it is still usable, so that one process's drain does not take the others out
   * of service. Reports whether it has made that offer.
   */
  async #offerBeforeDrain(scope: Scope, session: SessionState, node: Node, stored: ServiceRecord): Promise<boolean> {
    if (!this.wanted().sharing.expected || !takesTraffic(stored.instance.health) || stored.sharing.leaving)
      return false;
    const body = encodeBody(this.path, withSharing(node.data!, { leaving: true }), { if: { unchanged: node } });
    if (!(await write(this.core, scope, Op.SET, body, session).catch(ignoring('TOO_LARGE', 'QUOTA', 'DENIED'))))
      return false;
    await this.#awaitHandover(scope, session.id);
    return true;
  }

  /** Submits a write that is never abandoned, unless the current session cannot own the record. */
  #submitIfOwner(op: number, data: string | null): Call | undefined {
    const { session, isClosed } = this.core;
    if (!session || !this.observer.owners.has(session.id) || isClosed) return undefined;
    const body = encodeBody(this.path, data, { if: { field: 'owner', value: session.id } });
    return this.core.submit(Call.cleanup(op, body, session));
  }

  /** Removes the record if the current session owns it. That of an expired session goes by itself. */
  #end(reason: Error): void {
    this.error = reason;
    this.#life.cancel();
    this.#stream?.end(new SynodError('CLOSED'));
    this.removal = this.#submitIfOwner(Op.DELETE, null);
    this.core.registered.delete(this.path);
    this.observer.drained.set();
    this.done.set();
    this.changed.notify();
  }
}
