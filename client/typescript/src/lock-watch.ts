// The one watch that follows the contenders of a session, by the rules of "Locks" in docs/internals/protocol.md.
// A contender that it cannot follow gets a watch of its own.

import type { Contender } from './contender';
import type { SessionState } from './session';
import { Stream, type StreamListener } from './stream';
import type { WatchEvent } from './watch';

export class LockWatch implements StreamListener {
  /** Missing unless it is open. */
  stream?: Stream;
  /** By the path of their node. */
  readonly #contenders = new Map<string, Contender>();

  /** Requests the watch if it is missing, so that it leaves together with the next ACQUIRE. */
  open(session: SessionState): void {
    if (this.stream || session.error) return;
    this.stream = new Stream(session.core, { path: '/', scope: 'owned', withData: false, locksOf: session }, this);
    this.stream.open();
  }

  /** Follows a contender, if the watch is running and has not passed a change of its node. */
  add(contender: Contender): boolean {
    if (!this.stream?.isRunning || this.stream.from > contender.from) return false;
    this.#contenders.set(contender.node, contender);
    return true;
  }

  remove(contender: Contender): void {
    if (this.#contenders.get(contender.node) === contender) this.#contenders.delete(contender.node);
  }

  /** Skips what precedes a contender, because an earlier one can have had the same path. */
  onEvent({ isState, revision, nodes, changes }: WatchEvent): void {
    for (const change of changes) {
      const contender = this.#contenders.get(change.path);
      if (contender && change.revision >= contender.from) contender.onChange(change);
    }
    if (!isState) return;
    for (const contender of this.#contenders.values()) if (revision >= contender.from) contender.onState(nodes);
  }

  /** Gives each contender its own watch, which is refused only if that contender is the reason. */
  onEnd(): void {
    const [followed, next] = [[...this.#contenders.values()], this.stream?.from ?? 0n];
    this.stream = undefined;
    this.#contenders.clear();
    for (const contender of followed) contender.watchAlone(next > contender.from ? next : contender.from);
  }
}
