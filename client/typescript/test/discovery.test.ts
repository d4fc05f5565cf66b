// Registrations, checks, and balancing with fetch.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Catalog } from '../dist/catalog';
import type { CheckOutcome, Instance, Node } from '../dist/index';
import { listen, startMember, until } from './support';

async function closedPort(t: TestContext): Promise<number> {
  const server = net.createServer();
  const port = await listen(t, server);
  await once(server.close(), 'close');
  return port;
}

/** Returns a resolver of the service "web", with an instance for each handler or port. */
async function serve(t: TestContext, ...instances: (http.RequestListener | number)[]) {
  const client = await (await startMember(t)).connect();
  for (const each of instances) {
    await client.register('web', { port: typeof each === 'number' ? each : await listen(t, http.createServer(each)) });
  }
  return client.resolve('web');
}

const echo: http.RequestListener = (request, response) => {
  void text(request).then((body) => response.end([request.method, request.headers.host, request.url, body].join(' ')));
};

test('an instance gets its defaults, and every metadata key is data', async (t) => {
  const client = await (await startMember(t)).connect();
  const metadata = JSON.parse('{"__proto__":"a","constructor":"b","toJSON":"c"}') as Record<string, string>;
  const resolver = await client.resolve('web');
  await assert.rejects(resolver.wait({ timeoutMs: 1 }), { code: 'NO_INSTANCE' });
  const { changed } = resolver;
  await using registration = await client.register('web', { address: '0.0.0.0', port: 80, metadata });
  await Promise.all([changed, resolver.wait()]);
  assert.deepEqual(resolver.instances, [registration.instance]);
  assert.deepEqual(
    [resolver.pick().id, Object.entries(resolver.pick().metadata)],
    ['127.0.0.1-80', Object.entries(metadata)],
  );
  await assert.rejects(client.register('web', { port: 80 }), { code: 'EXISTS' });
  for (const fields of [{ port: '80' }, { tags: 'a' }, { metadata: new Map() }, { metadata: { a: 1 } }, { id: 'x' }]) {
    await assert.rejects(registration.update(fields as object), { code: 'BAD_ARGUMENT' });
  }
  await registration.drain();
  await registration.drained;
  await until(() => resolver.instances.length === 0);
});

test('checks pass, warn, fail and time out', async (t) => {
  const client = await (await startMember(t)).connect();
  let status = 200;
  let probe: () => CheckOutcome | Promise<CheckOutcome> = () => {};
  const port = await listen(
    t,
    http.createServer((_, response) => response.writeHead(status).end()),
  );
  const pace = { intervalMs: 5, fall: 1 };
  const checks = [
    { http: `http://127.0.0.1:${port}/`, ...pace },
    { run: () => probe(), timeoutMs: 50, ...pace },
  ];
  await client.register('web', { id: 'a', port }, { checks });
  const reaches = (pattern: RegExp) =>
    until(async () => pattern.test(String((await client.get('/services/web/a')).data)));
  const passes = async () => {
    [status, probe] = [200, () => true];
    await reaches(/"passing"/);
  };
  for (const [next, pattern] of [
    [429, /"warning".*HTTP 429/],
    [500, /"critical".*HTTP 500/],
  ] as const) {
    await passes();
    status = next;
    await reaches(pattern);
  }
  for (const [next, pattern] of [
    [() => false, /"critical".*returned false/],
    [() => Promise.reject(new Error('no database')), /"critical".*"output":"the check function failed"/],
    [() => new Promise<void>(() => {}), /"critical".*no result within 50 ms/],
  ] as const) {
    await passes();
    probe = next;
    await reaches(pattern);
  }
});

test('a large service is loaded without blocking the event loop', async () => {
  const data = Buffer.from('{"address":"a","port":1}');
  const nodes = Array.from({ length: 10_000 }, (_, index) => ({ path: `/s/${index}`, data }) as Node);
  const catalog = new Catalog('/s', () => true);
  let seen: readonly Instance[] = [];
  setImmediate(() => (seen = catalog.usable().instances));
  await catalog.apply([{ revision: 1n, isState: true, compacted: false, nodes, changes: [] }]);
  assert.ok(seen.length > 0 && seen.length < nodes.length && catalog.usable().size === nodes.length);
});

