// Node calls, transactions and watches.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import vm from 'node:vm';
import { Backlog } from '../dist/backlog';
import { Call, decodeResponse, Op } from '../dist/call';
import { close } from '../dist/close';
import { Core } from '../dist/core';
import { Client, type Condition } from '../dist/index';
import { Fields } from '../dist/pack';
import { Scope } from '../dist/scope';
import { readSettings } from '../dist/settings';
import { run, startMember, until, writeFile } from './support';

test('nodes are written, read and deleted', async (t) => {
  const client = await (await startMember(t)).connect();
  const { path } = await client.create('/a/n-', null, { sequential: true, parents: true });
  assert.match(path, /^\/a\/n-\d{10}$/);
  assert.equal((await client.get(path)).data, null);
  const bytes = Uint8Array.of(0, 255);
  const written = client.set(path, bytes, { previous: true });
  bytes.fill(7);
  assert.deepEqual([(await written).version, (await written).node?.data], [1, null]);
  for (const options of [{}, { local: true }, { atLeast: 0n }]) {
    assert.deepEqual((await client.get(path, options)).data, Buffer.of(0, 255));
  }
  const { data, size } = await client.get(path, { withData: false });
  assert.deepEqual([data, size], [null, 2]);
  await assert.rejects(client.create(path, ''), { code: 'EXISTS', message: `create ${path}: the node already exists` });
  const { deleted, revision } = await client.delete('/a', { recursive: true });
  assert.equal(deleted, 2);
  await assert.rejects(client.get('/a'), { code: 'NOT_FOUND', errno: 1, revision });

  await using lease = await client.grantLease(60_000);
  const lifetimes = {
    ephemeral: { ephemeral: true },
    leased: { lease: lease.id },
    ttl: { ttlMs: 2 ** 33 },
    container: { container: true },
  };
  for (const [kind, options] of Object.entries(lifetimes)) {
    await client.put(`/${kind}`, '', options);
    assert.equal((await client.get(`/${kind}`)).kind, kind);
  }
  assert.equal((await client.get('/ephemeral')).owner, (await client.session()).id);
});

test('the member accepts the checksum of every size', async (t) => {
  const client = await (await startMember(t)).connect();
  const values = Array.from({ length: 2200 }, (_, size) => Buffer.alloc(size).map((_, index) => index * size));
  const results = await Promise.all(values.map((value) => client.put('/a', value, { previous: true })));
  assert.deepEqual(
    results.slice(1).map(({ node }) => node?.data),
    values.slice(0, -1),
  );
});

test('bad arguments are refused before anything is written', async (t) => {
  const client = await (await startMember(t)).connect();
  const cases: object[] = [
    { guard: {} },
    { recursive: true },
    { if: {} },
    { if: null },
    { if: { exists: false, version: 1 } },
  ];
  cases.push(
    { ephemeral: true, ttlMs: 1 },
    { ttlMs: 0.5 },
    { lease: 2 ** 60 },
    { lease: 2n ** 64n },
    { timeoutMs: NaN },
  );
  for (const options of [...cases, AbortSignal.abort()]) {
    await assert.rejects(client.put('/a', '', options), { code: 'BAD_ARGUMENT' });
  }
  for (const data of [undefined, {}, 1, '\ud800'])
    await assert.rejects(client.put('/a', data as string), { code: 'BAD_ARGUMENT' });
  for (const path of ['a', '/\ud800', '/' + 'ä'.repeat(2048)])
    await assert.rejects(client.put(path, ''), { code: 'BAD_PATH' });
  assert.equal(client.status.session, 0n);
});

test('a listing has several pages, in the order of UTF-8', async (t) => {
  const client = await (await startMember(t)).connect();
  const paths = ['a', 'ä', '\uff5e', '𝄞', '𝄞2'].map((name) => `/list/${name}`);
  await Promise.all(paths.toReversed().map((path) => client.put(path, Buffer.alloc(600_000), { parents: true })));
  assert.deepEqual(
    (await client.list('/list')).children.map(({ path }) => path),
    paths,
  );
  assert.ok((await client.list('/', { withData: false })).children.some(({ path }) => path === '/list'));
});

test('conditions select the branch of a transaction', async (t) => {
  const client = await (await startMember(t)).connect();
  await client.put('/a', 'old');
  const [path, old] = ['/a', await client.get('/a')];
  await client.put('/a', 'new', { if: { unchanged: old } });
  const cases: [Condition, boolean][] = [
    [{ unchanged: old }, false],
    [{ path, exists: true }, true],
    [{ path, data: 'old' }, false],
    [{ path, field: 'version', value: 1 }, true],
    [{ path, field: 'modified', is: '>', value: old.modified }, true],
    [{ path, field: 'children', is: '!=', value: 0 }, false],
  ];
  for (const [condition, holds] of cases) {
    const { succeeded, results } = await client.transact({ if: condition, then: [{ op: 'get', path }] });
    assert.deepEqual([succeeded, results.map(({ node }) => node?.data?.toString())], [holds, holds ? ['new'] : []]);
  }
  const failing = client.transact({
    if: { path, exists: false },
    else: [
      { op: 'delete', path },
      { op: 'check', path, if: { exists: true } },
    ],
  });
  await assert.rejects(failing, { code: 'CONFLICT', failedOperation: { branch: 'else', index: 1 } });
  assert.equal((await client.get(path)).version, 1);
});

