// Picks instances by weight, and avoids the addresses that have recently failed. Afterwards it lets one trial
// through at a time, so that an instance that still hangs delays few requests.

import { joinAddress } from './address';
import { now } from './clock';
import type { Instance } from './instance';

export const DIAL_TIMEOUT_MS = 2000;
const AVOID_MS = 10_000;
const FORGET_MS = 60_000; // a failure that no trial has followed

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

export class Balancer {
  #position = Math.random();
  /** When the latest failure ended or the latest trial began, the oldest first. */
  readonly #failed = new Map<string, number>();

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

  readonly #isAvailable = (instance: Instance) =>
    now() - (this.#failed.get(addressOf(instance)) ?? -Infinity) > AVOID_MS;

  /** Returns an avoided instance only if there is no other. The targets must not be empty. */
  pick(targets: Targets): Instance {
    const { preferred } = targets;
    return (preferred && this.#nextAvailable(preferred)) ?? this.#nextAvailable(targets) ?? this.#next(targets);
  }

  /** Returns an instance that is not avoided. Without one, it does not advance. */
  #nextAvailable(targets: Targets): Instance | undefined {
    const start = this.#position;
    // Skipping picks keeps the others' shares. The search is for when most are avoided.
    for (let count = 0; count < 16; count++) {
      const instance = this.#next(targets);
      if (this.#isAvailable(instance)) return instance;
    }
    const others = targets.instances.filter(this.#isAvailable);
    if (others.length > 0) return this.#next(new Targets(others));
    this.#position = start;
    return undefined;
  }

  /** Picks an instance for an attempt whose result will be reported. */
  begin(targets: Targets): Instance {
    const instance = this.pick(targets);
    if (this.#failed.has(addressOf(instance))) this.report(instance, false);
    return instance;
  }

  report(instance: Instance, isSuccess: boolean): void {
    this.#failed.delete(addressOf(instance));
    if (isSuccess) return;
    this.#failed.set(addressOf(instance), now());
    for (const [address, time] of this.#failed) {
      if (now() - time <= FORGET_MS) break;
      this.#failed.delete(address);
    }
  }
}
