// Signals, disposal, leaks, and the life of the process.

import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { getEventListeners, once } from 'node:events';
import net from 'node:net';
import os from 'node:os';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { now } from '../dist/clock';
import { afterDeliveries } from '../dist/delivery';
import type { Client, SynodError, Term } from '../dist/index';
import { NameTable } from '../dist/names';
import { Scope } from '../dist/scope';
import { real } from '../dist/timers';
import { block, countChildren, listen, run, startMember, until } from './support';

/** Returns tests that each notice a loss by themselves, at their first use. */
async function holdAll(client: Client): Promise<(() => unknown)[]> {
  const [a, b, c, d] = await Promise.all([client.lock('/a'), client.lock('/b'), client.lock('/c'), client.lock('/d')]);
  const term = await new Promise<Term>((resolve) => {
    void client.lead('/e', '', (each) => (resolve(each), once(each.signal, 'abort')));
  });
  const signals = [a, term, await client.grantLease(2000), await client.session()].map(({ signal }) => signal);
  signals.push((await client.lock('/f')).bind(new AbortController().signal));
  const [first, second] = [b.signal, c.signal];
  const throws = () => {
    try {
      first.throwIfAborted();
    } catch (error) {
      return (error as SynodError).code === 'NOT_HELD';
    }
  };
  return [...signals.map((signal) => () => signal.aborted), throws, () => second.reason as unknown, () => d.error];
}

test('after a blocked event loop, a loss shows before any timer has run', async (t) => {
  const checks = await holdAll(await (await startMember(t)).connect({ sessionTimeoutMs: 2000 }));
  block(2000);
  assert.deepEqual(checks.filter((isLost) => !isLost()).map(String), []);
});

test('a pause between the readings of the two clocks is not a suspension', (t) => {
  const [wall, lead] = [Date.now, now() - performance.now()];
  t.mock.method(real, 'wallTime', () => (block(1000), wall()), { times: 1 });
  now();
  assert.ok(now() - performance.now() - lead < 500);
});

test('suspended time counts, but setting the clock does not', async (t) => {
  const client = await (await startMember(t)).connect({ sessionTimeoutMs: 60_000 });
  const [{ signal }, other] = [await client.lock('/lock'), await client.lock('/other')];
  const [wall, uptime] = [Date.now, os.uptime];
  let [wallJump, suspended] = [0, 0];
  t.mock.method(real, 'wallTime', () => wall() + wallJump + suspended);
  t.mock.method(os, 'uptime', () => uptime() + suspended / 1000);
  for (wallJump of [3_600_000, -3_600_000]) assert.equal(signal.aborted, false);
  const notified = once(other.signal, 'abort');
  suspended = 60_000;
  assert.equal(signal.aborted, true);
  await notified;
});

test('an aborted write was either not sent or has an unknown outcome', async (t) => {
  const client = await (await startMember(t)).connect();
  await client.session();
  const [early, late] = [new AbortController(), new AbortController()];
  const unsent = assert.rejects(client.put('/unsent', '', { signal: early.signal }), { code: 'CANCELLED' });
  const sent = assert.rejects(client.put('/sent', '', { signal: late.signal }), { code: 'UNKNOWN_OUTCOME' });
  early.abort();
  afterDeliveries(() => late.abort()); // right after the client has sent its requests
  await Promise.all([unsent, sent]);
  await client.get('/sent');
  await assert.rejects(client.get('/unsent'), { code: 'NOT_FOUND' });
  await assert.rejects(client.lock('/lock', { signal: early.signal }), { code: 'CANCELLED' });
});

test('a lock that is aborted at any step leaves no contender', async (t) => {
  const member = await startMember(t);
  const [client, other] = [await member.connect({ sessionTimeoutMs: 60_000 }), await member.connect()];
  for (const isContended of [false, true]) {
    const blocker = isContended ? await other.lock('/lock') : undefined;
    for (let steps = 0; steps < 300; steps += 1 + (steps >> 3)) {
      const stop = new AbortController();
      const attempts = Promise.allSettled(
        [0, 1].map(() => client.lock('/lock', { signal: stop.signal, shared: steps % 2 > 0 })),
      );
      for (let step = 0; step < steps; step++) await setImmediate();
      stop.abort();
      for (const attempt of await attempts) {
        if (attempt.status === 'fulfilled') await attempt.value.release();
        else assert.equal((attempt.reason as SynodError).code, 'CANCELLED');
      }
    }
    await client.put('/after', ''); // writes keep their order
    assert.equal(await countChildren(client, '/lock'), blocker ? 1 : 0);
    await blocker?.release();
  }
});

test('calls on one client exclude each other, and disposal releases', async (t) => {
  const client = await (await startMember(t)).connect();
  const order: number[] = [];
  const work = async (index: number) => {
    await using lock = await client.lock('/lock');
    order.push(index);
    await assert.rejects(client.tryLock('/lock'), { code: 'HELD' });
    await client.put('/data', '', { if: lock.guard, signal: lock.signal });
    order.push(index);
  };
  await Promise.all([0, 1, 2].map(work));
  assert.deepEqual(order, [0, 0, 1, 1, 2, 2]);
  assert.equal(await countChildren(client, '/lock'), 0);
});

