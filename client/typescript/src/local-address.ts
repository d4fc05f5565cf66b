// Finds the address at which other hosts can reach this one.

import { once } from 'node:events';
import { isIPv4 } from 'node:net';
import { splitAddress, wildcardVersion } from './address';
import { badArgument } from './arguments';
import { Call, Op } from './call';
import { HANDSHAKE_TIMEOUT_MS } from './connection';
import type { Core } from './core';
import { succeeds } from './errors';
import { lazy } from './lazy';
import { decodeMembers } from './route';
import type { Scope } from './scope';

/** Connecting a datagram socket sends nothing: it only selects a route. */
async function sourceTowards(core: Core, scope: Scope, target: string, needsIPv4: boolean): Promise<string> {
  const [host, port] = splitAddress(target);
  const ips = await core.names.resolve(scope, host, HANDSHAKE_TIMEOUT_MS);
  for (const ip of ips.filter((each) => isIPv4(each) || !needsIPv4)) {
    const socket = lazy.dgram.createSocket(isIPv4(ip) ? 'udp4' : 'udp6');
    // A worker of node:cluster would otherwise share its socket with the other workers.
    socket.bind({ exclusive: true }, () => socket.connect(port, ip));
    const address = (await succeeds(once(socket, 'connect'))) && socket.address().address;
    socket.close();
    if (address) return address;
  }
  return '';
}

/** Returns this host's address towards the ensemble. It is a loopback address only if all of the members' are. */
export async function localAddress(core: Core, scope: Scope, wildcard: string): Promise<string> {
  const { error, result } = await core.exchange(scope, new Call(Op.MEMBERS, []));
  if (error && error.code !== 'DENIED') throw error;
  const members = decodeMembers(result).flatMap(({ address, peer }) => [address, peer]);
  let loopback = '';
  for (const target of [core.connection?.address ?? '', ...core.settings.endpoints, ...members]) {
    const address = await sourceTowards(core, scope, target, wildcardVersion(wildcard) === 4).catch(() => '');
    scope.check();
    if (address && !/^127\.|^::1$/.test(address)) return address;
    loopback ||= address;
  }
  if (loopback) return loopback;
  throw badArgument(
    `callers cannot connect to "${wildcard}", and no such address of this host reaches the ensemble: set address`,
  );
}
