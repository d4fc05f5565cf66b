// Picks instances by weight, and avoids an address in proportion to its recent failures. Afterwards it lets one
// trial through at a time, so that an instance that still hangs delays few requests.

import { joinAddress } from './address';
import { now } from './clock';
import type { Instance } from './instance';

export const DIAL_TIMEOUT_MS = 2000;
const AVOID_MAX_MS = 10_000;
const FORGET_MS = 60_000; // failures that no trial has followed

export const addressOf = ({ address, port }: Instance) => joinAddress(address, port);

/** Instances with the running totals of their weights. */
export class Targets {
  readonly totals: number[];
  /** Those in the preferred zone, if there are any. */
  readonly preferred?: Targets;

  constructor(
    readonly instances: readonly Instance[],
    readonly zone = '',
  ) {
    let total = 0;
    this.totals = instances.map(({ weight }) => (total += weight));
    const near = zone ? instances.filter((instance) => instance.zone === zone) : [];
    if (near.length > 0) this.preferred = new Targets(near);
  }

  without(instance: Instance): Targets {
    return new Targets(
      this.instances.filter((other) => other !== instance),
      this.zone,
    );
  }
}

/** An address with a failure among its last 16 calls. */
interface History {
  /** Whether each of those calls has failed, the latest first. */
  failures: boolean[];
  /** When the latest failure ended or the latest trial began, and the count of picks at that time. */
  since: number;
  pick: number;
}

export class Balancer {
  #position = Math.random();
  #picks = 0;
  readonly #failed = new Map<string, History>();

  /** Advances by the golden ratio of the total weight, which spreads any run of picks evenly. */
  #next({ instances, totals }: Targets): Instance {
    this.#position = (this.#position + 0.6180339887498949) % 1;
    const point = this.#position * totals.at(-1)!;
    let [low, high] = [0, totals.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (totals[middle]! > point) high = middle;
      else low = middle + 1;
    }
    return instances[low]!;
  }

  /** Applies the rule of docs/reference/clients.md, "Failing instances", to a choice among so many instances. */
  #avoids(instance: Instance, count: number): boolean {
    const history = this.#failed.get(addressOf(instance));
    if (!history?.failures[0]) return false;
    const pause = 8 ** history.failures.filter(Boolean).length + count;
    return this.#picks - history.pick <= pause && now() - history.since <= AVOID_MAX_MS;
  }

  /** Returns an avoided instance only if there is no other. The targets must not be empty. */
  pick(targets: Targets): Instance {
    const { preferred } = targets;
    this.#picks++;
    return (preferred && this.#nextAvailable(preferred)) ?? this.#nextAvailable(targets) ?? this.#next(targets);
  }

  /** Returns an instance that is not avoided. Without one, it does not advance. */
  #nextAvailable(targets: Targets): Instance | undefined {
    const start = this.#position;
    const isAvailable = (instance: Instance) => !this.#avoids(instance, targets.instances.length);
    // Skipping picks keeps the others' shares. The search is for when most are avoided.
    for (let count = 0; count < 16; count++) {
      const instance = this.#next(targets);
      if (isAvailable(instance)) return instance;
    }
    const others = targets.instances.filter(isAvailable);
    if (others.length > 0) return this.#next(new Targets(others));
    this.#position = start;
    return undefined;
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
    const failures = [!isSuccess, ...(history?.failures.slice(0, 15) ?? [])];
    if (!isSuccess) this.#failed.set(address, { failures, since: now(), pick: this.#picks });
    else if (history && failures.includes(true)) history.failures = failures;
    else this.#failed.delete(address);
  }

  #forgetOldFailures(): void {
    for (const [address, { since }] of this.#failed) if (now() - since > FORGET_MS) this.#failed.delete(address);
  }
}
