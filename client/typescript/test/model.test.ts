// Seeded comparisons of snapshots, catalogs and balancers with plain models.

import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { test } from 'node:test';
import { Balancer } from '../dist/balancer';
import { Catalog } from '../dist/catalog';
import type { Change, Instance, Node, WatchEvent } from '../dist/index';
import { instanceAt, instancesOf, type Pool, Targets } from '../dist/pool';
import { Snapshot } from '../dist/snapshot';

class Dice {
  constructor(private state: number) {}

  below(count: number): number {
    this.state = (Math.imul(this.state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.state / 2 ** 32) * count);
  }

  oneOf<const T>(...all: T[]): T {
    return all[this.below(all.length)]!;
  }
}

function testSeeds(name: string, run: (dice: Dice) => Promise<void> | void): void {
  for (const seed of [1, 2, 3]) test(`${name}, seed ${seed}`, () => run(new Dice(seed)));
}

const sorted = <T>(model: Map<string, T>) => [...model].sort(([a], [b]) => (a < b ? -1 : 1));
const eventOf = (changes: Partial<Change>[], nodes?: Partial<Node>[]) =>
  ({ revision: 1n, isState: nodes !== undefined, compacted: false, nodes: nodes ?? [], changes }) as WatchEvent;

/** Its names sort on both sides of a slash. A node may lack its parent, which an ACL can hide. */
function randomPath(dice: Dice): string {
  const length = dice.oneOf(0, 1, 2, 2, 3, 3, 3, 4, 4);
  return `/${Array.from({ length }, () => dice.oneOf('a', 'a-', 'a.b', 'a0', 'b', 'é')).join('/')}`;
}

/** Also applies the event to the model. */
function randomEvent(dice: Dice, model: Map<string, Buffer | null>): WatchEvent {
  const data = Buffer.from(`${dice.below(1e6)}`);
  if (dice.below(100) === 0) {
    model.clear();
    const nodes = Array.from({ length: 500 }, () => ({ path: randomPath(dice), data }));
    for (const { path } of nodes) model.set(path, data);
    return eventOf([], nodes);
  }
  const change = (): Partial<Change> => {
    const [path, kind] = [randomPath(dice), dice.oneOf('created', 'modified', 'deleted', 'granted')];
    const hasExpired = kind === 'modified' && dice.below(2) === 0;
    if (kind === 'deleted') model.delete(path);
    else if (kind !== 'granted') model.set(path, hasExpired ? (model.get(path) ?? null) : data);
    return hasExpired ? { path, kind, cause: 'expired', data: null } : { path, kind, cause: 'request', data };
  };
  return eventOf(Array.from({ length: dice.below(20) }, change));
}

/** The declarations omit these members. */
type Internal = Snapshot & { after(events: WatchEvent[]): Promise<Internal> };
const NOT_LOADED = Reflect.construct(Snapshot, [0n, false]) as Internal;

testSeeds('snapshots match a model, and never change', async (dice) => {
  const model = new Map<string, Buffer | null>();
  const history: (() => void)[] = [];
  for (let step = 0, latest = NOT_LOADED; step < 150; step++) {
    const snapshot = (latest = await latest.after([randomEvent(dice, model), randomEvent(dice, model)]));
    const [nodes, parent] = [sorted(model), posix.dirname(randomPath(dice))];
    history.push(() => {
      const children = nodes.map(([path]) => path).filter((path) => path !== '/' && posix.dirname(path) === parent);
      const got = [
        snapshot.nodes.map(({ path, data }) => [path, data]),
        snapshot.children(parent).map(({ path }) => path),
      ];
      assert.deepEqual(got, [nodes, children]);
      assert.equal(snapshot.get(parent)?.data, new Map(nodes).get(parent));
      assert.ok(Object.isFrozen(snapshot.nodes) && { ...snapshot }.nodes === snapshot.nodes);
    });
  }
  for (const check of history) check();
});

interface ModelInstance {
  id: string;
  state: string;
  zone: string;
  weight: number;
  isSuspect?: boolean;
  isProtected: boolean;
}

/** Also applies the change to the model. Most instances that it writes have the usual state. */
function randomChange(dice: Dice, count: number, usual: string, model: Map<string, ModelInstance>): Partial<Change> {
  const [id, action] = [`i${dice.below(count)}`, dice.below(5)];
  const change = { path: `/s/${id}`, kind: 'modified', cause: 'request', owner: 1n } as const;
  const old = model.get(id);
  model.delete(id);
  if (action === 0) return { ...change, kind: 'deleted' };
  if (action === 1 && old) {
    model.set(id, { ...old, isSuspect: true });
    return { ...change, cause: 'expired' };
  }
  const [state, zone] = [dice.oneOf(usual, usual, usual, 'critical'), dice.oneOf('near', 'far', 'filtered')];
  const instance = { id, state, zone, weight: dice.oneOf(1, 7, 65535), isProtected: dice.below(20) === 0 };
  const checks = [{ status: 'critical', protected: instance.isProtected }];
  model.set(id, instance);
  return { ...change, data: Buffer.from(JSON.stringify({ ...instance, address: 'a', port: 1, checks })) };
}