test('fetch works under a wrapper that copies or changes the options', async (t) => {
  const original = fetch;
  const wrappers: (typeof fetch)[] = [
    (input, init) => original(input, { ...init, body: 'new' }),
    (input, init) => original(input, Object.assign(init!, { body: 'new' })),
    (input, init) => original(new Request(input, { ...init, body: 'new' })),
  ];
  const wrapped = t.mock.method(globalThis, 'fetch');
  for (const wrapper of wrappers) {
    wrapped.mock.mockImplementation(wrapper);
    const response = await (await serve(t, echo)).fetch('http://web/x', Object.freeze({ method: 'PUT', body: 'old' }));
    assert.equal(await response.text(), 'PUT web /x new');
  }
});

test('fetch has the standard behaviour', async (t) => {
  const elsewhere = `127.0.0.1:${await listen(t, http.createServer(echo))}`;
  const web = await serve(t, (request, response) => {
    if (request.url === '/zipped') response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('unzipped'));
    else if (request.url === '/moved') response.writeHead(307, { location: '/new' }).end();
    else if (request.url === '/away') response.writeHead(302, { location: `http://${elsewhere}/x` }).end();
    else echo(request, response);
  });
  const balanced: typeof fetch = web.fetch;
  const response = await balanced(new Request('http://WEB/moved', { method: 'PUT', body: 'data' }));
  assert.ok(response instanceof Response);
  assert.deepEqual([response.url, await response.text()], ['http://web/new', 'PUT web /new data']);
  assert.equal(await (await balanced(new URL('http://web/zipped'))).text(), 'unzipped');
  for (const url of ['http://web/away', `http://${elsewhere}/x`])
    assert.equal(await (await balanced(url)).text(), `GET ${elsewhere} /x `);
  await assert.rejects(balanced('http://web/', { signal: AbortSignal.abort() }), { name: 'AbortError' });
  web.close();
  await assert.rejects(balanced('http://web/'), { code: 'NO_INSTANCE' });
});

test('a streamed body and a connection go to another instance if connecting fails', async (t) => {
  const instances = [echo, await closedPort(t), await closedPort(t)];
  const [web, other] = [await serve(t, ...instances), await serve(t, ...instances)];
  for (let count = 0; count < 6; count++) {
    const response = await web.fetch('http://web/', {
      method: 'POST',
      body: new Blob(['data']).stream(),
      duplex: 'half',
    });
    assert.equal(await response.text(), 'POST web / data');
    (await other.connect()).destroy();
  }
});

test('a request that may have been received is not repeated', async (t) => {
  let received = 0;
  const drop: http.RequestListener = (request) => (received++, request.socket.destroy());
  const web = await serve(t, drop, drop);
  for (const method of ['GET', 'POST']) await assert.rejects(web.fetch('http://web/', { method }), TypeError);
  assert.equal(received, 2);
});

test('an instance that hangs in the TLS handshake is avoided after a timeout', async (t) => {
  const counts = [0, 0];
  const ports = await Promise.all(
    counts.map((_, index) =>
      listen(
        t,
        net.createServer(() => counts[index]!++),
      ),
    ),
  );
  const web = await serve(t, ...ports);
  const stop = new AbortController();
  const hanging = web.fetch('https://web/', { signal: stop.signal });
  await until(() => counts.includes(1));
  stop.abort(new DOMException('', 'TimeoutError'));
  await assert.rejects(hanging, { name: 'TimeoutError' });
  const picked = new Set(Array.from({ length: 8 }, () => web.pick().port));
  assert.ok(picked.size === 1 && counts[ports.indexOf([...picked][0]!)] === 0);
});

test('an instance that hangs is avoided after an ordinary abort too', async (t) => {
  const stop = new AbortController();
  let hung = 0;
  const web = await serve(t, echo, () => (hung++, setTimeout(() => stop.abort(), 1100)));
  const get = async (signal?: AbortSignal) => (await web.fetch('http://web/', { signal })).text();
  await assert.rejects(
    until(async () => !(await get(stop.signal))),
    { name: 'AbortError' },
  );
  for (let count = 0; count < 6; count++) await get(AbortSignal.timeout(10_000));
  assert.equal(hung, 1);
});

test('an HTTP check follows five redirects, and recovers from any response', async (t) => {
  const client = await (await startMember(t)).connect();
  let first: [number, http.OutgoingHttpHeaders] = [302, { location: '/4' }];
  const server = http.createServer(({ url = '' }, response) => {
    const left = Number(url.slice(1));
    if (url === '/') response.writeHead(...first).end();
    else response.writeHead(left ? 307 : 200, { location: `${left - 1}` }).end();
  });
  const port = await listen(t, server);
  const checks = [{ http: `http://127.0.0.1:${port}/`, intervalMs: 5, fall: 1 }];
  const registration = await client.register('web', { port }, { checks });
  const failures: (typeof first)[] = [
    [302, { location: '/5' }],
    [302, {}],
    [302, { location: `ftp://127.0.0.1:${port}/0` }],
    [101, { connection: 'upgrade', upgrade: 'websocket' }],
  ];
  for (const next of [first, ...failures.flatMap((failure) => [failure, first])]) {
    first = next;
    await until(() => registration.instance.health === (failures.includes(next) ? 'critical' : 'passing'));
  }
});

