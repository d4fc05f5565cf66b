// A claimed item of a queue, and the two ways to end its claim.

import { badArgument, type CleanupOptions } from './arguments';
import { Call, Op, type Response } from './call';
import { encodeConditions, type Guard } from './condition';
import { about, SynodError } from './errors';
import type { Node } from './node';
import type { Hold } from './owner';
import type { SessionState } from './session';
import { decodeTransaction, encodeBranch, type Operation, type Result } from './write';

const ENDED = new SynodError('FENCED', 'the claim has ended');

/** Ends a claim of this session. An item that the program has not seen returns without a pause. */
export function nack(session: SessionState, { path, token }: Guard, isUnseen: boolean): Call {
  return session.core.submit(Call.cleanup(Op.NACK, [path, 0, null, [], token, isUnseen], session));
}

/** Reports the end of a claim's session as the end of the claim. */
function fenced(error: SynodError): SynodError {
  return error.code === 'SESSION_ENDED' ? new SynodError('FENCED', '', error) : error;
}

/** One delivery of an item. Other consumers skip the item until `ack`, `release` or the end of the client's session. */
export class Claim implements AsyncDisposable {
  /** The path that `put` returned. It is the same for every delivery. */
  readonly path: string;
  readonly data: Buffer | null;
  /** How often the item has been claimed, including this time. */
  readonly deliveries: number;
  /** The fencing token, which is higher for each delivery. */
  readonly token: bigint;
  /** The condition that this claim still lasts. */
  readonly guard: Guard;
  readonly #session: SessionState;
  readonly #hold: Hold;
  #isEnded = false;

  /** @internal */
  constructor(session: SessionState, { path, data, revision }: Node, deliveries: number) {
    [this.path, this.data, this.deliveries, this.token] = [path, data, deliveries, revision];
    this.guard = { path, token: revision };
    this.#session = session;
    this.#hold = session.core.keepalive.hold(session, undefined, (reason) => about('claim', path, reason));
  }

  /**
   * Aborts with `ack` and `release`, and when the session ends or may soon expire: so before the ensemble can deliver
   * the item again, unless an operator intervenes. The claim may have survived, so end it in any case.
   */
  get signal(): AbortSignal {
    return this.#hold.signal;
  }

  /** Missing until the signal aborts, and then the reason. Both read the clock, like those of a lock. */
  get error(): SynodError | undefined {
    return this.#hold.error;
  }

  /**
   * Deletes the item, and executes the operations in the same transaction. So they take effect once, however often the
   * item is delivered. It fails with `FENCED` if the claim has ended. If an operation fails, the item is released.
   *
   * After its timeout it fails with `UNKNOWN_OUTCOME`, and the client keeps trying.
   */
  ack(operations: readonly Operation[] = [], options: CleanupOptions = {}): Promise<Result[]> {
    return this.#session.core.run({ name: 'ack', waits: true }, this.path, options, async () => {
      this.#end();
      try {
        return await this.#acknowledge(operations, options);
      } catch (error) {
        const last = nack(this.#session, this.guard, false);
        if ((error as SynodError).code === 'UNKNOWN_OUTCOME') this.#session.unconfirmed = last;
        throw fenced(error as SynodError);
      }
    });
  }

  async #acknowledge(operations: readonly Operation[], options: CleanupOptions): Promise<Result[]> {
    if (!Array.isArray(operations)) throw badArgument('expected an array of operations');
    const ack = [this.path, 0, null, [], this.token];
    if (operations.length === 0) {
      const { error } = await this.#execute(Call.cleanup(Op.ACK, ack, this.#session), options);
      if (error) throw error;
      return [];
    }
    const then = encodeBranch({ then: operations }, 'then');
    then.push([Op.ACK, ack]);
    const call = Call.cleanup(Op.TXN, [encodeConditions(this.guard), then, []], this.#session);
    return decodeTransaction(await this.#execute(call, options), { then, else: [] }).results.slice(0, -1);
  }

  /** Never gives the write up. */
  async #execute(call: Call, options: CleanupOptions): Promise<Response> {
    const { core } = this.#session;
    await core.confirm(core.submit(call), options, Infinity).catch((error: unknown) => {
      if (!call.response) throw new SynodError('UNKNOWN_OUTCOME', '', error);
    });
    return call.response!;
  }

  /**
   * Returns the item to the queue. One that returns more than once is delivered after a growing pause. It waits for the
   * confirmation at most until the session's deadline, and fails with `FENCED` if the claim has ended.
   */
  release(options: CleanupOptions = {}): Promise<void> {
    const session = this.#session;
    return session.core.cleanUp('release', this.path, options, async () => {
      this.#end();
      await session.core.confirm(nack(session, this.guard, false), options, session.deadline).catch((error) => {
        throw fenced(error as SynodError);
      });
    });
  }

  #end(): void {
    if (this.#isEnded) throw ENDED;
    this.#isEnded = true;
    this.#hold.end(ENDED);
    this.#session.core.keepalive.holds.delete(this.#hold);
  }

  /** Releases the item unless `ack` or `release` was called, and ignores a failure. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isEnded) await this.release().catch(() => {});
  }
}
