// The public calls.

import { badArgument, type CallOptions, checkInteger, type Data } from './arguments';
import { type CacheOptions, TreeCache } from './cache';
import { close } from './close';
import { Contender, type Request } from './contender';
import { Core } from './core';
import { Counter } from './counter';
import { type CampaignOptions, Candidates, lead, type Leader, type LeadOptions, Term, watchLeader } from './election';
import { about, ignoring, is, succeeds, SynodError } from './errors';
import { type InstanceFields, isName } from './instance';
import { currentSession, grant, Lease, type Session } from './lease';
import { Lock, type LockOptions } from './lock';
import { baseName, get, list, type Listing, type Node, type ReadOptions } from './node';
import { Owner } from './owner';
import { Queue } from './queue';
import { type RegisterOptions, Registration } from './registration';
import { type ResolveOptions, Resolver } from './resolver';
import { type ClientOptions, readSettings } from './settings';
import { serializable, type Statistics, type Status, type StatusChange } from './status';
import { openBacklog, Watch, type WatchOptions } from './watch';
import { isWithinWork, runLocked } from './work';
import type {
  CreateOptions,
  DeleteOptions,
  PutOptions,
  Result,
  SetOptions,
  Transaction,
  TransactionResult,
} from './write';
import { encodeBody, OPERATIONS, transact, write, type WriteOptions } from './write';

const READ_KEYS = ['local', 'atLeast', 'withData'];
const LOCK_KEYS = ['shared', 'holders', 'delayMs', 'value'];
const REGISTER_KEYS = ['checks', 'standby', 'background'];
const RESOLVE_KEYS = ['tag', 'filter', 'preferZone', 'background'];
const WATCH_KEYS = ['scope', 'initial', 'after', 'withData', 'background'];

/**
 * A connection to an ensemble that survives the loss of members. It resends lost requests, and the ensemble executes
 * each write once. One client is enough for a process, which it keeps alive until it is closed.
 */
export class Client implements AsyncDisposable {
  readonly #core: Core;
  #closed?: Promise<void>;

  /** Connects in the background for as long as that takes. It throws only `BAD_CONFIG`. */
  constructor(options: ClientOptions = {}) {
    try {
      this.#core = new Core(readSettings(options));
    } catch (error) {
      throw new SynodError('BAD_CONFIG', '', error);
    }
  }

  /** Returns a client that is connected and logged in. It keeps trying, unless its settings or login are refused. */
  static async connect(options: ClientOptions & CallOptions = {}): Promise<Client> {
    const { signal, timeoutMs, ...settings } = options;
    const client = new Client(typeof options === 'object' ? settings : options);
    const core = client.#core;
    try {
      await core.run({ name: 'connect' }, '', { signal, timeoutMs }, (scope) => {
        core.dialer.deadline = scope.deadline;
        return core.until(scope, core.changed, () => {
          const error = !core.connection && (core.refusal ?? core.route.misconfiguration());
          if (error) throw error;
          return core.connection;
        });
      });
    } catch (error) {
      await client.close();
      throw error;
    }
    return client;
  }

  /** The state of the connection. */
  get status(): Status {
    const core = this.#core;
    const { connection, session } = core;
    const error = core.problem() ?? (session?.id && !session.isSafe() ? new SynodError('NOT_RENEWED') : undefined);
    return serializable({ endpoint: connection?.address, session: session?.id ?? 0n, error });
  }

  /** The counts since the client was created, for export as metrics. */
  get statistics(): Statistics {
    const { connections, sessionsEnded, locksLost } = this.#core.announcer;
    return { reconnections: Math.max(connections - 1, 0), sessionsEnded, locksLost };
  }

  /**
   * Calls the listener for each change, in order, and returns a function that unsubscribes. If the client is connected,
   * the first change is `connected`. Closing the client is not reported, nor is a move to another member that ends in time.
   */
  onStatusChange(listener: (change: StatusChange) => unknown): () => void {
    if (typeof listener !== 'function') throw badArgument('the listener must be a function');
    return this.#core.announcer.subscribe(listener);
  }

  /**
   * Shuts the client down, in this order:
   *
   * 1. It aborts the signals of its locks and terms. Calls that wait for one fail with `CLOSED`.
   * 2. It waits until the functions of `withLock` and `lead` have ended. They keep their locks and can use the client
   *    meanwhile. Each gets as long as a holder that is cut off: a tenth of the session timeout, from 100 ms to 5 s,
   *    plus its `delayMs`.
   * 3. It ends the session, which releases the locks and claims, and deletes instances and ephemeral nodes, but no lease.
   *
   * If a function is still running after step 2, it removes the instances, leaves the session to expire with its locks,
   * and fails with `TIMEOUT`. It also fails if the ensemble does not confirm step 3 within two seconds. Further calls
   * wait for the first. Within such a function it resolves at once, and the shutdown completes in the background.
   */
  close(): Promise<void> {
    const core = this.#core;
    const isNested = isWithinWork(core);
    const closed = this.#closed?.catch(() => {}) ?? (this.#closed = core.cleanUp('close', '', {}, () => close(core)));
    return isNested ? Promise.resolve() : closed;
  }

