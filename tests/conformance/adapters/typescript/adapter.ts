// The conformance suite's adapter for Node. tests/conformance/README.md describes its protocol.

import { EventEmitter, once } from 'node:events';
import fs from 'node:fs';
import readline from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Claim,
  Client,
  type Health,
  type Lock,
  SynodError,
  type Term,
  type TreeCache,
  type Watch,
} from 'synod-client';

type Texts = 'op' | 'endpoints' | 'credentials' | 'path' | 'data' | 'lease' | 'value' | 'guard_path' | 'service';
type MoreTexts = 'instance' | 'address' | 'tag' | 'zone' | 'check' | 'url' | 'ca' | 'journal' | 'prefer_zone';
type Numbers =
  'id' | 'on' | 'port' | 'weight' | 'holders' | 'after' | 'guard_token' | 'ttl_ms' | 'stop_ms' | 'delay_ms';
type Flags = 'background' | 'ephemeral' | 'initial' | 'try' | 'shared' | 'detach' | 'close_client';

/** An absent field means false, 0 or "". */
interface Request extends Record<Texts | MoreTexts, string>, Record<Numbers, number>, Record<Flags, boolean> {
  timeout_ms: number;
  revision?: number;
  session_timeout_ms: number;
  scope?: 'node' | 'children' | 'subtree';
  health: Health;
  delta: string;
}

type Fields = object | void;
type Handlers = Record<string, (request: Request, limit: { timeoutMs: number }) => Fields | Promise<Fields>>;

/** The handlers of each object, by the ID of the request that created it. */
const objects = new Map<number, Handlers>();

const text = (data: Buffer | null) => data?.toString() ?? '';
const hex = (id: bigint) => (id ? id.toString(16).padStart(16, '0') : '');

function errorNumber(error: unknown): number {
  if (!(error instanceof SynodError)) return error ? -1 : 0;
  return error.code === 'NO_INSTANCE' ? 1 : error.errno < 1000 ? error.errno : -1;
}

function state(active: boolean, ended: boolean, problem: unknown) {
  return { active, ended, problem: errorNumber(problem) };
}

async function within(timeoutMs: number, source: EventEmitter | EventTarget, event: string): Promise<void> {
  await once(source as EventEmitter, event, { signal: AbortSignal.timeout(timeoutMs) }).catch(() => {
    throw new SynodError('TIMEOUT');
  });
}

function watchHandlers<T>(watch: Watch<T>, describe: (event: T) => Fields): Handlers {
  return {
    close: () => watch.close(),
    async next(_, limit) {
      const { done, value } = await watch.next(limit);
      if (done) throw new SynodError('CLOSED');
      return describe(value);
    },
  };
}

function cacheHandlers(cache: TreeCache): Handlers {
  return {
    state: () => state(!cache.error, cache.error?.code === 'CLOSED', cache.error),
    close: () => cache.close(),
    async wait({ revision = 0 }, { timeoutMs }) {
      const timeout = sleep(timeoutMs, 'timeout');
      while (!cache.snapshot.isLoaded || cache.snapshot.revision < revision) {
        if (await Promise.race([cache.changed, timeout])) throw new SynodError('TIMEOUT');
      }
      const { snapshot } = cache;
      return {
        revision: snapshot.revision,
        nodes: snapshot.nodes.map(({ path, data }) => ({ path, data: text(data) })),
      };
    },
    get({ path }) {
      const node = cache.snapshot.get(path);
      if (!node) throw new SynodError('NOT_FOUND');
      const names = cache.snapshot.children(path).map(({ name }) => name);
      return {
        data: text(node.data),
        revision: node.modified,
        version: node.version,
        owner: hex(node.owner) || '0',
        names,
      };
    },
  };
}

function lockHandlers(lock: Lock): Handlers {
  return {
    state: () => state(!lock.signal.aborted, lock.signal.aborted, lock.error),
    close: (_, limit) => lock.release(limit),
    async wait(_, { timeoutMs }) {
      if (!lock.signal.aborted) await within(timeoutMs, lock.signal, 'abort');
    },
  };
}

function claimHandlers(claim: Claim): Handlers {
  return {
    async ack({ path, data = '' }, limit) {
      await claim.ack(path ? [{ op: 'create', path, data, parents: true }] : [], limit);
    },
    close: (_, limit) => claim.release(limit),
    async wait(_, { timeoutMs }) {
      if (!claim.signal.aborted) await within(timeoutMs, claim.signal, 'abort');
    },
  };
}

