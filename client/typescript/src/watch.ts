// Watches as async iterators.

import { badArgument, type CallOptions, checkInteger, checkPath } from './arguments';
import { Backlog } from './backlog';
import type { Core } from './core';
import { is } from './errors';
import type { Node } from './node';
import type { Scope } from './scope';

/** One change of one node. */
export interface Change {
  revision: bigint;
  path: string;
  /** `granted` means that a contender now holds its lock, with the change's revision as its token. */
  kind: 'created' | 'modified' | 'deleted' | 'granted' | 'other';
  /** The node's version and owner after the change, or before its deletion. */
  version: number;
  owner: bigint;
  /** A client's write, or the end or replacement of the node's owner. */
  cause: 'request' | 'closed' | 'expired' | 'revoked' | 'superseded' | 'other';
  /** The new data. */
  data: Buffer | null;
}

/**
 * Either the changes of whole revisions, in order, or a state that replaces everything known before. Every watch
 * must handle a state: it comes instead of changes that the ensemble no longer keeps.
 */
export interface WatchEvent {
  /** The watch is complete up to here. */
  revision: bigint;
  changes: Change[];
  isState: boolean;
  /** In a state, all watched nodes that exist, parents first. */
  nodes: Node[];
  /** The state stands for changes that cannot be reported. */
  compacted: boolean;
}

export interface WatchOptions extends CallOptions {
  /** Also ends the watch, whose iteration then throws. */
  signal?: AbortSignal;
  /** `node` by default. `children` and `subtree` include the node itself. */
  scope?: 'node' | 'children' | 'subtree';
  /** Makes the first event the current state. */
  initial?: boolean;
  /** Starts with the changes after a revision, such as that of a read or an event. */
  after?: bigint;
  /** `false` leaves out the data. */
  withData?: boolean;
  /** Returns without waiting for the ensemble. The watch then begins with the state, unless it has `after`. */
  background?: boolean;
}

/** Reports events in order, each once and without gaps, also across reconnections. */
export class Watch<T = WatchEvent> implements AsyncIterableIterator<T>, Disposable {
  readonly #backlog: Backlog;
  readonly #read: (scope: Scope) => Promise<T>;

  /** @internal */
  constructor(backlog: Backlog, read: (scope: Scope) => Promise<T>) {
    this.#backlog = backlog;
    this.#read = read;
  }

  /**
   * Waits for the next event, and is done once the watch or its client is closed. A timeout or an abort of this call
   * loses no event. After a refusal such as `DENIED`, the next call tries to continue without a gap, so pause first.
   */
  async next(options: CallOptions = {}): Promise<IteratorResult<T, undefined>> {
    const { core, stream } = this.#backlog;
    try {
      const value = await core.run({ name: 'watch', waits: true }, stream.options.path, options, this.#read);
      return { done: false, value };
    } catch (error) {
      if (!is(error, 'CLOSED')) throw error;
      return { done: true, value: undefined };
    }
  }

  close(): void {
    this.#backlog.close();
  }

  /** Closes the watch when a `for await` loop is left. */
  return(): Promise<IteratorResult<T, undefined>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

export async function openBacklog(core: Core, call: Scope, path: string, options: WatchOptions): Promise<Backlog> {
  const { scope = 'node', after, background, initial, withData = true, signal } = options;
  if (!['node', 'children', 'subtree'].includes(scope))
    throw badArgument('the scope must be node, children or subtree');
  if (after !== undefined && initial) throw badArgument('initial and after exclude each other');
  const from = after === undefined ? 0n : BigInt(checkInteger('after', BigInt(checkInteger('after', after)) + 1n));
  const isBlocked = core.session?.barrier();
  const stream = { path: checkPath(path), scope, withData, from, initial: initial || background, isBlocked };
  const backlog = new Backlog(core, stream, signal);
  if (!background) await backlog.start(call);
  return backlog;
}