  /** Closes the client, and ignores a failure. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close().catch(() => {});
  }

  /** Reads a node, or fails with `NOT_FOUND`. */
  get(path: string, options: ReadOptions = {}): Promise<Node> {
    return this.#core.run({ name: 'get', keys: READ_KEYS }, path, options, (scope) =>
      get(this.#core, scope, path, options),
    );
  }

  /** Reads all children of a node at one revision. */
  list(path: string, options: ReadOptions = {}): Promise<Listing> {
    return this.#core.run({ name: 'list', keys: READ_KEYS }, path, options, (scope) =>
      list(this.#core, scope, path, options),
    );
  }

  /** Creates a node, or fails with `EXISTS`. */
  create(path: string, data: Data, options: CreateOptions & CallOptions = {}): Promise<Result> {
    return this.#write('create', path, data, options);
  }

  /** Replaces the data of a node, or fails with `NOT_FOUND`. */
  set(path: string, data: Data, options: SetOptions & CallOptions = {}): Promise<Result> {
    return this.#write('set', path, data, options);
  }

  /** Creates a node or replaces its data. */
  put(path: string, data: Data, options: PutOptions & CallOptions = {}): Promise<Result> {
    return this.#write('put', path, data, options);
  }

  /** Deletes a node, or fails with `NOT_FOUND` or `NOT_EMPTY`. */
  delete(path: string, options: DeleteOptions & CallOptions = {}): Promise<Result> {
    return this.#write('delete', path, null, options);
  }

  #write(name: keyof typeof OPERATIONS, path: string, data: Data, options: WriteOptions): Promise<Result> {
    const [core, operation] = [this.#core, OPERATIONS[name]];
    return core.run(operation, path, options, (scope) =>
      write(core, scope, operation.op, encodeBody(path, data, options)),
    );
  }

  /** Executes a transaction. If an operation fails, nothing changes, and the error has `failedOperation`. */
  transact(transaction: Transaction, options: CallOptions = {}): Promise<TransactionResult> {
    return this.#core.run({ name: 'transact' }, '', options, (scope) => transact(this.#core, scope, transaction));
  }

