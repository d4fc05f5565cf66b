// Tree caches.

import { type CallOptions, checkPath } from './arguments';
import type { Core } from './core';
import type { SynodError } from './errors';
import { LocalCopy } from './local-copy';
import type { Scope } from './scope';
import { Snapshot } from './snapshot';
import type { WatchEvent } from './watch';

export interface CacheOptions extends CallOptions {
  /** Returns without waiting for the ensemble. `error` reports what happens next. */
  background?: boolean;
}

/** A local copy of a subtree. It serves its last snapshot while the ensemble is unavailable. */
export class TreeCache implements Disposable {
  readonly #copy: LocalCopy<Snapshot>;

  private constructor(core: Core, path: string) {
    const apply = (events: WatchEvent[]) => this.snapshot.after(events);
    const source = { call: 'cache', name: path, path: checkPath(path), scope: 'subtree', apply } as const;
    this.#copy = new LocalCopy(core, source, new Snapshot(0n, false));
  }

  /** @internal */
  static async start(core: Core, scope: Scope, path: string, options: CacheOptions): Promise<TreeCache> {
    const cache = new TreeCache(core, path);
    await cache.#copy.start(scope, options.background);
    return cache;
  }

  /** The latest state. Reading it sends no request and makes no copy. */
  get snapshot(): Snapshot {
    return this.#copy.value;
  }

  /**
   * Resolves at the next snapshot, or when the cache is refused or closed. After that it rejects with `CLOSED`. Take it
   * together with `snapshot`, so that no change is missed.
   */
  get changed(): Promise<void> {
    return this.#copy.changed;
  }

  /** Missing if the cache is current. Otherwise it says why not, such as `NO_QUORUM` or `DENIED`. */
  get error(): SynodError | undefined {
    return this.#copy.error;
  }

  /** Stops the cache, which keeps its last snapshot. */
  close(): void {
    this.#copy.life.cancel();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
