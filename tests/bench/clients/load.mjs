// The load of tests/bench/typescript.sh. See turns.sh for its input and output.
import { Buffer } from 'node:buffer';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { argv, cpuUsage, execPath, exit, stdin, stdout } from 'node:process';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

const require = createRequire(import.meta.url); // a start includes only its own library
const value = Buffer.alloc(256, 'x');
const large = Buffer.alloc(300_000, 'x');
const keys = Array.from({ length: 1024 }, (_, i) => `/key-${i}`);

function etcd(endpoints, acquire) {
  const client = new (require('etcd3').Etcd3)({ hosts: endpoints });
  return {
    get: (key) => client.get(key).buffer(),
    put: (key, data) => client.put(key).value(data).exec(),
    lock: () => acquire(client),
    close: () => client.close(),
  };
}

// Each `lock` resolves to the function that releases it.
const libraries = {
  async synod(endpoints) {
    const client = await require('synod-client').Client.connect({ endpoints });
    return {
      get: async (key) => (await client.get(key)).data,
      put: (key, data) => client.put(key, data),
      async lock() {
        const lock = await client.lock('/lock');
        return () => lock.release();
      },
      close: () => client.close(),
    };
  },
  // It writes only nodes that Synod's client has created in an earlier turn.
  async zookeeper(endpoints) {
    const client = require('node-zookeeper-client').createClient(endpoints.join());
    client.connect();
    await once(client, 'connected');
    const [get, put] = [client.getData, client.setData].map((method) => promisify(method).bind(client));
    return { get, put, close: () => client.close() };
  },
  // The lock of etcd3 cannot wait, so the caller tries again.
  etcd3: (endpoints) =>
    etcd(endpoints, async (client) => {
      for (;;) {
        try {
          const lock = await client.lock('/lock').acquire();
          return () => lock.release();
        } catch (error) {
          if (!(error instanceof require('etcd3').EtcdLockFailedError)) throw error;
        }
      }
    }),
  // Its election is a lock with a queue.
  'etcd3-election': (endpoints) =>
    etcd(endpoints, async (client) => {
      const campaign = await client.election('lock').campaign('').wait();
      return () => campaign.resign();
    }),
};

function ownMicroseconds() {
  const { user, system } = cpuUsage();
  return user + system;
}

/** Repeats `step` in `count` loops. It returns whether the operation counts. */
async function measure(count, seconds, step, microseconds = ownMicroseconds) {
  let isOver = false;
  let completed = 0;
  const loops = Array.from({ length: count }, async (_, loop) => {
    for (let round = 0; !isOver; round++) {
      if (await step(loop, round)) completed++;
    }
  });
  await setTimeout(1000);
  const [began, cpu] = [Date.now(), microseconds()];
  completed = 0;
  await setTimeout(seconds * 1000);
  const result = `${Math.round((completed * 1000) / (Date.now() - began))} ${((microseconds() - cpu) / completed).toFixed(1)}`;
  isOver = true;
  await Promise.all(loops);
  return result;
}

async function turn(library, endpoints, workload, seconds) {
  const open = () => libraries[library](endpoints.split(','));
  const clients = await Promise.all(Array.from({ length: workload === 'locks' ? 8 : 1 }, open));
  let holder;
  async function handOff(loop) {
    const release = await clients[loop].lock();
    const previous = holder;
    holder = loop;
    await release();
    return previous !== loop;
  }
  const write = (loop, round) => clients[0].put(keys[(round * 64 + loop) % keys.length], value);
  const read = async () => (await clients[0].get('/large')).length === large.length;
  let spent = 0;
  async function start() {
    spent += Number((await promisify(execFile)(execPath, [import.meta.filename, library, endpoints])).stdout);
    return true;
  }
  await Promise.all([clients[0].put('/small', value), clients[0].put('/large', large)]);
  const result = await {
    writes: () => measure(64, seconds, write),
    locks: () => measure(clients.length, seconds, handOff),
    reads: () => measure(1, seconds, read),
    starts: () => measure(1, seconds, start, () => spent),
  }[workload]();
  await Promise.all(clients.map((client) => client.close()));
  return result;
}

if (argv.length > 2) {
  await (await libraries[argv[2]](argv[3].split(','))).get('/small');
  stdout.write(`${ownMicroseconds()}\n`);
  exit();
}
for await (const line of createInterface({ input: stdin })) {
  stdout.write(`${await turn(...line.split(' '))}\n`);
}
