// The load of tests/bench/typescript.sh. See turns.sh for its input and output.
import { Buffer } from 'node:buffer';
import { cpuUsage, stdin, stdout } from 'node:process';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { Etcd3, EtcdLockFailedError } from 'etcd3';
import { Client } from 'synod-client';

const value = Buffer.alloc(256, 'x');
const keys = Array.from({ length: 1024 }, (_, i) => `/key-${i}`);

function etcd(endpoints, acquire) {
  const client = new Etcd3({ hosts: endpoints });
  return {
    put: (key) => client.put(key).value(value).exec(),
    lock: () => acquire(client),
    close: () => client.close(),
  };
}

// Each `lock` resolves to the function that releases it.
const libraries = {
  async synod(endpoints) {
    const client = await Client.connect({ endpoints });
    return {
      put: (key) => client.put(key, value),
      async lock() {
        const lock = await client.lock('/lock');
        return () => lock.release();
      },
      close: () => client.close(),
    };
  },
  // The lock of etcd3 cannot wait, so the caller tries again.
  etcd3: (endpoints) =>
    etcd(endpoints, async (client) => {
      for (;;) {
        try {
          const lock = await client.lock('/lock').acquire();
          return () => lock.release();
        } catch (error) {
          if (!(error instanceof EtcdLockFailedError)) throw error;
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

/** Repeats `step` in `count` loops. It returns whether the operation counts. */
async function measure(count, seconds, step) {
  let isOver = false;
  let completed = 0;
  const loops = Array.from({ length: count }, async (_, loop) => {
    for (let round = 0; !isOver; round++) {
      if (await step(loop, round)) completed++;
    }
  });
  await setTimeout(1000);
  const [began, cpu] = [Date.now(), cpuUsage()];
  completed = 0;
  await setTimeout(seconds * 1000);
  const { user, system } = cpuUsage(cpu);
  const result = `${Math.round((completed * 1000) / (Date.now() - began))} ${((user + system) / completed).toFixed(1)}`;
  isOver = true;
  await Promise.all(loops);
  return result;
}

async function turn(library, endpoints, workload, seconds) {
  const open = () => libraries[library](endpoints.split(','));
  const clients = await Promise.all(Array.from({ length: workload === 'writes' ? 1 : 8 }, open));
  let holder;
  async function handOff(loop) {
    const release = await clients[loop].lock();
    const previous = holder;
    holder = loop;
    await release();
    return previous !== loop;
  }
  const write = (loop, round) => clients[0].put(keys[(round * 64 + loop) % keys.length]);
  const result = await (workload === 'writes'
    ? measure(64, seconds, write)
    : measure(clients.length, seconds, handOff));
  await Promise.all(clients.map((client) => client.close()));
  return result;
}

for await (const line of createInterface({ input: stdin })) {
  stdout.write(`${await turn(...line.split(' '))}\n`);
}
