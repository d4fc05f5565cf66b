// Follows the usable instances of a service.

import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { badArgument, type CallOptions } from './arguments';
import { addressOf, Balancer, DIAL_TIMEOUT_MS } from './balancer';
import { Catalog } from './catalog';
import { now } from './clock';
import type { Core } from './core';
import { about, ignoring, SynodError, toError } from './errors';
import { createFetch } from './fetch';
import { type Instance, servicePath } from './instance';
import { LocalCopy } from './local-copy';
import { serviceNames } from './names';
import { get } from './node';
import { Targets } from './pool';
import type { Scope } from './scope';
import type { WatchEvent } from './watch';

const NONE = Targets.of([]);

export interface ResolveOptions extends CallOptions {
  /** Keeps only the instances that have this tag. */
  tag?: string;
  /**
   * Keeps only the instances that match. It is called when one appears or changes, and must depend only on that.
   * If it throws, the error is logged and that instance is left out.
   */
  filter?: (instance: Instance) => boolean;
  /** Picks among the instances of this zone that the resolver does not avoid, and among all if there are none. */
  preferZone?: string;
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
  readonly #copy: LocalCopy<Targets>;
  readonly #balancer = new Balancer();
  /** The core's count, as of the latest state. */
  #ensemble: number;
  #graceEnd = -Infinity;

  private constructor(core: Core, service: string, { tag, filter = () => true, preferZone = '' }: ResolveOptions) {
    if (typeof preferZone !== 'string') throw badArgument('preferZone must be a string');
    const matches = (instance: Instance) => {
      try {
        return (tag === undefined || instance.tags.includes(tag)) && filter(instance);
      } catch (error) {
        core.settings.log(`the filter has failed for ${service}/${instance.id}: ${toError(error).message}`);
        return false;
      }
    };
    this.#core = core;
    this.#ensemble = core.ensemble;
    this.#service = service;
    const path = servicePath(service);
    const apply = async (events: WatchEvent[], scope: Scope) => this.#apply(events, scope);
    this.#catalog = new Catalog(path, matches, preferZone);
    this.#copy = new LocalCopy(core, { call: 'resolve', name: service, path, scope: 'children', apply }, NONE);
    this.fetch = this.createFetch({});
  }

  /** @internal */
  static async start(core: Core, scope: Scope, service: string, options: ResolveOptions): Promise<Resolver> {
    const resolver = new Resolver(core, service, options);
    await resolver.#copy.start(scope, options.background);
    return resolver;
  }

  /**
   * Reports whether a state that arrives now must keep the instances that it lacks. After a restore they get one
   * session timeout to register again, and then another state decides.
   */
  #keepsMissing(): boolean {
    const { ensemble, settings } = this.#core;
    if (this.#ensemble !== ensemble) [this.#ensemble, this.#graceEnd] = [ensemble, now() + settings.sessionTimeoutMs];
    const leftMs = this.#graceEnd - now();
    if (leftMs > 0) void this.#copy.reloadAfter(leftMs);
    return leftMs > 0;
  }

  async #apply(events: WatchEvent[], scope: Scope): Promise<Targets> {
    const catalog = this.#catalog;
    if (events.some((event) => event.isState)) catalog.keepsMissing = this.#keepsMissing();
    await catalog.apply(events);
    if (catalog.needsStat) {
      const options = { atLeast: 0n, withData: false };
      catalog.service = await get(this.#core, scope, catalog.path, options).catch(ignoring('NOT_FOUND'));
      catalog.needsStat = false;
    }
    return catalog.usable();
  }

  get #targets(): Targets {
    return this.#copy.life.error ? NONE : this.#copy.value;
  }

  #usable(): Targets {
    if (this.#targets.size > 0) return this.#targets;
    throw about('resolve', this.#service, new SynodError('NO_INSTANCE', '', this.#copy.failure));
  }

  /** The usable instances of all zones, sorted by ID. */
  get instances(): readonly Instance[] {
    return this.#targets.instances;
  }

  /** Resolves at the next change of the service, or when the resolver is closed. After that it rejects with `CLOSED`. */
  get changed(): Promise<void> {
    return this.#copy.changed;
  }

  /** Why the copy may be out of date, such as `NO_QUORUM` or `DENIED`. */
  get error(): SynodError | undefined {
    return this.#copy.error;
  }

  /** Waits until there is a usable instance. After a timeout or an abort it fails with `NO_INSTANCE`. */
  wait(options: CallOptions = {}): Promise<void> {
    return this.#core.run({ name: 'resolve', waits: true }, this.#service, options, async (scope) => {
      while (this.#targets.size === 0) {
        this.#copy.life.check();
        if (scope.error)
          throw new SynodError('NO_INSTANCE', (this.#copy.failure ?? this.#core.problem())?.message, scope.error);
        await scope.sleep(Infinity, this.#copy.updated);
      }
    });
  }

  /**
   * Returns a usable instance, each in proportion to its weight, or throws `NO_INSTANCE`. While there are others, it
   * leaves out those that have failed for `fetch` or `connect` in the last ten seconds. Of the rest, it takes those
   * of `preferZone` if there are any.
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
          if (scope.error || targets.size === 0) throw error;
        }
      }
    });
  }

  /** Returns a `fetch` with its own connections and TLS options, such as a private `ca` or another `servername`. */
  createFetch(tls: ConnectionOptions): typeof fetch {
    const name = this.#service.toLowerCase();
    return createFetch({ name, life: this.#copy.life, balancer: this.#balancer, targets: () => this.#usable() }, tls);
  }

  /** Stops the resolver, which then has no instances. */
  close(): void {
    this.#copy.life.cancel();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
