// A fetch that balances over a service. Node's own fetch does the HTTP semantics, such as redirects and
// decompression; this dispatcher decides where each of its requests goes.

import type { ConnectionOptions } from 'node:tls';
import type { Agent, Dispatcher } from 'undici';
import { joinAddress, unbracket } from './address';
import { addressOf, type Balancer, DIAL_TIMEOUT_MS, type Targets } from './balancer';
import { now } from './clock';
import { serviceNames } from './names';
import type { Scope } from './scope';

/** Programs often time out through an AbortController, so an abort after this long counts against the instance. */
const HANG_MS = 1000;

export interface Service {
  name: string;
  life: Scope;
  balancer: Balancer;
  /** Throws if there is no instance. */
  targets(): Targets;
}

async function createAgent(life: Scope, tls: ConnectionOptions): Promise<Agent> {
  void Response; // loads Node's own copy of undici first, or this one would become the process's global dispatcher
  const { Agent, buildConnector } = await import('undici');
  const secure = buildConnector(tls);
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

/** Sends a request to another instance only if it has failed before it had a connection. */
function balance(
  service: Service,
  servername: string,
  signal?: AbortSignal | null,
): Dispatcher.DispatcherComposeInterceptor {
  return (dispatch) => (request, handler) => {
    const { protocol, hostname, host } = new URL(request.origin!);
    if (hostname !== service.name) return dispatch(request, handler);
    const headers = Array.isArray(request.headers) ? [...request.headers, 'host', host] : { ...request.headers, host };
    const attempt = (targets: Targets): boolean => {
      const instance = service.balancer.begin(targets);
      let sentAt: number | undefined;
      let hasResponse = false;
      const options = { ...request, origin: `${protocol}//${addressOf(instance)}`, headers, servername };
      return dispatch(options, {
        onRequestStart(controller, context) {
          sentAt = signal?.aborted ? Infinity : now();
          handler.onRequestStart?.(controller, context);
        },
        onResponseStart(...response) {
          hasResponse = true;
          service.balancer.report(instance, true);
          handler.onResponseStart?.(...response);
        },
        onResponseData: (...chunk) => handler.onResponseData?.(...chunk),
        onResponseEnd: (...end) => handler.onResponseEnd?.(...end),
        onResponseError(controller, error) {
          const limit = (signal?.reason as Error | undefined)?.name === 'TimeoutError' ? 0 : HANG_MS;
          const isBlameless = hasResponse || (signal?.aborted && sentAt !== undefined && now() - sentAt < limit);
          if (!isBlameless && (error as NodeJS.ErrnoException).code !== 'UND_ERR_INVALID_ARG')
            service.balancer.report(instance, false);
          const mayRepeat = sentAt === undefined && !signal?.aborted && !service.life.error;
          if (mayRepeat && targets.instances.length > 1) queueMicrotask(() => attempt(targets.without(instance)));
          else handler.onResponseError?.(controller, error);
        },
      });
    };
    return attempt(service.targets());
  };
}

export function createFetch(service: Service, tls: ConnectionOptions): typeof fetch {
  let agent: Promise<Agent> | undefined;
  return async (input, init) => {
    const [url, ownSignal] = input instanceof Request ? [input.url, input.signal] : [input];
    if (new URL(url).hostname !== service.name) return fetch(input, init);
    const signal = init?.signal === undefined ? ownSignal : init.signal;
    signal?.throwIfAborted();
    service.targets();
    const dispatcher = (await (agent ??= createAgent(service.life, tls))).compose(
      balance(service, tls.servername ?? service.name, signal),
    );
    return fetch(input, { ...init, dispatcher: dispatcher as unknown as RequestInit['dispatcher'] });
  };
}