const isSilent = ({ isSuspect, isProtected }: ModelInstance) => isSuspect ?? isProtected;

function usableIn(model: Map<string, ModelInstance>, hasBrake: boolean): ModelInstance[] {
  const all = sorted(model).map(([, instance]) => instance);
  const passing = all.filter(({ state }) => state === 'passing');
  const suspects = all.filter(({ isSuspect }) => isSuspect).length;
  const hasProtected = passing.some(({ isSuspect, isProtected }) => isProtected && !isSuspect);
  const brakeHolds = hasProtected || (suspects >= 3 && suspects * 100 > all.length * 20);
  const usesSilent = passing.every(isSilent) || (hasBrake && brakeHolds);
  return passing.filter((instance) => instance.zone !== 'filtered' && (usesSilent || !isSilent(instance)));
}

function checkPool(pool: Pool | undefined, want: ModelInstance[]): void {
  const got = instancesOf(pool).map(({ id, silent }) => [id, silent]);
  assert.deepEqual([pool?.size ?? 0, got], [want.length, want.map((instance) => [instance.id, isSilent(instance)])]);
  let point = 0;
  for (const { id, weight } of want) {
    assert.deepEqual([instanceAt(pool!, point).id, instanceAt(pool!, (point += weight) - 0.5).id], [id, id]);
  }
  assert.equal(pool?.weight ?? 0, point);
}

testSeeds('a catalog matches a model', async (dice) => {
  const catalog = new Catalog('/s', ({ zone }) => zone !== 'filtered', 'near');
  for (let load = 0; load < 8; load++) {
    const [model, count] = [new Map<string, ModelInstance>(), dice.oneOf(4, 20, 200)];
    let checkEarlier = () => {};
    await catalog.apply([eventOf([], [])]);
    for (let step = 0; step < 100; step++) {
      const change = () => randomChange(dice, count, step < 70 ? 'passing' : 'critical', model);
      await catalog.apply([eventOf(Array.from({ length: dice.oneOf(0, 1, 1, 20) }, change))]);
      const hasBrake = step % 20 >= 10;
      catalog.service = hasBrake ? ({ kind: 'service', mode: 20 } as Node) : undefined;
      const [got, want] = [catalog.usable(), usableIn(model, hasBrake)];
      const near = want.filter(({ zone }) => zone === 'near');
      checkPool(got.preferred, near);
      checkEarlier();
      checkEarlier = () => checkPool(got.all, want);
    }
  }
});

function numberedInstances(length: number): Instance[] {
  const fields = (port: number) => ({ address: 'a', port, weight: 1 + (port % 3), zone: port % 2 ? 'far' : 'near' });
  return Array.from({ length }, (_, port) => ({ id: `${10_000 + port}`, ...fields(port) }) as Instance);
}

testSeeds('picks avoid what a model avoids', (dice) => {
  const [instances, balancer, began] = [numberedInstances(40), new Balancer(), performance.now()];
  const targets = Targets.of(instances, 'near');
  const histories = instances.map(() => ({ failures: [] as boolean[], pick: 0 }));
  for (let pick = 1; pick <= 3000; pick++) {
    const available = (among: Instance[]) =>
      among.filter(({ port }) => {
        const { failures, pick: failedAt } = histories[port]!;
        return !failures[0] || pick - failedAt > 8 ** failures.slice(0, 16).filter(Boolean).length + among.length;
      });
    const choices = [available(instances.filter(({ zone }) => zone === 'near')), available(instances), instances];
    const got = balancer.pick(targets);
    const isAllowed = choices.find(({ length }) => length > 0)!.includes(got);
    assert.ok(isAllowed || performance.now() - began > 9000, `pick ${pick} is ${got.id}`); // pauses end after 10 s
    const isSuccess = dice.below(30) === 0;
    if (!isSuccess && dice.below(2) === 0) continue;
    const instance = isSuccess ? dice.oneOf(...instances) : got;
    balancer.report(instance, isSuccess);
    histories[instance.port] = { failures: [!isSuccess, ...histories[instance.port]!.failures], pick };
  }
});

test('a change or a pick visits few instances, also while their zone is avoided', () => {
  let reads = 0;
  const counted = { get: (instance: Instance, key: keyof Instance) => (reads++, instance[key]) };
  const [instances, balancer] = [
    numberedInstances(4000).map((instance) => new Proxy(instance, counted)),
    new Balancer(),
  ];
  let targets = Targets.of([], 'near');
  for (const instance of instances) targets = targets.with(instance.id, instance);
  for (const instance of instances) if (instance.zone === 'near') balancer.report(instance, false);
  for (let pick = 0; pick < 2000; pick++) balancer.pick(targets);
  assert.ok(reads < 300 * (4000 + 2000), `${reads} reads`);
});
