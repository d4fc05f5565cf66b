// Follows the versions of one credential, so that a new one that is rejected does not cost the client a valid one.

import { isDeepStrictEqual } from 'node:util';

export class Rotation<T extends object> {
  #newest?: T;
  /** The newest version was rejected since the last success. */
  #isRejected = false;
  /** Missing before the first success, and after its own rejection. */
  #accepted?: T;

  get #fallback(): T | undefined {
    return this.#isRejected ? this.#accepted : undefined;
  }

  /** Returns the version that the next connection presents. */
  choose(latest: T): T {
    if (!isDeepStrictEqual(latest, this.#newest)) [this.#newest, this.#isRejected] = [latest, false];
    return this.#fallback ?? latest;
  }

  /** Also gives the newest version another try, because it may be valid by the next connection. */
  onAccepted(sent: T): void {
    [this.#accepted, this.#isRejected] = [sent, false];
  }

  /** Reports whether the client now falls back. */
  onRejected(sent: T): boolean {
    const hadFallback = this.#fallback !== undefined;
    this.#isRejected ||= isDeepStrictEqual(sent, this.#newest);
    if (isDeepStrictEqual(sent, this.#accepted)) this.#accepted = undefined;
    return this.#fallback !== undefined && !hadFallback;
  }
}
