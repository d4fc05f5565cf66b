// Registration, lookup, an election, a lock and a tree cache. Run it with `make example-typescript`, or with the package installed:
//
//     tsc --target es2022 --module node16 --types node tour.mts && node tour.mjs
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { Client, SynodError } from 'synod-client';

// Listen first, so that callers can reach every instance that they find.
await using server = http.createServer((_, response) => response.end('hello from TypeScript')).listen(0, '127.0.0.1');
await once(server, 'listening');
const { address, port } = server.address() as AddressInfo;

await using client = await Client.connect();
await using registration = await client.register('tour-typescript', { address, port });
console.log('registered', registration.instance.id);

using resolver = await client.resolve('tour-typescript');
await resolver.wait();
const response = await resolver.fetch('http://tour-typescript/', { signal: AbortSignal.timeout(30_000) });
console.log('looked up tour-typescript:', await response.text());

// It resigns when the function returns. After a lost term, it would campaign again.
await client.lead('/example/tour/leader', 'TypeScript', async ({ guard, signal, token }) => {
  await client.put('/example/tour/last', 'TypeScript', { if: guard, signal }); // fails once the term has ended
  console.log(`elected with token ${token}`);
});

await client.withLock('/example/tour/lock', async ({ guard, signal }) => {
  let runs = 1;
  try {
    runs += Number(String((await client.get('/example/tour/runs', { signal })).data));
  } catch (error) {
    if (!(error instanceof SynodError && error.code === 'NOT_FOUND')) throw error;
  }
  await client.put('/example/tour/runs', String(runs), { if: guard, signal });
  console.log(`counted run ${runs} under the lock`);
});

// A server would keep the cache, and take a snapshot for each request.
using cache = await client.cache('/example/tour');
const runs = cache.snapshot.get('/example/tour/runs');
if (runs) console.log(`cached ${runs.path} = ${runs.data}`);
