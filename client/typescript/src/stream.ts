// A watch as the protocol has it: it resumes on every connection, and joins the frames of one event.

import { Call, Consistency, decodeRefusal, Op, type Response } from './call';
import { Backoff, now } from './clock';
import type { Connection } from './connection';
import type { Core } from './core';
import { SynodError } from './errors';
import { decodeNode } from './node';
import { type Fields, malformed, wide } from './pack';
import type { SessionState } from './session';
import type { Change, WatchEvent } from './watch';

const SCOPES = { node: 1, children: 2, subtree: 3, owned: 4, queue: 5 };
const [INITIAL, WITH_DATA, LOCKS, EARLY_STATE] = [1, 2, 8, 16];
const [CHANGES, STATE, MARK, END] = [1, 2, 3, 4];
const CHANGE_KINDS = ['other', 'created', 'modified', 'deleted', 'granted'] as const;
const CAUSES = ['request', 'closed', 'expired', 'revoked', 'superseded'] as const;
const MAX_EVENT_BYTES = 256 << 20;

export interface StreamOptions {
  path: string;
  scope: keyof typeof SCOPES;
  withData: boolean;
  /** The first revision. Without it, `initial` says whether the stream begins with the state. */
  from?: bigint;
  initial?: boolean;
  /** For the scope `owned`, which needs a connection that is bound to this session. */
  locksOf?: SessionState;
  consistency?: number;
  isBlocked?: () => boolean;
  /** It feeds a LocalCopy, which must know when it has caught up. */
  isCopy?: boolean;
}

export interface StreamListener {
  onStart?(): void;
  onEvent(event: WatchEvent, size: number): void;
  onEnd(error: SynodError): void;
}

function decodeChange(fields: Fields): Change {
  return {
    revision: fields.bigint(),
    path: fields.skip(1).text(),
    kind: CHANGE_KINDS[fields.number()] ?? 'other',
    version: fields.number(),
    owner: fields.bigint(),
    cause: CAUSES[fields.number()] ?? 'other',
    data: fields.bytes(),
  };
}

export class Stream {
  /** The member has accepted its position once. */
  isStarted = false;
  /** How many events have all changes from before the last outage; infinite until that is confirmed. */
  currentAt = 0;
  /** The number of events so far. */
  #delivered = 0;
  /** The read that determines `currentAt`. */
  #probe?: Call;
  /** The next revision; 0 until that is known. */
  #from: bigint;
  #wantsState: boolean;
  /** The latest WATCH. */
  #pending?: Call;
  #id = 0;
  #isPaused = false;
  #hasGap = false;
  /** `xid` is that of its WATCH. One that is refused and sent again begins the state again. */
  #partial?: { event: WatchEvent; size: number; xid: number | undefined };
  readonly #backoff = new Backoff();

  constructor(
    readonly core: Core,
    readonly options: StreamOptions,
    readonly listener: StreamListener,
  ) {
    this.#from = options.from ?? 0n;
    this.#wantsState = options.initial ?? false;
  }

  get isOpen(): boolean {
    return this.core.streams.has(this);
  }

