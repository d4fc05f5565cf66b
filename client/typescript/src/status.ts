// The state of a client's connection, and notifications of its changes.

import { plainBigints, type SynodError, toError } from './errors';
import type { Settings } from './settings';

/** `JSON.stringify` accepts it, and writes the session's ID as a decimal string. */
export interface Status {
  /** The address of the current member; missing while disconnected. */
  endpoint?: string;
  /** The current session's ID, or 0. */
  session: bigint;
  /**
   * Why requests wait, and why watches and resolvers may be out of date. It is `NOT_RENEWED` if the client is
   * connected, but no keepalive was confirmed in time.
   */
  error?: SynodError;
}

export interface Statistics {
  /** How often the client was `connected` again after it was `disconnected`. */
  reconnections: number;
  /** How often it had the status change `session_ended`. */
  sessionsEnded: number;
  /** The locks and terms that ended without a release or the client's `close`. */
  locksLost: number;
}

export interface StatusChange {
  /**
   * - `connected`: the client is connected and logged in, for the first time or again.
   * - `disconnected`: its connection is lost, or its member does not respond.
   * - `session_ended`: its session has expired or was ended, with its locks and ephemeral nodes.
   */
  kind: 'connected' | 'disconnected' | 'session_ended';
  /** The reason; missing for `connected`. */
  error?: Error;
}

type StatusListener = (change: StatusChange) => unknown;

export function serializable(status: Status): Status {
  return Object.defineProperty(status, 'toJSON', { value: () => plainBigints(status) });
}

export class Announcer {
  connections = 0;
  sessionsEnded = 0;
  locksLost = 0;
  readonly #subscriptions = new Set<(change: StatusChange) => void>();
  #connection: StatusChange['kind'] = 'disconnected';

  constructor(readonly settings: Settings) {}

  /** Returns a function that unsubscribes. */
  subscribe(listener: StatusListener): () => void {
    // The listener runs later, so that it cannot disturb the client by calling it.
    const deliver = (change: StatusChange): void =>
      void Promise.resolve()
        .then(() => isActive && listener(change))
        .catch((error) => this.settings.warn(`a status listener has failed: ${toError(error).message}`));
    let isActive = true;
    this.#subscriptions.add(deliver);
    if (this.#connection === 'connected') deliver({ kind: 'connected' });
    return () => {
      isActive = false;
      this.#subscriptions.delete(deliver);
    };
  }

  /** Reports a change, unless it only repeats the state of the connection. */
  announce(kind: StatusChange['kind'], error?: Error): void {
    if (kind === this.#connection) return;
    if (kind === 'connected') this.connections++;
    if (kind === 'session_ended') this.sessionsEnded++;
    else this.#connection = kind;
    for (const deliver of this.#subscriptions) deliver(error ? { kind, error } : { kind });
  }

  close(): void {
    this.#subscriptions.clear();
    this.#connection = 'disconnected';
  }
}