test('fetch takes its options from a Request', async (t) => {
  const web = await serve(t, echo);
  const incoming = new Request('http://front/', { method: 'POST', body: 'data' });
  assert.equal(await (await web.fetch('http://web/x', incoming)).text(), 'POST web /x data');
});

test('fetch can replace the global one', async (t) => {
  const elsewhere = `127.0.0.1:${await listen(t, http.createServer(echo))}`;
  const [web, original] = [await serve(t, echo), fetch];
  t.after(() => (globalThis.fetch = original));
  globalThis.fetch = web.fetch;
  for (const host of [elsewhere, 'web']) assert.equal(await (await fetch(`http://${host}/`)).text(), `GET ${host} / `);
});

test('an update keeps the fields that are undefined', async (t) => {
  const registration = await (await (await startMember(t)).connect()).register('web', { port: 1, health: 'critical' });
  await registration.update({ health: undefined, weight: 5 });
  assert.deepEqual([registration.instance.health, registration.instance.weight], ['critical', 5]);
});

test('concurrent calls of deregister end together', async (t) => {
  const client = await (await startMember(t)).connect({ sessionTimeoutMs: 60_000 });
  const registration = await client.register('web', { port: 1 });
  let hasEnded = false;
  void registration.deregister().then(() => (hasEnded = true));
  await registration.deregister();
  await client.get('/');
  assert.ok(hasEnded);
});

test('a filter that throws excludes only that instance', async (t) => {
  const lines: string[] = [];
  const client = await (await startMember(t)).connect({ log: (line) => lines.push(line) });
  const leaving = await client.register('web', { id: 'old', port: 1, metadata: { zone: 'a' } });
  const web = await client.resolve('web', { filter: ({ metadata }) => metadata.zone!.startsWith('a') });
  await client.register('web', { id: 'bare', port: 2 });
  await leaving.deregister();
  await client.register('web', { id: 'new', port: 3, metadata: { zone: 'a' } });
  await until(() => web.error ?? web.instances[0]?.id === 'new');
  assert.deepEqual([web.error, web.instances.length], [undefined, 1]);
  assert.match(lines.join('\n'), /filter has failed for web\/bare: .*startsWith/);
});

test('a loop over `changed` ends when the resolver is closed', async (t) => {
  const client = await (await startMember(t)).connect();
  const resolver = await client.resolve('web');
  const pending = resolver.changed;
  await client.close();
  await pending;
  await assert.rejects(resolver.changed, { code: 'CLOSED' });
  void resolver.changed; // it is not an unhandled rejection
});

test('workers that drain leave the instance to the others', async (t) => {
  const member = await startMember(t);
  const register = async () => (await member.connect()).register('web', { id: 'a', port: 80 });
  const [standby, last, owner] = [await register(), await register(), await register()];
  await until(() => last.state === 'standby');
  const [client, path] = [await member.connect(), '/services/web/a'];
  const watch = await client.watch(path);
  for (const registration of [standby, owner]) {
    await registration.drain();
    await registration.deregister();
  }
  await until(() => last.state === 'registered');
  const { modified } = await client.get(path);
  for await (const { changes, revision } of watch) {
    for (const { data } of changes) assert.match(String(data), /"state":"passing"/);
    if (revision >= modified) break;
  }
  await last.drain();
  assert.match(String((await client.get(path)).data), /"state":"draining".*"expected":true/);
});

test("fetch works for a name with an underscore, and a lock's signal serves any number of requests", async (t) => {
  const client = await (await startMember(t)).connect();
  await client.register('my_api', { port: await listen(t, http.createServer(echo)) });
  const [resolver, { signal }] = [await client.resolve('my_api'), await client.lock('/lock')];
  const warn = t.mock.method(process, 'emitWarning');
  const requests = Array.from({ length: 1600 }, () => new Request('http://my_api/', { signal }));
  assert.equal(await (await resolver.fetch(requests[0]!)).text(), 'GET my_api / ');
  assert.equal(warn.mock.callCount(), 0);
});
