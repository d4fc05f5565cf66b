// Uses each part of the package that loads a module or checks a type, which test runners and bundlers can disturb.
/* global AbortSignal, Buffer, module, require */

const assert = require('node:assert');
const { once } = require('node:events');
const http = require('node:http');

module.exports = async function useEverything({ Client, SynodError }, { Member }, tlsError = /SSL/) {
  const [member, server] = [await Member.start(), http.createServer((_, response) => response.end('hello'))];
  try {
    const client = await member.connect();
    assert.ok(client instanceof Client);
    await assert.rejects(client.get('/missing'), SynodError);
    const watch = await client.watch('/data');
    await client.withLock('/lock', ({ guard, signal }) => client.put('/data', Buffer.from('a'), { if: guard, signal }));
    assert.equal(String((await watch.next()).value.changes[0].data), 'a');

    const { port } = (await once(server.listen(0, '127.0.0.1'), 'listening'), server.address());
    await client.register('web', { port }, { checks: [{ http: `http://127.0.0.1:${port}/`, timeoutMs: 60_000 }] });
    const web = await client.resolve('web');
    await web.wait();
    assert.equal(await (await web.fetch('http://web/', { signal: AbortSignal.timeout(60_000) })).text(), 'hello');
    await assert.rejects(web.fetch('https://web/'), ({ cause }) => tlsError.test(cause.code)); // TLS has been loaded
    await client.close();
  } finally {
    server.close().closeAllConnections();
    await member.close();
  }
};
