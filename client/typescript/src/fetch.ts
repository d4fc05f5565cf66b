// A fetch that balances over a service. Node's own fetch does the HTTP semantics, such as redirects and
// decompression; this dispatcher decides where each of its requests goes.

import type { ConnectionOptions } from 'node:tls';
import type { Agent, Dispatcher } from 'undici';
import { joinAddress, unbracket } from './address';
import { addressOf, type Balancer, DIAL_TIMEOUT_MS } from './balancer';
import { now } from './clock';
import type { Instance } from './instance';
import { serviceNames } from './names';
import { abortError, type Scope } from './scope';
import type { Targets } from './pool';
import { real } from './timers';

/** Programs often time out through an AbortController, so an abort after this long counts against the instance. */
const HANG_MS = 1000;

export interface Service {
  name: string;
  life: Scope;
  balancer: Balancer;
  /** Throws if there is no instance. */
  targets(): Targets;
}

function createAgent(life: Scope, tls: ConnectionOptions): Agent {
  void Response; // loads Node's own copy of undici first, or this one would become the process's global dispatcher
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- it is loaded late, and Jest refuses import()
  const { Agent, buildConnector } = require('undici') as typeof import('undici');
  const secure = buildConnector({ ...tls, allowH2: false });
  const agent = new Agent({
    connect: (target, done) => {
      const isSecure = target.protocol === 'https:';
      const address = joinAddress(unbracket(target.hostname), Number(target.port) || (isSecure ? 443 : 80));
      serviceNames
        .dial(life, address, DIAL_TIMEOUT_MS)
        .then((httpSocket) => (isSecure ? secure({ ...target, httpSocket }, done) : done(null, httpSocket)))
        .catch((error: Error) => done(error, null));
    },
  });
  const close = () => void agent.close().catch(() => {}); // requests in flight can finish
  if (life.error) close();
  else life.add(close);
  return agent;
}

/** Routes the requests of one call of fetch: the first, and those after redirects. */
class Router {
  /** The attempt that has neither a response nor an error yet. */
  #pending?: { instance: Instance; since: number };

  constructor(
    readonly service: Service,
    readonly servername: string,
    readonly signal?: AbortSignal | null,
  ) {}

  readonly intercept: Dispatcher.DispatcherComposeInterceptor = (dispatch) => (request, handler) => {
    const { service, servername, signal } = this;
    const { protocol, hostname, host } = new URL(request.origin!);
    if (hostname !== service.name) return dispatch(request, handler);
    const headers = Array.isArray(request.headers) ? [...request.headers, 'host', host] : { ...request.headers, host };
    const attempt = (targets: Targets): boolean => {
      const instance = service.balancer.begin(targets);
      const options = { ...request, origin: `${protocol}//${addressOf(instance)}`, headers, servername };
      let [hasConnected, hasResponded] = [false, false];
      this.#pending = { instance, since: now() };
      return dispatch(options, {
        onRequestStart: (...start) => {
          hasConnected = true;
          handler.onRequestStart?.(...start);
        },
        onResponseStart: (...response) => {
          hasResponded = true;
          this.#report(true);
          handler.onResponseStart?.(...response);
        },
        onResponseData: (...chunk) => handler.onResponseData?.(...chunk),
        onResponseEnd: (...end) => handler.onResponseEnd?.(...end),
        onResponseError: (controller, error: NodeJS.ErrnoException) => {
          const isCallers = signal?.aborted || /^UND_ERR_(INVALID_ARG|NOT_SUPPORTED)$/.test(error.code ?? '');
          if (hasResponded) this.#onBodyError(instance, controller.aborted);
          else if (!isCallers) this.#report(false);
          const mayRepeat = !isCallers && !hasConnected && !service.life.error && targets.size > 1;
          if (mayRepeat) real.queueMicrotask(() => attempt(targets.without(instance)));
          else handler.onResponseError?.(controller, error);
        },
      });
    };
    return attempt(service.targets());
  };

  /** Judges an abort here, because the dispatcher does not notice one while it connects. */
  onFailure(): void {
    const { signal } = this;
    if (!signal?.aborted || !this.#pending) return;
    if (abortError(signal).code === 'TIMEOUT' || now() - this.#pending.since >= HANG_MS) this.#report(false);
  }

  /** The caller may lose interest in a body at any time, so only a timeout of its signal counts against the instance. */
  #onBodyError(instance: Instance, isAborted: boolean): void {
    const { signal, service } = this;
    if (signal?.aborted ? abortError(signal).code === 'TIMEOUT' : !isAborted) service.balancer.report(instance, false);
  }

  #report(isSuccess: boolean): void {
    if (this.#pending) this.service.balancer.report(this.#pending.instance, isSuccess);
    this.#pending = undefined;
  }
}

/**
 * The dispatcher is an own property, because a wrapper around fetch, such as that of Next.js, copies the options.
 * A plain copy would lose the method, headers and body of a Request that is passed as the options.
 */
function withDispatcher(init: RequestInit, dispatcher: unknown): RequestInit {
  const get = (copy: object, key: string): unknown => Reflect.get(Object.hasOwn(copy, key) ? copy : init, key);
  return new Proxy({ ...init, dispatcher }, { get });
}

export function createFetch(service: Service, tls: ConnectionOptions): typeof fetch {
  const base = fetch; // the program may replace the global one with the result
  let agent: Agent | undefined;
  return async (input, init) => {
    const [url, ownSignal] = input instanceof Request ? [input.url, input.signal] : [input];
    if (new URL(url).hostname !== service.name) return base(input, init);
    service.targets(); // fetch would hide NO_INSTANCE in a TypeError
    const signal = init?.signal === undefined ? ownSignal : init.signal;
    const router = new Router(service, tls.servername ?? service.name, signal);
    const dispatcher: unknown = (agent ??= createAgent(service.life, tls)).compose(router.intercept);
    return base(input, withDispatcher(init ?? {}, dispatcher)).catch((error: unknown) => {
      router.onFailure();
      throw error;
    });
  };
}
