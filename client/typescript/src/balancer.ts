// Picks instances by weight, and avoids an address in proportion to its recent failures. Afterwards it lets one
// trial through at a time, so that an instance that still hangs delays few requests.

import { joinAddress } from './address';
import { now } from './clock';
import type { Instance } from './instance';
import { instanceAt, instancesOf, newPool, type Pool, type Targets } from './pool';

export const DIAL_TIMEOUT_MS = 2000;
const AVOID_MAX_MS = 10_000;
const FORGET_MS = 60_000; // failures that no trial has followed

export const addressOf = ({ address, port }: Instance) => joinAddress(address, port);

/** An address with a failure among its last 16 calls. */
interface History {
  /** Whether each of those calls has failed, the latest first. */
  failures: boolean[];
  /** When the latest failure ended or the latest trial began, and the count of picks at that time. */
  since: number;
  pick: number;
}

/** The last count of picks and the last time at which an instance is avoided. */
interface Pause {
  lastPick: number;
  until: number;
}

/** The instances of a pool that were not avoided. No other becomes available in its pause, unless one succeeds. */
interface Scan extends Pause {
  available?: Pool;
}

export class Balancer {
  #position = Math.random();
  #picks = 0;
  readonly #failed = new Map<string, History>();
  #prunedAt = -Infinity;
  #scans = new WeakMap<Pool, Scan>();

  /** Advances by the golden ratio of the total weight, which spreads any run of picks evenly. */
  #next(pool: Pool): Instance {
    this.#position = (this.#position + 0.6180339887498949) % 1;
    return instanceAt(pool, this.#position * pool.weight);
  }

  #lasts({ lastPick, until }: Pause): boolean {
    return this.#picks <= lastPick && now() <= until;
  }

  /** Applies the rule of docs/reference/clients.md, "Failing instances", to a choice from a pool. */
  #pauseOf(instance: Instance, { size }: Pool): Pause | undefined {
    const history = this.#failed.get(addressOf(instance));
    if (!history?.failures[0]) return undefined;
    const picks = 8 ** history.failures.filter(Boolean).length + size;
    const pause = { lastPick: history.pick + picks, until: history.since + AVOID_MAX_MS };
    return this.#lasts(pause) ? pause : undefined;
  }

  /** Returns an avoided instance only if there is no other. The targets must not be empty. */
  pick({ all, preferred }: Targets): Instance {
    this.#picks++;
    return (preferred && this.#nextAvailable(preferred)) ?? this.#nextAvailable(all!) ?? this.#next(all!);
  }

  /** Returns an instance that is not avoided. Without one, it does not advance. */
  #nextAvailable(pool: Pool): Instance | undefined {
    const start = this.#position;
    // Skipping picks keeps the others' shares. The scan is for when most are avoided.
    for (let count = 0; count < 16; count++) {
      const instance = this.#next(pool);
      if (!this.#pauseOf(instance, pool)) return instance;
    }
    const last = this.#scans.get(pool);
    for (let scan = last && this.#lasts(last) ? last : this.#scan(pool); scan.available; scan = this.#scan(pool)) {
      const instance = this.#next(scan.available);
      if (!this.#pauseOf(instance, pool)) return instance; // it may have failed since the scan
    }
    this.#position = start;
    return undefined;
  }

  #scan(pool: Pool): Scan {
    const scan: Scan = { lastPick: Infinity, until: Infinity };
    const available = [];
    for (const instance of instancesOf(pool)) {
      const pause = this.#pauseOf(instance, pool);
      if (!pause) available.push(instance);
      else [scan.lastPick, scan.until] = [Math.min(scan.lastPick, pause.lastPick), Math.min(scan.until, pause.until)];
    }
    scan.available = newPool(available);
    this.#scans.set(pool, scan);
    return scan;
  }

  /** Picks an instance for an attempt whose result will be reported. */
  begin(targets: Targets): Instance {
    const instance = this.pick(targets);
    const history = this.#failed.get(addressOf(instance));
    if (history?.failures[0]) Object.assign(history, { since: now(), pick: this.#picks });
    return instance;
  }

  report(instance: Instance, isSuccess: boolean): void {
    const address = addressOf(instance);
    if (!isSuccess) this.#forgetOldFailures();
    const history = this.#failed.get(address);
    if (isSuccess && history?.failures[0]) this.#scans = new WeakMap();
    const failures = [!isSuccess, ...(history?.failures.slice(0, 15) ?? [])];
    if (!isSuccess) this.#failed.set(address, { failures, since: now(), pick: this.#picks });
    else if (history && failures.includes(true)) history.failures = failures;
    else this.#failed.delete(address);
  }

  /** Works at most once a second, so that a failure does not cost a visit to all the others. */
  #forgetOldFailures(): void {
    if (now() - this.#prunedAt < 1000) return;
    this.#prunedAt = now();
    for (const [address, { since }] of this.#failed) if (now() - since > FORGET_MS) this.#failed.delete(address);
  }
}
