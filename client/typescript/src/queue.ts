// Queues: the member picks the first free item, and tells a waiting call when it is its turn to ask for one.

import { type CallOptions, checkPath, type Data } from './arguments';
import { Call, Consistency, Op, type Response } from './call';
import { Claim, nack } from './claim';
import { Backoff } from './clock';
import type { Conditions } from './condition';
import type { Core } from './core';
import { SynodError } from './errors';
import { decodeNode, type Node } from './node';
import { Notifier, type Scope } from './scope';
import { Stream, type StreamListener } from './stream';
import { encodeBody, type Operation, readResult, write } from './write';

const QUEUE_LEVEL = 9; // the feature level that can acknowledge a claim
const RETRY_NOW = 2; // the member has stopped its search for a free item early
const ACL_SUMMARY = 16; // an index in a stat

export interface ReceiveOptions extends CallOptions {
  /** Limits the wait, which has no limit by default. 0 gets a free item, and otherwise fails with `TIMEOUT`. */
  timeoutMs?: number;
}

/** The result of TAKE or CLAIM. */
interface Delivery<T = Node> {
  /** Missing if there was no free item. */
  item?: T;
  revision: bigint;
  deliveries: number;
  retry: number;
  hasAcl: boolean;
}

function decodeDelivery({ revision, result }: Response): Delivery {
  const [path, node] = [result.text(), result.array()];
  const hasAcl = Boolean((node.peek() as unknown[] | undefined)?.[ACL_SUMMARY]);
  const item = path ? decodeNode(path, revision, node) : undefined;
  return { item, revision, deliveries: result.number(), retry: result.number(), hasAcl };
}

/** Receives the turns of one call that waits for an item. */
class QueueWatch implements StreamListener, Disposable {
  /** Missing until the call has to wait. */
  #stream?: Stream;
  /** It is kept if it arrives while a request is in flight. */
  #hasTurn = false;
  #error?: SynodError;
  readonly #changed = new Notifier();

  /** Uses up a turn. The queue had no free item at this revision. */
  async next(core: Core, scope: Scope, path: string, revision: bigint): Promise<void> {
    if (!this.#stream) {
      const options = { path, withData: false, from: revision + 1n, consistency: Consistency.AT_LEAST };
      this.#stream = new Stream(core, { ...options, scope: 'queue' }, this);
      this.#stream.open();
    }
    await core.until(scope, this.#changed, () => {
      if (this.#error) throw this.#error;
      return this.#hasTurn;
    });
    this.#hasTurn = false;
  }

  onEvent(): void {
    this.#hasTurn = true;
    this.#changed.notify();
  }

  onEnd(error: SynodError): void {
    this.#error = error;
    this.#changed.notify();
  }

  [Symbol.dispose](): void {
    this.#stream?.end(NO_LONGER_WAITING);
  }
}

const NO_LONGER_WAITING = new SynodError('CLOSED');

/** A first-in, first-out queue of work. `claim` delivers each item at least once, and `take` at most once. */
export class Queue {
  readonly #core: Core;

  /** @internal */
  constructor(
    core: Core,
    readonly path: string,
  ) {
    this.#core = core;
  }

  /** Appends an item, and returns its path. */
  put(data: Data, options: { if?: Conditions } & CallOptions = {}): Promise<string> {
    return this.#core.run({ name: 'put', keys: ['if'] }, this.path, options, async (scope) => {
      const operation = this.putOperation(data);
      const body = encodeBody(operation.path, data, { ...operation, if: options.if });
      return (await write(this.#core, scope, Op.CREATE, body)).path;
    });
  }

  /** Returns `put` as an operation of a transaction, or of `Claim.ack`. */
  putOperation(data: Data): Operation & { op: 'create' } {
    const path = `${checkPath(this.path) === '/' ? '' : this.path}/item-`;
    return { op: 'create', path, data, sequential: true, parents: true };
  }

  /**
   * Waits until it has claimed the first free item, also through outages and lost sessions. After an error nothing
   * stays claimed. A call that waits uses a watch, and fails with `LIMIT` at the limit of watches.
   *
   * End the wait with `signal` or `timeoutMs`. After `Promise.race` the call goes on, and nothing would end its claim.
   */
  claim(options: ReceiveOptions = {}): Promise<Claim> {
    return this.#receive('claim', options, (scope) => this.#requestClaim(scope));
  }

  /**
   * Waits like `claim`, but deletes the item, so it is lost if the program fails before it has handled it. After
   * `UNKNOWN_OUTCOME`, the client puts back an item that it has deleted, unless the session has ended or the item had an
   * ACL or a lifetime.
   */
  take(options: ReceiveOptions = {}): Promise<Node> {
    return this.#receive('take', options, async (scope) => {
      const call = Call.write(Op.TAKE, [this.path, 0, null, []]);
      call.onLate = (late) => this.#putBack(decodeDelivery(late));
      const response = await this.#core.request(scope, call);
      return readResult(() => decodeDelivery(response));
    });
  }

  /** Restores an item that was taken for a caller that has given up. A copy would lose an ACL or a lifetime. */
  #putBack({ item, hasAcl }: Delivery): void {
    if (item?.kind !== 'persistent' || hasAcl) return;
    const call = Call.cleanup(Op.CREATE, encodeBody(item.path, item.data, {}));
    call.onFinish = ({ error }) => error && this.#core.settings.warn(`put back ${item.path}: ${error.message}`);
    this.#core.submit(call);
  }

  async #requestClaim(scope: Scope): Promise<Delivery<Claim>> {
    const core = this.#core;
    const call = Call.write(Op.CLAIM, [this.path, 0, null, [], QUEUE_LEVEL]);
    const release = ({ item }: Delivery) =>
      item && nack(call.session!, { path: item.path, token: item.revision }, true);
    call.level = QUEUE_LEVEL;
    call.onLate = (late) => release(decodeDelivery(late));
    const response = await core.exchange(scope, call);
    // A claim with an unknown outcome is released, or has ended with its session.
    if (response.error) throw response.error.code === 'UNKNOWN_OUTCOME' ? response.error.cause : response.error;
    const [delivery, session] = [decodeDelivery(response), call.session!];
    const { item, deliveries } = delivery;
    if (!item) return { ...delivery, item };
    try {
      // A claim that arrives after the session's deadline counts only after the next renewal.
      const claim = await core.until(scope, core.changed, () => {
        if (session.error) throw session.error;
        return session.isSafe() && new Claim(session, item, deliveries);
      });
      return { ...delivery, item: claim };
    } catch (error) {
      release(delivery);
      throw error;
    }
  }

  /** Repeats a request until it has an item. A timeout of 0 means a try, which has the default limit of a request. */
  #receive<T>(name: string, options: ReceiveOptions, request: (scope: Scope) => Promise<Delivery<T>>): Promise<T> {
    const [core, path, waits] = [this.#core, this.path, options?.timeoutMs !== 0];
    return core.run({ name, waits }, path, waits ? options : { ...options, timeoutMs: undefined }, async (scope) => {
      checkPath(path);
      using turns = new QueueWatch();
      for (const pauses = new Backoff(); ;) {
        const delivery = await request(scope).catch(async (error: unknown) => {
          if ((error as SynodError).code !== 'SESSION_ENDED') throw error;
          await scope.sleep(pauses.next());
        });
        if (delivery?.item) return delivery.item;
        if (!delivery || delivery.retry === RETRY_NOW) continue;
        if (!waits) throw new SynodError('TIMEOUT', 'the queue has no free item');
        await turns.next(core, scope, path, delivery.revision);
      }
    });
  }
}
