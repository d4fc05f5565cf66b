// Makes an instance critical while it has a derived address that its host has lost. The instance must not move instead:
// its ID and its host's drain name the address.

import { once } from 'node:events';
import { isIPv4 } from 'node:net';
import { Checker, PublicFailure } from './check';
import { lazy } from './lazy';

async function isLost(address: string): Promise<boolean> {
  const socket = lazy.dgram.createSocket(isIPv4(address) ? 'udp4' : 'udp6');
  try {
    // A worker of node:cluster would otherwise ask the primary process for a socket.
    await once(socket.bind({ address, exclusive: true }), 'listening');
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EADDRNOTAVAIL';
  } finally {
    socket.close();
  }
}

/** `derivedAddress` returns the instance's address if that was derived, and otherwise ''. */
export function addressChecker(derivedAddress: () => string): Checker {
  const run = async () => {
    const address = derivedAddress();
    if (address && (await isLost(address))) throw new PublicFailure('the host no longer has this address');
  };
  return new Checker({ run, intervalMs: 2000, timeoutMs: Infinity, fall: 1 }, 'address', 'passing');
}
