// withLock, and the order in which a client shuts down.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import type { Client, Lock, Term } from '../dist/index';
import { Latch } from '../dist/scope';
import { real } from '../dist/timers';
import { countChildren, startMember, until } from './support';

type Work = (grant: Lock | Term) => unknown;

const runners = {
  withLock: (client: Client, path: string, work: Work, delayMs = 0) => client.withLock(path, work, { delayMs }),
  lead: (client: Client, path: string, work: Work, delayMs = 0) => client.lead(path, '', work, { delayMs }),
};

for (const [name, run] of Object.entries(runners)) {
  test(`close waits for the function of ${name}, which can still write`, async (t) => {
    const member = await startMember(t);
    const [client, other, finish] = [await member.connect(), await member.connect(), new Latch()];
    const [plain] = [await client.lock('/plain'), await other.lock('/taken')];
    let grant!: Lock | Term;
    const result = assert.rejects(
      run(client, '/lock', (each) => ((grant = each), finish.promise), 60_000),
      /closed/,
    );
    await until(() => grant);
    const waiters = ['/taken', '/lock'].map((path) =>
      assert.rejects(
        run(client, path, () => assert.fail()),
        { code: 'CLOSED' },
      ),
    );
    await until(async () => (await countChildren(other, '/taken')) === 2);
    let closed = 0;
    const closes = [client.close(), client.close()].map((promise) => promise.then(() => closed++));

    assert.deepEqual([grant.signal.aborted, plain.signal.aborted], [true, true]);
    await Promise.all(waiters);
    await assert.rejects(client.tryLock('/new'), { code: 'CLOSED' });
    await client.put('/data', '', { if: [grant.guard, plain.guard] });
    assert.deepEqual([closed, await countChildren(other, '/taken')], [0, 1]);

    finish.set();
    await Promise.all([result, ...closes]);
    await Promise.all([other.tryLock('/lock'), other.tryLock('/plain')]); // without the delay
  });

  test(`close leaves the session to expire if the function of ${name} does not stop`, async (t) => {
    const [member, began, finish, lines] = [await startMember(t), new Latch(), new Latch(), [] as string[]];
    const client = await member.connect({ sessionTimeoutMs: 20_000, log: (line) => lines.push(line) });
    const other = await member.connect();
    await client.register('web', { port: 1 });
    const result = assert.rejects(
      run(client, '/lock', () => (began.set(), finish.promise)),
      /closed/,
    );
    await began.promise;
    await assert.rejects(client.close(), { code: 'TIMEOUT' });
    assert.match(lines.join(), /the work under \/lock did not stop within 2000 ms/);
    finish.set();
    await result;
    await until(async () => (await countChildren(other, '/services/web')) === 0);
    await assert.rejects(other.tryLock('/lock'), { code: 'HELD' });
  });

  test(`the function of ${name} can await close`, async (t) => {
    const member = await startMember(t);
    const [client, other, inner] = [await member.connect(), await member.connect(), await member.connect()];
    const work: Work = async ({ guard }) => {
      await inner.withLock('/inner', () => client.close());
      await inner.close();
      assert.equal(inner.status.error?.code, 'CLOSED'); // another client's close waits as usual
      await client.put('/data', '', { if: guard });
    };
    await assert.rejects(run(client, '/lock', work, 60_000), /closed/);
    await client.close();
    await Promise.all([other.get('/data'), other.tryLock('/lock')]);
  });
}

test('withLock has the outcome of its function, and always releases', async (t) => {
  const client = await (await startMember(t)).connect();
  assert.equal(await client.withLock('/lock', () => 7), 7);
  await client.withLock('/lock', (lock) => lock.release());
  await assert.rejects(
    client.withLock('/lock', () => Promise.reject(new RangeError())),
    RangeError,
  );
  await assert.rejects(client.withLock('/lock', {} as Work), { code: 'BAD_ARGUMENT' });
  const stop = new AbortController();
  const work = (lock: Lock) => (stop.abort(), [lock.signal.aborted, lock.error]);
  assert.deepEqual(await client.withLock('/lock', work, { signal: stop.signal }), [true, undefined]);
  assert.equal(await countChildren(client, '/lock'), 0);
});

test('a lost lock fails withLock, and is a warning without the option log', async (t) => {
  const client = await (await startMember(t)).connect();
  const warn = t.mock.method(process, 'emitWarning', () => {});
  const work = ({ signal }: Lock) => Promise.all([once(signal, 'abort'), client.delete('/lock', { recursive: true })]);
  await assert.rejects(client.withLock('/lock', work), { code: 'NOT_HELD' });
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments),
    [['lock /lock: the lock is not held: its contender was deleted (request)', 'SynodWarning']],
  );
});

test('a timeout of 0 takes a free lock, and does not queue for another', async (t) => {
  const member = await startMember(t);
  const [client, other] = [await member.connect(), await member.connect()];
  await client.lock('/lock', { timeoutMs: 0 });
  await client.campaign('/election', '', { timeoutMs: 0 });
  for (const each of [client, other])
    await assert.rejects(
      each.withLock('/lock', () => {}, { timeoutMs: 0 }),
      { code: 'TIMEOUT' },
    );
  assert.equal(await countChildren(client, '/lock'), 1);
});

test('a nested lock gets a hint', async (t) => {
  const lines: string[] = [];
  const client = await (await startMember(t)).connect({ sessionTimeoutMs: 60_000, log: (line) => lines.push(line) });
  await client.lock('/lock');
  await assert.rejects(client.lock('/lock', { timeoutMs: 1 }), /not reentrant/);
  const timers = t.mock.method(real, 'setTimeout');
  const waiter = assert.rejects(client.lock('/lock'), { code: 'CLOSED' });
  (timers.mock.calls.find((call) => call.arguments[1] === 60_000)!.arguments[0] as () => void)();
  await client.close();
  await waiter;
  assert.match(lines.join(), /lock \/lock: still waiting: .* not reentrant/);
});
