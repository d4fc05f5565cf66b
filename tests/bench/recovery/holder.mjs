// A client that holds a lock and writes, through the TypeScript library: holder.mjs ENDPOINTS PATH.
// main.py describes its output.
import { argv, exit, stdin } from 'node:process';
import { setTimeout } from 'node:timers/promises';
import { Client } from 'synod-client';

const sessionTimeoutMs = 10_000;
const pauseMs = 40;

const [endpoints, path] = argv.slice(2);
const client = await Client.connect({ endpoints: endpoints.split(','), sessionTimeoutMs });
const lock = await client.lock(`${path}-lock`);
for (stdin.resume(); !stdin.readableEnded; await setTimeout(pauseMs)) {
  await client.put(path, 'value').then(() => console.log('wrote'), console.error);
}
try {
  await client.put(path, 'value', { if: lock.guard });
  console.log(lock.signal.aborted ? 'lost' : 'kept');
} catch (error) {
  if (error.code !== 'FENCED' && error.code !== 'NOT_HELD') throw error;
  console.log('lost');
}
exit(0);