/** The work under a lock or during a term. */
async function runWork(client: Client, request: Request, { signal, token }: Lock | Term): Promise<void> {
  const note = (word: string) => request.journal && fs.appendFileSync(request.journal, `${word} ${token}\n`);
  note('begin');
  if (request.close_client) {
    await client.close();
    note('closed');
  }
  if (!signal.aborted) await once(signal, 'abort');
  if (request.stop_ms) await sleep(request.stop_ms);
  note('end');
}

function notificationHandlers(client: Client): Handlers {
  const [events, arrivals] = [[] as string[], new EventEmitter()];
  return {
    close: client.onStatusChange(({ kind }) => {
      events.push(kind);
      arrivals.emit('event');
    }),
    async next(_, { timeoutMs }) {
      if (events.length === 0) await within(timeoutMs, arrivals, 'event');
      return { event: events.shift() };
    },
  };
}

function candidateHandlers(client: Client, request: Request): Handlers {
  const { path, value = '', delay_ms: delayMs } = request;
  const stop = new AbortController();
  let [terms, ended] = [0, false];
  let term: Term | undefined;
  let problem: unknown;
  const work = async (next: Term) => {
    [term, terms] = [next, terms + 1];
    await runWork(client, request, next);
  };
  const leading = client
    .lead(path, value, work, { signal: stop.signal, delayMs, onRefusal: (error) => (problem = error) })
    .catch((error: unknown) => (problem = error))
    .finally(() => (ended = true));
  return {
    state: () => ({
      ...state(term !== undefined && client.term(path) === term, ended, problem),
      terms,
      token: term?.token ?? 0,
    }),
    update: (request, limit) => term?.proclaim(request.value ?? '', limit),
    async close() {
      stop.abort();
      await leading;
    },
  };
}

