// Opens sockets without depending on a slow or failing name server.

import * as net from 'node:net';
import type * as tls from 'node:tls';
import { splitAddress } from './address';
import { now } from './clock';
import { toError } from './errors';
import { lazy } from './lazy';
import { Notifier, type Scope, within } from './scope';

const LOOKUP_WAIT_MS = 100; // until a member is dialed at its remembered addresses
const STAGGER_MS = 200; // until the next address is tried as well
const MAX_NAMES = 512;

interface Name {
  /** Notified when the query ends; missing if none is running. */
  running?: Notifier;
  started: number;
  finished: number;
  error?: Error;
  /** The last answer that had addresses. */
  answer: string[];
  /** The address of the last good handshake. */
  working?: string;
}

/** Keeps a broken IP version from delaying the other one (RFC 8305, section 4). */
function alternateFamilies(ips: string[]): string[] {
  const first = ips.filter((ip) => net.isIP(ip) === net.isIP(ips[0] ?? ''));
  const other = ips.filter((ip) => !first.includes(ip));
  return ips.flatMap((_, index) => [first[index] ?? [], other[index] ?? []].flat());
}

/** Returns the first socket that connects. The attempts overlap. */
async function connectAny(scope: Scope, ips: string[], port: number): Promise<net.Socket> {
  const [sockets, errors, changed] = [[] as net.Socket[], [] as Error[], new Notifier()];
  let winner: net.Socket | undefined;
  for (scope.check(); !winner && !scope.error && errors.length < ips.length;) {
    const host = ips[sockets.length];
    if (host) {
      const socket = net.connect({ host, port, noDelay: true }, () => {
        winner ??= socket;
        changed.notify();
      });
      socket.on('error', (error) => {
        errors.push(error);
        changed.notify();
      });
      sockets.push(socket);
    }
    await scope.sleep(STAGGER_MS, changed);
  }
  for (const socket of sockets) if (socket !== winner) socket.destroy();
  if (!winner) throw scope.error ?? toError(errors[0]);
  return winner;
}

export function startTls(socket: net.Socket, host: string, options?: tls.ConnectionOptions): tls.TLSSocket {
  return lazy.tls.connect({
    rejectUnauthorized: true,
    servername: net.isIP(host) ? '' : host,
    ...options,
    host,
    socket,
  });
}

/** Every dial starts a query or joins the running one. The answer is used again if the next query fails or is slow. */
export class NameTable {
  readonly #names = new Map<string, Name>();

  /** With `hasHandshake` the caller checks who is at an address, and so may use it after the name is gone. */
  constructor(readonly hasHandshake: boolean) {}

  /** Makes sure that a query for the host is running. */
  query(host: string): Name {
    if (net.isIP(host)) return { started: 0, finished: Infinity, answer: [host] };
    const name = this.#names.get(host) ?? { started: 0, finished: 0, answer: [] };
    this.#names.delete(host);
    this.#names.set(host, name);
    if (this.#names.size > MAX_NAMES) this.#names.delete(this.#names.keys().next().value!);
    if (!name.running) void this.#lookUp(host, name);
    return name;
  }

  async #lookUp(host: string, name: Name): Promise<void> {
    const running = (name.running = new Notifier());
    name.started = now();
    try {
      name.answer = (await lazy.dns.lookup(host, { all: true })).map(({ address }) => address);
      name.error = undefined;
    } catch (error) {
      name.error = toError(error);
      if (!this.hasHandshake && (error as NodeJS.ErrnoException).code === 'ENOTFOUND') name.answer = [];
    }
    name.finished = now();
    name.running = undefined;
    running.notify();
  }

  /** Returns the addresses to try. If some are remembered, it waits only briefly for the query. */
  async resolve(scope: Scope, host: string, timeoutMs: number): Promise<string[]> {
    const name = this.query(host);
    const wait = this.hasHandshake ? LOOKUP_WAIT_MS : Math.min(timeoutMs, scope.deadline - now()) / 2;
    if (name.running) await scope.sleep(name.answer.length ? name.started + wait - now() : timeoutMs, name.running);
    const ips = [...new Set([...alternateFamilies(name.answer), name.working ?? []].flat())];
    if (ips.length === 0) throw scope.error ?? name.error ?? new Error(`no answer from DNS for ${host}`);
    return ips;
  }

  /** Begins with the nth address of a name. The lookup and the connection each get the timeout. */
  async dial(scope: Scope, address: string, timeoutMs: number, nth = 0): Promise<net.Socket> {
    const [host, port] = splitAddress(address);
    const ips = await this.resolve(scope, host, timeoutMs);
    ips.push(...ips.splice(0, nth % ips.length));
    return within(scope, timeoutMs, (limited) => connectAny(limited, ips, port));
  }

  noteWorking(host: string, ip: string): void {
    const name = this.#names.get(host);
    if (name) name.working = ip;
  }

  /** Reports whether DNS has given this address after a time. */
  confirms(host: string, ip: string, since: number): boolean {
    const name = this.#names.get(host);
    return !name || (!name.error && name.finished >= since && name.answer.includes(ip));
  }
}

/** Serves health checks and connections to instances. */
export const serviceNames = new NameTable(false);