  /** Starts to watch a node, which need not exist. It reports all changes that are made after this call resolves. */
  watch(path: string, options: WatchOptions = {}): Promise<Watch> {
    return this.#core.run({ name: 'watch', keys: WATCH_KEYS }, path, options, async (scope) => {
      const backlog = await openBacklog(this.#core, scope, path, options);
      return new Watch(backlog, (reading) => backlog.take(reading, 1, ([event]) => event));
    });
  }

  /**
   * Loads a subtree, which need not exist yet, and follows it. Without a quorum it starts from a member's own data. It
   * fails with `TOO_LARGE` if the subtree exceeds the limit of a watch's state.
   */
  cache(path: string, options: CacheOptions = {}): Promise<TreeCache> {
    return this.#core.run({ name: 'cache', keys: ['background'] }, path, options, (scope) => {
      return TreeCache.start(this.#core, scope, path, options);
    });
  }

  /** Returns the current session, and opens one if there is none. */
  session(options: CallOptions = {}): Promise<Session> {
    return this.#core.run({ name: 'session' }, '', options, (scope) => currentSession(this.#core, scope));
  }

  /** Creates and renews a lease, which ends when it was not renewed for its TTL: from 1 s to 7 days. */
  grantLease(ttlMs: number, options: CallOptions = {}): Promise<Lease> {
    return this.#core.run({ name: 'grant lease' }, '', options, async (scope) => {
      return Lease.keep(this.#core, scope, await grant(this.#core, scope, checkInteger('ttlMs', ttlMs)));
    });
  }

  /** Starts to renew an existing lease, or fails with `NO_LEASE`. */
  keepLease(id: bigint, options: CallOptions = {}): Promise<Lease> {
    return this.#core.run({ name: 'keep lease' }, '', options, (scope) => {
      return Lease.keep(this.#core, scope, new Owner(BigInt(checkInteger('the ID', id))));
    });
  }

  /**
   * Waits for a lock like `lock`, calls `work`, and releases the lock when that has ended. `close` waits for `work`. The
   * option `signal` also aborts the lock's signal, and `timeoutMs` limits only the wait.
   *
   * It returns or throws what `work` did. If that succeeded but the lock had ended, it fails with `NOT_HELD`.
   */
  async withLock<T>(path: string, work: (lock: Lock) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    if (typeof work !== 'function') throw about('lock', path, badArgument('work must be a function'));
    return runLocked(await this.#acquire('lock', LOCK_KEYS, path, options, { runsWork: true }), work, options.signal);
  }

  /**
   * Waits for a lock, also through outages and lost sessions. Calls on one client exclude each other too, so a lock is
   * not reentrant. After an error it is neither held nor awaited. At the limit of watches it fails with `LIMIT`.
   *
   * End the wait with `signal` or `timeoutMs`. After `Promise.race` the call goes on, and nothing would release its lock.
   */
  async lock(path: string, options: LockOptions = {}): Promise<Lock> {
    return new Lock(await this.#acquire('lock', LOCK_KEYS, path, options));
  }

  /** Like `lock`, but fails with `HELD` instead of waiting for another holder. */
  tryLock(path: string, options: LockOptions = {}): Promise<Lock> {
    return this.#core.run({ name: 'lock', keys: LOCK_KEYS }, path, options, async (scope) => {
      return new Lock(await Contender.acquire(this.#core, scope, path, { ...options, isTry: true }));
    });
  }

  /** Waits for a single term as the leader of an election, as `lock` waits for a lock. */
  async campaign(path: string, value: Data, options: CampaignOptions = {}): Promise<Term> {
    return new Term(await this.#acquire('campaign', ['delayMs'], path, options, { value }));
  }

  /** A timeout of 0 means a try, which has the default limit of a request. */
  #acquire(name: string, keys: string[], path: string, options: LockOptions, request?: Request): Promise<Contender> {
    const isTry = options?.timeoutMs === 0;
    const limits = isTry ? { ...options, timeoutMs: undefined } : options;
    return this.#core.run({ name, keys, waits: !isTry }, path, limits, (scope) =>
      Contender.acquire(this.#core, scope, path, { ...options, ...request, isTry }).catch((error: unknown) => {
        throw isTry && is(error, 'HELD') ? new SynodError('TIMEOUT', '', error) : error;
      }),
    );
  }

  /**
   * Campaigns, and calls `work` for each term. If the term is lost when that ends, it ignores the outcome and campaigns
   * again. Otherwise it resigns, and returns or throws what `work` did. `close` waits for `work`.
   *
   * It retries a refused campaign. So that a mistake shows at once, it throws the refusal if it has never been a
   * candidate, except for `QUOTA`, `LIMIT` and `NO_SPACE`.
   */
  lead<T>(path: string, value: Data, work: (term: Term) => T | Promise<T>, options: LeadOptions = {}): Promise<T> {
    const leading: Promise<T> = lead(this.#core, path, value, work, options).catch((error: unknown) => {
      if (this.#closed || options.signal?.aborted) void succeeds(leading); // the normal end of a campaign in the background
      throw error;
    });
    return leading;
  }

  /**
   * Returns this client's current term in an election, from `lead` or `campaign`, or nothing if it does not lead. It
   * sends no request, and reads the clock as the term's `error` does.
   */
  term(path: string): Term | undefined {
    return [...this.#core.contenders].find((each) => each.path === path && each.term && !each.hold.reason)?.term;
  }

  /** Returns the leader of an election, or fails with `NO_LEADER`. */
  leader(path: string, options: ReadOptions = {}): Promise<Leader> {
    return this.#core.run({ name: 'leader', keys: READ_KEYS }, path, options, async (scope) => {
      const listing = await list(this.#core, scope, path, options).catch(ignoring('NOT_FOUND'));
      const leader = new Candidates().load(listing?.children ?? []).leader();
      if (!leader.token) throw new SynodError('NO_LEADER');
      return leader;
    });
  }

  /** Yields the current leader of an election, and then the latest one whenever it or its value has changed. */
  watchLeader(path: string, options: CallOptions = {}): Promise<Watch<Leader>> {
    return this.#core.run({ name: 'watch leader' }, path, options, async (scope) => {
      return watchLeader(await openBacklog(this.#core, scope, path, { ...options, scope: 'children', initial: true }));
    });
  }

  /** Returns the queue at this path, which its first `put` creates. It sends no request. */
  queue(path: string): Queue {
    return new Queue(this.#core, path);
  }

  /** Returns the counter at this path, which its first `add` creates. It sends no request. */
  counter(path: string): Counter {
    return new Counter(this.#core, path);
  }

  /**
   * Adds an instance to a service, and replaces one with the same ID. If another process then registers the same ID,
   * address and port, this one stands by until the other has gone. Any other successor ends the registration.
   */
  register(
    service: string,
    instance: InstanceFields & { port: number },
    options: RegisterOptions = {},
  ): Promise<Registration> {
    return this.#core.run({ name: 'register', keys: REGISTER_KEYS }, service, options, (scope) => {
      return Registration.start(this.#core, scope, service, instance, options);
    });
  }

  /** Returns the names of the services that the user may read, in order. A service need not have a usable instance. */
  services(options: Omit<ReadOptions, 'withData'> = {}): Promise<string[]> {
    return this.#core.run({ name: 'list', keys: ['local', 'atLeast'] }, '/services', options, async (scope) => {
      const reading = list(this.#core, scope, '/services', { ...options, withData: false });
      const children = (await reading.catch(ignoring('NOT_FOUND')))?.children ?? [];
      return children.map(({ path }) => baseName(path)).filter(isName); // not the parent of the hosts' records
    });
  }

  /** Loads a service, which need not exist yet, and follows it. Without a quorum it starts from a member's own data. */
  resolve(service: string, options: ResolveOptions = {}): Promise<Resolver> {
    return this.#core.run({ name: 'resolve', keys: RESOLVE_KEYS }, service, options, (scope) => {
      return Resolver.start(this.#core, scope, service, options);
    });
  }
}
