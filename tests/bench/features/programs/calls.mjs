// The jobs of areas/native_clients.py in TypeScript's library, whose path is the argument. See Program in harness.py.
import { Buffer } from 'node:buffer';
import { EventEmitter, once } from 'node:events';
import { argv, stdin, stdout } from 'node:process';
import { createInterface } from 'node:readline';

const { Client } = await import(argv[2]);
const value = Buffer.alloc(100, 'x');
const others = []; // further clients
let client, path, size; // of the current job

const child = (i) => `${path}/${i}`;
const each = (create) => Array.from({ length: size }, (_, i) => create(i));
const together = (action) => Promise.all(each(action));
const lock = () => `${path}/lock`;
const holdLocks = () => together((i) => client.lock(child(i)));
const register = (i) => client.register('web', { address: '10.0.0.2', port: 1 + i });
const resolve = () => client.resolve('web', { preferZone: 'near' });
const cache = () => client.cache(path);
const watch = (options) => client.watch(path, { scope: 'subtree', ...options });
const failToConnect = (resolver) => resolver.connect().catch(() => {});
const putAndSee = (changes, data = value) => client.put(`${path}/new`, data).then(() => changes.next());
const readFirst = (changes) => changes.next().then(() => changes.close());

const putAndClaim = async (queue, data = value) => {
  await queue.put(data);
  await (await queue.claim()).ack();
};

/** Work on the queue with another client, until the job is finished. */
async function consume(done) {
  const other = await Client.connect();
  await other.session();
  others.push(other);
  const queue = other.queue(path);
  const work = async () => {
    for (let claim; (claim = await queue.claim().catch(() => {})); done.emit('item')) await claim.ack();
  };
  void work();
}

/** Each job is an operation, or a pair: a function that opens something, and an operation on that and a count. */
const JOBS = {
  'get-a-value': () => client.get(path),
  'put-a-value': [() => Buffer.alloc(size, 'x'), (data) => client.put(path, data)],
  'stat-a-value': () => client.get(path, { withData: false }),
  'connect-and-close': () => Client.connect().then((other) => other.session().then(() => other.close())),
  'get-among-siblings': () => client.get(child(0)),
  'create-and-delete': async () =>
    client.delete((await client.create(`${path}/new-`, value, { sequential: true })).path),
  'create-and-delete-parents': async () => {
    await client.create(path + '/d'.repeat(size), value, { parents: true });
    await client.delete(`${path}/d`, { recursive: true });
  },
  'list-with-data': () => client.list(path),
  'list-without-data': () => client.list(path, { withData: false }),
  'put-in-a-transaction': () => client.transact({ then: each((i) => ({ op: 'put', path: child(i), data: value })) }),
  'get-in-a-transaction': () => client.transact({ then: each((i) => ({ op: 'get', path: child(i) })) }),
  'put-concurrently': () => together((i) => client.put(child(i), value)),
  'get-concurrently': () => together((i) => client.get(child(i))),

  'watch-the-state': () => watch({ initial: true }).then(readFirst),
  'watch-a-change': [watch, (changes) => putAndSee(changes)],
  'watch-a-large-change': [async () => [await watch(), Buffer.alloc(size, 'x')], (opened) => putAndSee(...opened)],
  'watch-beside-watches': [
    () => together((i) => client.watch(child(i))).then(() => watch()),
    (changes) => putAndSee(changes),
  ],
  'load-a-cache': async () => (await cache()).close(),
  'get-from-a-cache': [cache, ({ snapshot }) => snapshot.get(child(0))],
  'list-from-a-cache': [cache, ({ snapshot }) => snapshot.children(path)],
  'load-a-large-cache': async () => (await cache()).close(),
  'change-a-large-cache': [cache, ({ changed }) => client.put(`${path}/5/5`, value).then(() => changed)],
  'list-ten-of-a-large-cache': [cache, ({ snapshot }) => snapshot.children(path)],

  'grant-and-revoke-a-lease': [
    () => together(() => client.grantLease(600_000)),
    async () => (await client.grantLease(60_000)).revoke(),
  ],
  'lock-and-release': [holdLocks, async () => (await client.lock(lock())).release()],
  'lead-and-proclaim': [
    holdLocks,
    () => client.campaign(lock(), value).then((term) => term.proclaim(value).then(() => term.resign())),
  ],
  'serve-a-term': [holdLocks, () => client.lead(lock(), value, () => {})],
  'pass-a-lock-through-all': () => together(() => client.withLock(lock(), () => {})),
  'find-the-leader': () => client.leader(lock()),
  'observe-the-leader': () => client.watchLeader(lock()).then(readFirst),
  'proclaim-to-an-observer': [
    async () => {
      const opened = [await client.campaign(lock(), value), await client.watchLeader(lock())];
      return opened[1].next().then(() => opened);
    },
    ([term, leaders], number) => term.proclaim(`${number}`).then(() => leaders.next()),
  ],

  'add-to-a-counter': () => client.counter(path).add(1n),
  'put-and-take-an-item': [() => client.queue(path), (queue) => queue.put(value).then(() => queue.take())],
  'put-and-claim-an-item': () => putAndClaim(client.queue(path)),
  'claim-a-large-item': [() => Buffer.alloc(size, 'x'), (data) => putAndClaim(client.queue(path), data)],
  'wait-to-claim-from-an-empty-queue': [
    (done = new EventEmitter()) => together(() => consume(done)).then(() => done),
    (done) => Promise.all([once(done, 'item'), client.queue(path).put('item')]),
  ],

  'register-and-deregister': async () => (await register(0)).deregister(),
  'update-a-registration': [() => together(register), ([first], number) => first.update({ weight: 1 + (number % 2) })],
  'list-services': () => client.services(),
  'load-a-resolver': async () => (await resolve()).close(),
  'change-an-instance-and-pick': [
    resolve,
    async (resolver) => {
      await Promise.all([resolver.changed, client.put('/services/web/5', '{"address":"10.0.0.2","port":80}')]);
      resolver.pick();
    },
  ],
  'list-instances': [resolve, (resolver) => resolver.instances],
  'pick-by-weighted': [resolve, (resolver) => resolver.pick()],
  'request-through-a-resolver': [resolve, async (resolver) => (await resolver.fetch('http://web/livez')).text()],
  'connect-to-a-failed-zone': [resolve, failToConnect],
  'pick-in-a-failed-zone': [
    async () => {
      const resolver = await resolve();
      for (let i = 0; i < 8; i++) await failToConnect(resolver); // the pause then lasts for ten seconds
      return resolver;
    },
    (resolver) => resolver.pick(),
  ],
};

let operation;
for await (const line of createInterface({ input: stdin })) {
  const [command, ...words] = line.split(' ');
  if (command === 'prepare') {
    [client, size, path] = [await Client.connect({ requestTimeoutMs: 120_000 }), Number(words[1]), words[2]];
    const job = JOBS[words[0]];
    const [open, use] = Array.isArray(job) ? job : [() => {}, job];
    const opened = await open();
    let number = 0;
    operation = () => use(opened, number++);
  } else if (command === 'run') {
    for (let count = Number(words[0]); count > 0; count--) await operation();
  } else {
    await Promise.all(others.splice(0).map((other) => other.close()));
    operation = await client.close();
  }
  stdout.write('ok\n');
}