test('a write that the member refuses does not block later ones', async (t) => {
  const core = new Core(readSettings({ endpoints: (await startMember(t)).endpoint, credentialsFile: null }));
  const refused = core.exchange(new Scope(), Call.write(250, []));
  await core.request(new Scope(), Call.write(Op.PUT, ['/later'])).finally(() => close(core));
  assert.equal((await refused).error?.code, 'UNSUPPORTED');
});

test('a watch ends with its loop, its signal or its client', async (t) => {
  const client = await (await startMember(t)).connect();
  const stop = new AbortController();
  const left = await client.watch('/a', { initial: true, signal: stop.signal });
  for await (const event of left) if (event.isState) break;
  assert.deepEqual([(await left.next()).done, getEventListeners(stop.signal, 'abort')], [true, []]);

  const aborted = (await client.watch('/a', { signal: stop.signal })).next();
  stop.abort('the reason');
  await assert.rejects(aborted, { code: 'CANCELLED', cause: 'the reason' });

  const closed = (await client.watch('/a')).next();
  await client.close();
  assert.equal((await closed).done, true);
});

test('a watch that is not read pauses, and then misses nothing', async (t) => {
  const member = await startMember(t);
  const client = await member.connect();
  const core = new Core(readSettings({ endpoints: member.endpoint, credentialsFile: null }));
  t.after(() => close(core));
  const backlog = new Backlog(core, { path: '/a', scope: 'node', withData: true });
  await backlog.start(new Scope());
  const expected = [];
  for (let count = 0; count < 24; count++) expected.push((await client.put('/a', Buffer.alloc(500_000))).revision);
  await until(() => core.connection?.streams.size === 0);
  const take = () => backlog.take(new Scope(), Infinity, (events) => events.flatMap(({ changes }) => changes));
  const changes = await take();
  assert.ok(changes.length < 16);
  while (changes.length < expected.length) changes.push(...(await take()));
  assert.deepEqual(
    changes.map(({ revision }) => revision),
    expected,
  );
});

test('mistakes that only a type checker would find are refused at once', async (t) => {
  const member = await startMember(t);
  const client = await member.connect();
  const mistakes: [() => Promise<unknown>, RegExp][] = [
    [() => Client.connect(member.endpoint as never), /expected an object of options/],
    [() => member.connect({ log: console as never }), /log must be a function/],
    [() => member.connect({ credentialsFile: __dirname }), /dist-test is a directory/],
    [() => client.get('/', { signal: new AbortController() as never }), /signal must be an AbortSignal/],
    [() => client.get('/', null as never), /expected an object of options/],
    [() => client.put('/a', '', { if: { exists: undefined as never } }), /exists must be a boolean/],
    [() => client.resolve('web', { tag: ['a'] as never }), /tag must be a string/],
    [() => client.resolve('web', { filter: 'a' as never }), /filter must be a function/],
  ];
  for (const [call, message] of mistakes) await assert.rejects(call, { name: 'SynodError', message });
});

test('a log function that throws causes only a warning, with the message of an error from any realm', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => {});
  const client = await (await startMember(t)).connect({ log: () => void vm.runInNewContext('throw Error("full")') });
  await client.put('/a', '');
  assert.match(String(warn.mock.calls[0]?.arguments[0]), /has failed: full$/);
});

test('a program that only reads loads one file, and none of the modules that are slow to load', async (t) => {
  const script = `
    const { Client } = require(${JSON.stringify(require.resolve('..'))});
    Client.connect({ endpoints: '${(await startMember(t)).endpoint}', credentialsFile: null }).then(async (client) => {
      await client.get('/');
      await client.close();
      const slow = process.moduleLoadList.filter((name) => /^NativeModule (crypto|dgram|dns.*|http|tls)$/.test(name));
      console.log(Object.keys(require.cache).length, slow);
    });`;
  assert.equal((await run(process.execPath, [writeFile(t, script)])).stdout, '2 []\n'); // with the script itself
});

test('values of every size arrive intact', async (t) => {
  const client = await (await startMember(t)).connect();
  const data = randomBytes(1_000_000);
  const around = (size: number) => Array.from({ length: 100 }, (_, less) => size - less);
  for (const size of [...around(100), ...around(16 << 10), ...around(64 << 10), data.length]) {
    await client.put('/value', data.subarray(0, size));
    assert.ok((await client.get('/value')).data?.equals(data.subarray(0, size)), `${size} bytes`);
  }
});

test("a member's error captures one stack, which shows the caller", async (t) => {
  const client = await (await startMember(t)).connect();
  const limit = Error.stackTraceLimit;
  async function readMissing() {
    await client.get('/missing');
  }
  await assert.rejects(readMissing(), { stack: /^SynodError: get \/missing: no such node\n.*readMissing/s });
  assert.equal(decodeResponse(new Fields([1])).error?.stack, 'SynodError: no such node');
  assert.equal(Error.stackTraceLimit, limit);
});
