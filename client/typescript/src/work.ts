// The functions that a client runs under a lock or a term, which `close` waits for.

import { AsyncLocalStorage } from 'node:async_hooks';
import { now } from './clock';
import { type Contender, RELEASED } from './contender';
import type { Core } from './core';
import { deliveryTurn } from './delivery';
import { about, is, SynodError } from './errors';
import { Lock } from './lock';

/** The contenders whose functions have called the current code. */
const callers = new AsyncLocalStorage<Contender[]>();

const runningCallers = () => (callers.getStore() ?? []).filter((contender) => contender.core.working.has(contender));

/** Reports whether the caller is part of such a function, which `close` would wait for in vain. */
export function isWithinWork(core: Core): boolean {
  return runningCallers().some((contender) => contender.core === core);
}

/** Calls the function of `withLock` or `lead`. The caller releases the lock. */
export async function runWork<T>(contender: Contender, work: () => T | Promise<T>): Promise<PromiseSettledResult<T>> {
  await deliveryTurn();
  const start = async () => {
    if (contender.core.phase !== 'open') throw about('lock', contender.path, new SynodError('CLOSED'));
    return callers.run([...runningCallers(), contender], work);
  };
  const [outcome] = await Promise.allSettled([start()]);
  return outcome;
}

/** Runs a function under a lock that was just granted, and releases that. */
export async function runLocked<T>(
  contender: Contender,
  work: (lock: Lock) => T | Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const outcome = await runWork(contender, () => work(new Lock(contender, signal)));
  let loss: unknown;
  if (contender.hold.reason !== RELEASED) {
    // A release that is only unconfirmed goes on in the background, and the work was protected.
    await contender.unlock('lock', {}).catch((error: unknown) => (loss = error));
  }
  if (outcome.status === 'rejected') throw outcome.reason;
  if (is(loss, 'NOT_HELD')) throw loss;
  return outcome.value;
}

/** Waits until no function runs under a lock. Returns an error once all that do have had their time. */
export async function awaitWork(core: Core): Promise<SynodError | undefined> {
  for (const began = now(); core.working.size > 0;) {
    const working = [...core.working];
    const limitMs = working.reduce((most, { hold }) => Math.max(most, hold.graceMs), 0);
    if (now() - began >= limitMs) {
      const paths = working.map(({ path }) => path).join(', ');
      return new SynodError(
        'TIMEOUT',
        `the work under ${paths} did not stop within ${Math.round(limitMs)} ms, so the session is left to expire`,
      );
    }
    await core.life.sleep(began + limitMs - now(), core.changed);
  }
  return undefined;
}