  /** The current member has accepted it. */
  get isRunning(): boolean {
    return this.core.connection?.streams.get(this.#id) === this;
  }

  /** Its WATCH has this number, and no response yet. */
  isStarting(id: number): boolean {
    const call = this.#pending;
    return this.#id === id && call !== undefined && this.core.connection?.inFlight.get(call.xid) === call;
  }

  get from(): bigint {
    return this.#from;
  }

  open(): void {
    const refusal = this.core.isClosed ? new SynodError('CLOSED') : this.core.refusal;
    if (refusal) return this.listener.onEnd(refusal);
    this.#isPaused = false;
    this.core.streams.add(this);
    this.request();
  }

  /** Sends WATCH on the current connection. */
  request(consistency = this.options.consistency ?? Consistency.LINEARIZABLE, notBefore = 0): void {
    const { connection, revision } = this.core;
    const { path, scope, withData, locksOf, isBlocked } = this.options;
    if (!connection || this.#isPaused || (locksOf && locksOf.boundTo !== connection)) return;
    const id = (this.#id = ++connection.lastWatch);
    const initial = INITIAL | EARLY_STATE;
    const flags = (withData ? WITH_DATA : 0) | (this.#wantsState && !this.#from ? initial : 0) | (locksOf ? LOCKS : 0);
    const call = new Call(Op.WATCH, [wide(id), path, SCOPES[scope], flags, this.#from]);
    Object.assign(call, { a: consistency, b: revision, connection, isBlocked, notBefore });
    call.onFinish = (response) => {
      if (this.#pending === call) this.#onResponse(connection, consistency, response);
      else if (!response.error) this.#unwatch(connection, id);
    };
    this.#pending = call;
    this.#partial = this.#probe = undefined;
    if (flags & INITIAL) this.currentAt = this.#delivered + 1;
    this.core.submit(call);
  }

  #onResponse(connection: Connection, consistency: number, { error, revision, result }: Response): void {
    if (this.isStarted && error?.code === 'BAD_ARGUMENT') {
      if (consistency === Consistency.LINEARIZABLE && revision && revision + 1n < this.#from)
        return this.core.onRollback();
      // The member may only be behind, which a linearizable request rules out.
      return this.request(Consistency.LINEARIZABLE, now() + this.#backoff.next());
    }
    if (error) return this.end(error);
    const first = result.bigint();
    if (!first) throw malformed('a watch has no first revision');
    if (!this.#wantsState) this.#from ||= first;
    connection.streams.set(this.#id, this);
    this.isStarted = true;
    this.listener.onStart?.();
    this.#confirm();
  }

  /** A local copy is not current until the changes that it has missed have arrived. */
  onOutage(): void {
    if (!this.options.isCopy) return;
    this.currentAt = Infinity;
    this.#probe = undefined;
    this.#confirm();
  }

  /**
   * Sends a linearizable read, whose response follows the events of all earlier changes. Only an initial state can
   * come later, so the read waits for that.
   */
  #confirm(): void {
    const { core } = this;
    if (this.currentAt !== Infinity || this.#probe || !this.#from || !this.isRunning || core.problem()) return;
    const call = (this.#probe = new Call(Op.STAT, [this.options.path]));
    Object.assign(call, { a: Consistency.LINEARIZABLE, connection: core.connection });
    call.onFinish = ({ error }) => {
      if (this.#probe !== call) return;
      if (error && error.code !== 'NOT_FOUND') this.end(error);
      else this.currentAt = this.#delivered;
    };
    core.submit(call);
  }

  #unwatch(connection: Connection, id: number): void {
    connection.streams.delete(id);
    this.core.submit(Object.assign(new Call(Op.UNWATCH, [wide(id)]), { connection }));
  }

  pause(): void {
    const { connection } = this.core;
    if (connection?.streams.get(this.#id) === this) this.#unwatch(connection, this.#id);
    this.#pending = this.#partial = this.#probe = undefined;
    this.#isPaused = true;
  }

  resume(): void {
    if (this.#isPaused && this.isOpen) this.open();
  }

  /** Makes the next WATCH start with the state. */
  reset(): void {
    this.#from = 0n;
    this.#wantsState = this.#hasGap = true;
  }

  end(error: SynodError): void {
    if (!this.core.streams.delete(this)) return;
    this.pause();
    this.listener.onEnd(error);
  }

  onMark(revision: bigint): void {
    if (this.#from && !this.#partial && revision >= this.#from) this.#from = revision + 1n;
  }

  /** Adds a frame's items to those of the unfinished event, unless a new state supersedes them. */
  onPart(part: WatchEvent, items: Fields, size: number, hasMore: boolean): void {
    const xid = this.#pending?.xid;
    const old = this.#partial?.xid === xid ? this.#partial?.event : undefined;
    const continues = old?.isState === part.isState && (!old.isState || old.revision === part.revision);
    const partial = (continues && this.#partial) || { event: part, size: 0, xid };
    const { event } = partial;
    event.revision = part.revision;
    event.compacted ||= part.compacted || this.#hasGap;
    if (event.isState) items.map((item) => event.nodes.push(decodeNode(item.text(), event.revision, item)));
    else items.map((item) => event.changes.push(decodeChange(item)));
    if ((partial.size += size) > MAX_EVENT_BYTES) {
      return this.end(new SynodError('TOO_LARGE', `revision ${event.revision} has more than 256 MiB of changes`));
    }
    this.#partial = hasMore ? partial : undefined;
    if (hasMore) return;
    this.#from = event.revision + 1n;
    this.#hasGap = false;
    this.#delivered++;
    this.listener.onEvent(event, partial.size);
    this.#confirm();
  }
}

export function onEvent(core: Core, connection: Connection, fields: Fields, size: number): void {
  const [id, kind, revision] = [fields.number(), fields.number(), fields.bigint()];
  if (kind < CHANGES || kind > END) return;
  const [hasMore, items, compacted] = [fields.boolean(), fields.array(), fields.boolean()];
  connection.isPartial = hasMore;
  let stream = connection.streams.get(id);
  if (kind === STATE && hasMore) stream ??= [...core.streams].find((each) => each.isStarting(id));
  if (revision > core.revision) core.revision = revision;
  if (!stream?.options.locksOf) core.monitor.profile.others++; // the events of locks belong to their writes
  if (kind === MARK) for (const each of connection.streams.values()) each.onMark(revision);
  else if (kind === END) stream?.end(decodeRefusal(items));
  else stream?.onPart({ revision, isState: kind === STATE, compacted, changes: [], nodes: [] }, items, size, hasMore);
}