function clientHandlers(client: Client): Handlers {
  return {
    state: () => state(!client.status.error, client.status.error?.code === 'CLOSED', client.status.error),
    close: () => client.close(),
    async get({ path }, limit) {
      const { data, version, owner } = await client.get(path, limit);
      return { data: text(data), version, owner: hex(owner) };
    },
    async put({ path, data = '', ephemeral, lease, guard_path, guard_token }, limit) {
      const guard = guard_path ? { path: guard_path, token: BigInt(guard_token) } : undefined;
      const options = {
        ...limit,
        parents: true,
        ephemeral,
        lease: lease ? BigInt(`0x${lease}`) : undefined,
        if: guard,
      };
      const { revision, version } = await client.put(path, data, options);
      return { revision, version };
    },
    async watch({ id, path, scope, initial, after }, limit) {
      const watch = await client.watch(path, { ...limit, scope, initial, after: after ? BigInt(after) : undefined });
      const handlers = watchHandlers(watch, ({ revision, isState, compacted, changes, nodes }) => ({
        revision,
        compacted,
        is_state: isState,
        changes: changes.map(({ revision, kind, path, data }) => ({ revision, kind, path, data: text(data) })),
        nodes: nodes.map(({ path, data }) => ({ path, data: text(data) })),
      }));
      objects.set(id, handlers);
    },
    async cache({ id, path, background }, limit) {
      objects.set(id, cacheHandlers(await client.cache(path, { ...limit, background })));
    },
    services: async (_, limit) => ({ names: await client.services(limit) }),
    statistics() {
      const { reconnections, sessionsEnded, locksLost } = client.statistics;
      return { reconnections, sessions_ended: sessionsEnded, locks_lost: locksLost };
    },
    async observe({ id, path }, limit) {
      const watch = await client.watchLeader(path, limit);
      objects.set(
        id,
        watchHandlers(watch, ({ value, token }) => ({ value: text(value), token })),
      );
    },
    async lease({ id, ttl_ms, lease: old }, limit) {
      const lease = await (old ? client.keepLease(BigInt(`0x${old}`), limit) : client.grantLease(ttl_ms, limit));
      let ended = false;
      void lease.done.then(() => (ended = true));
      objects.set(id, {
        state: () => state(!lease.signal.aborted, ended, lease.error),
        close: ({ detach }, closing) => (detach ? lease.detach() : lease.revoke(closing)),
      });
      return { lease: hex(lease.id) };
    },
    async lock({ id, path, value = '', try: isTry, shared, holders }, limit) {
      const lock = await client[isTry ? 'tryLock' : 'lock'](path, { ...limit, value, shared, holders });
      objects.set(id, lockHandlers(lock));
      return { token: lock.token };
    },
    add: async ({ path, delta }, limit) => ({ value: String(await client.counter(path).add(BigInt(delta), limit)) }),
    enqueue: async ({ path, data = '' }, limit) => void (await client.queue(path).put(data, limit)),
    async take({ path, try: isTry }, limit) {
      const item = await client.queue(path).take(isTry ? { timeoutMs: 0 } : limit);
      return { path: item.path, data: text(item.data) };
    },
    async claim({ id, path, try: isTry }, limit) {
      const claim = await client.queue(path).claim(isTry ? { timeoutMs: 0 } : limit);
      objects.set(id, claimHandlers(claim));
      return { path: claim.path, data: text(claim.data), token: claim.token, deliveries: claim.deliveries };
    },
    campaign: (request) => void objects.set(request.id, candidateHandlers(client, request)),
    work(request) {
      const work = (lock: Lock) => runWork(client, request, lock);
      client.withLock(request.path, work, { delayMs: request.delay_ms }).catch((error) => console.error(String(error)));
    },
    notifications: ({ id }) => void objects.set(id, notificationHandlers(client)),
    async register({ id, service, instance, address, port, weight, tag, check, background }, limit) {
      const fields = { id: instance, address, port, weight: weight || undefined, tags: tag ? [tag] : [] };
      const checks = check ? [{ tcp: check, intervalMs: 200 }] : [];
      const registration = await client.register(service, fields, { ...limit, checks, background });
      objects.set(id, {
        state() {
          const { state: current, error, isDrained } = registration;
          return {
            ...state(current === 'registered', current === 'ended', error),
            drained: isDrained && current !== 'ended',
          };
        },
        update: (next, updating) =>
          registration.update(next.tag ? { tags: [next.tag] } : { health: next.health }, updating),
        close: (_, closing) => registration.deregister(closing),
      });
    },
    async resolve({ id, service, tag, zone, prefer_zone: preferZone, background }, limit) {
      const filter = (instance: { zone: string }) => !zone || instance.zone === zone;
      const resolver = await client.resolve(service, {
        ...limit,
        tag: tag || undefined,
        filter,
        preferZone,
        background,
      });
      let balanced: typeof fetch | undefined;
      objects.set(id, {
        state() {
          const { error, instances } = resolver;
          return { ...state(!error, error?.code === 'CLOSED', error), instances: instances.map((each) => each.id) };
        },
        pick: () => ({ instance: resolver.pick().id }),
        close: () => resolver.close(),
        async fetch({ url, ca }, { timeoutMs }) {
          balanced ??= ca ? resolver.createFetch({ ca: fs.readFileSync(ca) }) : resolver.fetch;
          const response = await balanced(url, { signal: AbortSignal.timeout(timeoutMs) });
          return { status: response.status, body: await response.text() };
        },
      });
    },
  };
}

async function handle(request: Request): Promise<Fields> {
  const limit = { timeoutMs: request.timeout_ms };
  if (request.op !== 'connect') return objects.get(request.on)![request.op]!(request, limit);
  const { endpoints, credentials: credentialsFile, session_timeout_ms: sessionTimeoutMs } = request;
  const options = { endpoints, credentialsFile, sessionTimeoutMs: sessionTimeoutMs || undefined, log: console.error };
  const client = request.background ? new Client(options) : await Client.connect({ ...options, ...limit });
  objects.set(request.id, clientHandlers(client));
}

async function respond(line: string): Promise<void> {
  const request = JSON.parse(line) as Request;
  const fields = await handle(request).catch((error: Error) => ({ error: errorNumber(error), message: error.message }));
  const plain = (_: string, value: unknown) => (typeof value === 'bigint' ? Number(value) : value);
  process.stdout.write(JSON.stringify({ ...fields, id: request.id }, plain) + '\n');
}

readline
  .createInterface({ input: process.stdin })
  .on('line', (line) => void respond(line))
  .on('close', () => process.exit(0));
