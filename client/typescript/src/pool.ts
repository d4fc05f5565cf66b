// Immutable sets of instances, in which both a change and a pick by weight take logarithmic time.

import type { Instance } from './instance';

/** A binary tree, sorted by ID, whose nodes have the total weight below them. The empty pool is `undefined`. */
export interface Pool {
  readonly left?: Pool;
  readonly instance: Instance;
  readonly right?: Pool;
  readonly size: number;
  readonly weight: number;
}

export function newPool(sorted: readonly Instance[], start = 0, end = sorted.length): Pool | undefined {
  if (start === end) return undefined;
  const middle = (start + end) >> 1;
  return join(newPool(sorted, start, middle), sorted[middle]!, newPool(sorted, middle + 1, end));
}

/** Rebuilds the tree if one side has over three times the instances of the other, as a scapegoat tree does. */
function join(left: Pool | undefined, instance: Instance, right: Pool | undefined): Pool | undefined {
  const [before, after] = [left?.size ?? 0, right?.size ?? 0];
  const weight = (left?.weight ?? 0) + instance.weight + (right?.weight ?? 0);
  const pool = { left, instance, right, size: before + 1 + after, weight };
  return before > 3 * after + 3 || after > 3 * before + 3 ? newPool(instancesOf(pool)) : pool;
}

export function instancesOf(pool: Pool | undefined, instances: Instance[] = []): Instance[] {
  for (; pool; pool = pool.right) instancesOf(pool.left, instances).push(pool.instance);
  return instances;
}

/** Returns the instance at a point below the pool's weight, where each instance covers a range of its own weight. */
export function instanceAt({ left, instance, right, weight }: Pool, point: number): Instance {
  if (left && point < left.weight) return instanceAt(left, point);
  return right && point >= weight - right.weight ? instanceAt(right, point - (weight - right.weight)) : instance;
}

/** Returns a pool that has this instance, or none, under an ID. It returns the same pool if nothing changes. */
function poolWith(pool: Pool | undefined, id: string, next?: Instance): Pool | undefined {
  if (!pool) return next && join(undefined, next, undefined);
  let { left, instance, right } = pool;
  if (id < instance.id) left = poolWith(left, id, next);
  else if (id > instance.id) right = poolWith(right, id, next);
  else if (next) instance = next;
  else if (!right) return left;
  else {
    instance = instanceAt(right, 0);
    right = poolWith(right, instance.id);
  }
  return left === pool.left && instance === pool.instance && right === pool.right ? pool : join(left, instance, right);
}

const isIn = (zone: string, instance?: Instance) => zone !== '' && instance?.zone === zone;

/** The instances among which a balancer picks. */
export class Targets {
  #instances?: readonly Instance[];

  private constructor(
    readonly all: Pool | undefined,
    /** Those in the zone, which is empty without a preference. */
    readonly preferred: Pool | undefined,
    readonly zone: string,
  ) {}

  static of(sorted: readonly Instance[], zone = ''): Targets {
    return new Targets(newPool(sorted), newPool(sorted.filter((instance) => isIn(zone, instance))), zone);
  }

  get size(): number {
    return this.all?.size ?? 0;
  }

  get instances(): readonly Instance[] {
    return (this.#instances ??= Object.freeze(instancesOf(this.all)));
  }

  with(id: string, instance?: Instance): Targets {
    const preferred = poolWith(this.preferred, id, isIn(this.zone, instance) ? instance : undefined);
    return new Targets(poolWith(this.all, id, instance), preferred, this.zone);
  }

  without({ id }: Instance): Targets {
    return this.with(id);
  }
}
