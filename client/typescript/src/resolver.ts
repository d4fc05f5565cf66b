// Follows the usable instances of a service.

import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import type { CallOptions } from './arguments';
import { Backlog } from './backlog';
import { addressOf, Balancer, DIAL_TIMEOUT_MS, Targets } from './balancer';
import { Consistency } from './call';
import { Catalog } from './catalog';
import type { Core } from './core';
import { about, ignoring, is, succeeds, SynodError, toError } from './errors';
import { createFetch } from './fetch';
import { type Instance, servicePath } from './instance';
import { serviceNames } from './names';
import { get } from './node';
import { Latch, Notifier, Scope } from './scope';

export interface ResolveOptions extends CallOptions {
  /** Keeps only the instances that have this tag. */
  tag?: string;
  /**
   * Keeps only the instances that match. It is called when one appears or changes, and must depend only on that.
   * If it throws, the error is logged and that instance is left out.
   */
  filter?: (instance: Instance) => boolean;
  /** Returns without waiting for the ensemble. `error` reports what happens next. */
  background?: boolean;
}

/**
 * A local copy of a service's usable instances, which works while the ensemble is unavailable. Silent instances
 * count only if the service has no others, or if an operator has set its brake and that holds.
 */
export class Resolver implements Disposable {
  /**
   * The standard `fetch`, which picks an instance for each request to the service's name, as in `http://web/path`.
   * It tries another only if connecting fails. For HTTPS, the certificate must be valid for the service's name.
   */
  readonly fetch: typeof fetch;
  readonly #core: Core;
  readonly #service: string;
  readonly #catalog: Catalog;
  readonly #life: Scope;
  readonly #balancer = new Balancer();
  readonly #changed = new Notifier();
  #nextChange = new Latch();
  #targets = new Targets([]);
  /** Why the copy is not updated. */
  #error?: SynodError = new SynodError('NO_QUORUM', 'the service has not been loaded yet');

  private constructor(core: Core, service: string, { tag, filter = () => true }: ResolveOptions) {
    const matches = (instance: Instance) => {
      try {
        return (tag === undefined || instance.tags.includes(tag)) && filter(instance);
      } catch (error) {
        core.settings.log(`the filter has failed for ${service}/${instance.id}: ${toError(error).message}`);
        return false;
      }
    };
    this.#core = core;
    this.#service = service;
    this.#catalog = new Catalog(servicePath(service), matches);
    this.#life = new Scope(core.life);
    this.#life.add(() => this.#publish([], this.#life.error));
    this.fetch = this.createFetch({});
  }

  /** @internal */
  static async start(core: Core, scope: Scope, service: string, options: ResolveOptions): Promise<Resolver> {
    if (core.isClosed) throw new SynodError('CLOSED');
    const resolver = new Resolver(core, service, options);
    const backlog = resolver.#watch();
    try {
      if (!options.background) await resolver.#update(scope, backlog);
    } catch (error) {
      backlog.close();
      resolver.close();
      throw error;
    }
    void resolver.#run(backlog);
    return resolver;
  }

  #watch(): Backlog {
    const options = { path: this.#catalog.path, withData: true, initial: true, consistency: Consistency.LOCAL };
    return new Backlog(this.#core, { ...options, scope: 'children' });
  }

  async #run(backlog: Backlog): Promise<void> {
    for (let retry = this.#core.newRetrier(); ; backlog = this.#watch()) {
      try {
        for (; ; retry = this.#core.newRetrier()) await this.#update(this.#life, backlog);
      } catch (cause) {
        backlog.close();
        if (this.#life.error || is(cause, 'CLOSED')) return this.close();
        const error = cause instanceof SynodError ? cause : new SynodError('BAD_MESSAGE', '', cause);
        if (error.message !== this.#error?.message) this.#publish(this.instances, error);
        if (!(await this.#life.sleep(retry(about('resolve', this.#service, error))))) return;
      }
    }
  }

  /** Waits for events, and publishes one list for all that have arrived. */
  async #update(scope: Scope, backlog: Backlog): Promise<void> {
    const catalog = this.#catalog;
    await catalog.apply(await backlog.take(scope, Infinity, (events) => events));
    if (catalog.needsStat) {
      const options = { atLeast: 0n, withData: false };
      catalog.service = await get(this.#core, scope, catalog.path, options).catch(ignoring('NOT_FOUND'));
      catalog.needsStat = false;
    }
    this.#life.check();
    this.#publish(catalog.usable());
  }

  #publish(instances: readonly Instance[], error?: SynodError): void {
    this.#targets = new Targets(Object.freeze(instances));
    this.#error = error;
    this.#changed.notify();
    this.#nextChange.set();
    this.#nextChange = new Latch();
  }

  #usable(): Targets {
    if (this.#targets.instances.length > 0) return this.#targets;
    throw about('resolve', this.#service, new SynodError('NO_INSTANCE', '', this.#error));
  }

  /** The usable instances, sorted by ID. */
  get instances(): readonly Instance[] {
    return this.#targets.instances;
  }

  /** Resolves at the next change of the service, or when the resolver is closed. After that it rejects with `CLOSED`. */
  get changed(): Promise<void> {
    if (!this.#life.error) return this.#nextChange.promise;
    const closed = Promise.reject(about('resolve', this.#service, new SynodError('CLOSED')));
    void succeeds(closed);
    return closed;
  }

  /** Why the copy may be out of date, such as `NO_QUORUM` or `DENIED`. */
  get error(): SynodError | undefined {
    return about('resolve', this.#service, this.#error ?? this.#core.problem());
  }

  /** Waits until there is a usable instance. After a timeout or an abort it fails with `NO_INSTANCE`. */
  wait(options: CallOptions = {}): Promise<void> {
    return this.#core.run({ name: 'resolve', waits: true }, this.#service, options, async (scope) => {
      while (this.instances.length === 0) {
        this.#life.check();
        if (scope.error)
          throw new SynodError('NO_INSTANCE', (this.#error ?? this.#core.problem())?.message, scope.error);
        await scope.sleep(Infinity, this.#changed);
      }
    });
  }

  /**
   * Returns a usable instance, each in proportion to its weight, or throws `NO_INSTANCE`. While there are others, it
   * leaves out those that have failed for `fetch` or `connect` in the last ten seconds.
   */
  pick(): Instance {
    return this.#balancer.pick(this.#usable());
  }

  /** Opens a TCP connection to an instance, and tries the others if that fails. */
  connect(options: CallOptions = {}): Promise<Socket> {
    return this.#core.run({ name: 'connect to' }, this.#service, options, async (scope) => {
      for (let targets = this.#usable(); ;) {
        const instance = this.#balancer.begin(targets);
        try {
          const socket = await serviceNames.dial(scope, addressOf(instance), DIAL_TIMEOUT_MS);
          this.#balancer.report(instance, true);
          return socket.removeAllListeners('error'); // those are now the caller's
        } catch (error) {
          if (scope.error?.code !== 'CANCELLED') this.#balancer.report(instance, false);
          targets = targets.without(instance);
          if (scope.error || targets.instances.length === 0) throw error;
        }
      }
    });
  }

  /** Returns a `fetch` with its own connections and TLS options, such as a private `ca` or another `servername`. */
  createFetch(tls: ConnectionOptions): typeof fetch {
    const name = this.#service.toLowerCase();
    return createFetch({ name, life: this.#life, balancer: this.#balancer, targets: () => this.#usable() }, tls);
  }

  /** Stops the resolver, which then has no instances. */
  close(): void {
    this.#life.cancel();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