test('lead returns the outcome of its work, and keeps the term until then', async (t) => {
  const client = await (await startMember(t)).connect();
  await assert.rejects(
    client.lead('/e', '', () => Promise.reject(new RangeError())),
    RangeError,
  );
  const stop = new AbortController();
  const work = async (term: Term) => {
    stop.abort();
    assert.deepEqual([term.signal.aborted, term.error], [true, undefined]);
    return (await client.leader('/e')).value?.toString();
  };
  assert.equal(await client.lead('/e', 'value', work, { signal: stop.signal }), 'value');
  await assert.rejects(client.leader('/e'), { code: 'NO_LEADER' });
});

test('a long-lived signal has one listener, and none after its calls', async (t) => {
  const client = await (await startMember(t)).connect();
  const { signal } = new AbortController();
  const calls = Array.from({ length: 50 }, (_, index) => client.put(`/${index}`, '', { signal }));
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  await Promise.allSettled([...calls, client.get('/missing', { signal }), client.lead('/e', '', () => {}, { signal })]);
  await Promise.all([
    client.lock('/l', { signal }),
    client.resolve('a', { signal }),
    client.register('a', { port: 1 }, { signal }),
  ]);
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
});

test('a bound signal follows both sources, and then leaves no listener', async (t) => {
  const lock = await (await (await startMember(t)).connect()).lock('/lock');
  const [request, lasting] = [new AbortController(), new AbortController()];
  const [first, second] = [lock.bind(request.signal), lock.bind(lasting.signal)];
  lock.bind(lasting.signal)[Symbol.dispose]();
  const notified = Promise.all([once(first, 'abort'), once(second, 'abort')]);
  request.abort('gone');
  assert.deepEqual([first.reason, second.aborted, lock.bind(request.signal).aborted], ['gone', false, true]);
  await Promise.all([lock.release(), notified]);
  assert.equal((second.reason as SynodError).code, 'NOT_HELD');
  assert.deepEqual(
    [lock.signal, lasting.signal].flatMap((signal) => getEventListeners(signal, 'abort')),
    [],
  );
});

test('a name is dialed at its last address while the name server hangs', async (t) => {
  const address = `member.test:${await listen(t, net.createServer())}`;
  const answer = [{ address: '127.0.0.1', family: 4 }];
  let queries = 0;
  t.mock.method(dns, 'lookup', () => (queries++ ? new Promise(() => {}) : Promise.resolve(answer)));
  const names = new NameTable(true);
  for (let count = 0; count < 3; count++) (await names.dial(new Scope(), address, Infinity)).destroy();
  assert.equal(queries, 2);
});

test('a process lives until its client is closed, whatever promises it ignores', async (t) => {
  const member = await startMember(t);
  const script = `
    const { Client } = require(${JSON.stringify(require.resolve('../dist/index.js'))});
    (async () => {
      const client = await Client.connect({ endpoints: '${member.endpoint}', credentialsFile: null });
      const [lock, lease] = [await client.lock('/lock'), await client.grantLease(60000)];
      const checks = [{ run: () => new Promise(() => {}) }, { tcp: '${member.endpoint}' }];
      const registration = await client.register('a', { port: 1 }, { checks });
      await Promise.all([client.resolve('a'), client.watch('/a')]);
      client.lead('/lock', '', () => {});
      process.once('SIGUSR2', async () => {
        await client.close();
        [lock.release(), lease.revoke(), registration.deregister(), registration.done, lease.done];
        console.log('closed');
      });
      await client.put('/ready/yes', '', { parents: true });
    })();`;
  const running = run(process.execPath, ['-e', script], { timeout: 60_000 });
  const client = await member.connect();
  await until(() => countChildren(client, '/ready'));
  await member.restart(); // no socket keeps the process alive meanwhile
  running.child.kill('SIGUSR2');
  assert.deepEqual({ ...(await running) }, { stdout: 'closed\n', stderr: '' });
});

test('a loop over the backlog of a watch lets keepalives through', async (t) => {
  const client = await (await startMember(t)).connect({ sessionTimeoutMs: 2000 });
  const [lock, watch, probe] = [await client.lock('/lock'), await client.watch('/a'), await client.watch('/a')];
  for (let count = 0; count < 100; count++) await Promise.all([client.put('/a', ''), probe.next()]);
  for await (const { changes } of watch) {
    block(25);
    if (changes.some(({ version }) => version === 99)) break;
  }
  assert.equal(lock.error, undefined);
});

test('ending a lease ends all its keepers, and does not visit the other leases', async (t) => {
  const client = await (await startMember(t)).connect();
  const leases = await Promise.all(Array.from({ length: 10 }, () => client.grantLease(60_000)));
  const [first, second] = [leases[0]!, await client.keepLease(leases[0]!.id)];
  let reads = 0;
  Object.defineProperty(first, 'id', { get: () => (reads++, second.id) });
  first.detach();
  assert.deepEqual([reads, second.error?.code, leases[1]!.error], [1, 'CLOSED', undefined]);
});
