// The syntax of hosts and addresses.

import { isIPv6 } from 'node:net';

const WILDCARD_IPV4 = /^(0x)?0+(\.(0x)?0+){0,3}\.?$/i; // the spellings of inet_aton

export function isHost(host: unknown): host is string {
  if (typeof host !== 'string' || host.length > 253) return false;
  return /^[\w.-]+$/.test(host) || (!/%.*[%:]/.test(host) && isIPv6(host.replace(/%[\w.-]+$/, '%0')));
}

export function unbracket(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}

/** Returns the IP version of a wildcard address, and 0 for any other host. */
export function wildcardVersion(host: string): 0 | 4 | 6 {
  const ip = unbracket(host).replace(/%.*/, '');
  if (!ip.includes(':') || !isIPv6(ip)) return WILDCARD_IPV4.test(host) ? 4 : 0;
  const canonical = new URL(`http://[${ip}]`).hostname;
  return canonical === '[::]' ? 6 : canonical === '[::ffff:0:0]' ? 4 : 0;
}

export function joinAddress(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Splits HOST:PORT, where an IPv6 address is in brackets. */
export function splitAddress(address: string): [host: string, port: number] {
  const [, host = '', port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(address) ?? [];
  if (!isHost(unbracket(host)) || !(Number(port) >= 1 && Number(port) <= 65535)) {
    throw new Error(`invalid address "${address}": expected HOST:PORT, with an IPv6 address in brackets`);
  }
  return [unbracket(host), Number(port)];
}
