// The status, its notifications, and what keeps a connection and a session alive.

import assert from 'node:assert/strict';
import net from 'node:net';
import { test } from 'node:test';
import { encodeFrame, Frame } from '../dist/frame';
import { Client, type SynodError } from '../dist/index';
import { Keepalive } from '../dist/keepalive';
import { pack } from '../dist/pack';
import { block, changesOf, listen, openLink, startMember, until } from './support';

test('status changes arrive in order, until they are cancelled or the client is closed', async (t) => {
  const [member, lines] = [await startMember(t), [] as string[]];
  const client = await member.connect({ sessionTimeoutMs: 60_000, log: (line) => lines.push(line) });
  let calls = 0;
  const cancel = client.onStatusChange(() => assert.fail(`call ${++calls}`));
  const changes = changesOf(client);
  await assert.rejects(member.expireSession(client), /no session/);
  await client.session();
  cancel();
  await member.restart();
  await client.put('/a', '');
  await member.expireSession(client);
  await until(() => changes.includes('session_ended'));
  await client.put('/a', '');
  await client.close();
  assert.deepEqual([changes, calls], [['connected', 'disconnected', 'connected', 'session_ended'], 1]);
  assert.match(lines.join(), /a status listener has failed: call 1/);
});

test('JSON.stringify accepts errors and the status', async (t) => {
  const client = await (await startMember(t)).connect();
  const { id } = await client.session();
  const error = (await client.get('/missing').catch((each: unknown) => each)) as SynodError;
  const expected = {
    name: 'SynodError',
    code: 'NOT_FOUND',
    errno: 1,
    message: error.message,
    revision: `${error.revision}`,
  };
  assert.deepEqual(JSON.parse(JSON.stringify(error)), expected);
  assert.deepEqual(JSON.parse(JSON.stringify(client.status)), { endpoint: client.status.endpoint, session: `${id}` });
});

test('many short computations after results do not hold up the timers and sockets', async (t) => {
  const client = await (await startMember(t)).connect();
  let [done, inARow, most] = [0, 0, 0];
  const ticker = setInterval(() => (inARow = 0), 1);
  t.after(() => clearInterval(ticker));
  const step = async () => {
    await client.get('/');
    block(11);
    [done, most] = [done + 1, Math.max(most, ++inARow)];
  };
  await Promise.all(Array.from({ length: 60 }, step));
  assert.ok(done === 60 && most <= 2, `${most} computations ran without a turn of the event loop`);
});

test('after a blocked event loop, the status and the log say that keepalives have stopped', async (t) => {
  const lines: string[] = [];
  const client = await (await startMember(t)).connect({ sessionTimeoutMs: 2000, log: (line) => lines.push(line) });
  await client.session();
  block(1900);
  assert.equal(client.status.error?.code, 'NOT_RENEWED');
  await until(() => lines.some((line) => line.includes('the event loop was blocked')));
});

test('keepalives go on after an exception', async (t) => {
  const client = await (await startMember(t)).connect({ log: () => {} });
  await client.session();
  const expire = t.mock.method(Keepalive.prototype, 'expireHolds');
  expire.mock.mockImplementationOnce(() => assert.fail('Array buffer allocation failed'));
  await until(() => expire.mock.callCount() > 2);
  await client.put('/a', '');
});

test('a client that receives a large state keeps its member', async (t) => {
  const member = await startMember(t);
  const link = await openLink(t, member.endpoint);
  const client = await member.connect({ endpoints: link.endpoints, sessionTimeoutMs: 60_000 });
  await client.put('/large', Buffer.alloc(1_000_000));
  const changes = changesOf(client);
  link.pauseMs = 50; // one frame takes 6 s
  const watch = await client.watch('/large', { initial: true });
  await client.put('/behind', '');
  assert.deepEqual([(await watch.next()).value?.nodes.length, changes], [1, ['connected']]);
});

test('events do not excuse a member that answers only pings', async (t) => {
  const member = await startMember(t);
  const link = await openLink(t, member.endpoint);
  const [client, other] = [await member.connect({ endpoints: link.endpoints }), await member.connect()];
  const [changes] = [changesOf(client), await client.watch('/a')];
  link.passes = (chunk) => chunk[7] !== Frame.RESPONSE;
  let isAnswered = false;
  const read = () => client.get('/').then(() => (isAnswered = true));
  for (let reading = read(); !changes.includes('disconnected'); await other.put('/a', '')) {
    if (isAnswered) [isAnswered, reading] = [false, read()]; // that response shared its chunk with an event
    reading.catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, 30));
  }
});

test('a member below level 7 is refused', async (t) => {
  const hello = encodeFrame(Frame.HELLO, pack([1, 1, 2, Buffer.alloc(16), 1, null, 1, 'a', 'synod', 6]));
  const server = net.createServer((socket) => socket.on('error', () => {}).write(hello));
  const endpoints = `127.0.0.1:${await listen(t, server)}`;
  await assert.rejects(Client.connect({ endpoints, credentialsFile: null }), {
    code: 'WRONG_PROTOCOL',
    message: /older than 0\.8\.0/,
  });
});

test('fake timers stop neither keepalives nor timeouts, and fake time loses no lock', async (t) => {
  const client = await (await startMember(t)).connect({ sessionTimeoutMs: 60_000 });
  const lock = await client.lock('/lock');
  const renew = t.mock.method(Keepalive.prototype, 'renew');
  t.mock.timers.enable();
  t.mock.timers.tick(3_600_000);
  while (renew.mock.callCount() < 3) await client.put('/data', '', { if: lock.guard });
  await assert.rejects(client.lock('/lock', { timeoutMs: 1 }), { code: 'TIMEOUT' });
  t.mock.timers.reset();
  assert.equal(lock.error, undefined);
});
