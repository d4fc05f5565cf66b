// The order in which a client shuts down.

import { Call, FILLER, Op } from './call';
import { now } from './clock';
import type { Core } from './core';
import { ignoring, succeeds, SynodError } from './errors';
import { awaitWork } from './work';

const CONFIRM_TIMEOUT_MS = 2000;

/** Returns the session's last write, if it needs one. */
function endAll(core: Core, keepsSession: boolean): Call | undefined {
  const closed = new SynodError('CLOSED');
  for (const hold of core.keepalive.holds) hold.end(closed);
  for (const stream of core.streams) stream.end(closed);
  // The running work may be using any lock that is held.
  for (const contender of core.contenders) if (!keepsSession || !contender.hold) contender.release();
  for (const lease of core.keepalive.leases) core.keepalive.end(lease, closed);
  // Releasing or revoking a lease may have to open a session.
  const { session } = core;
  if (!session || !(session.id || [...session.waiting].some((call) => call.isCleanup))) return undefined;
  // The response to the filler follows those to the releases and removals.
  return core.submit(keepsSession ? Call.write(Op.DELETE, FILLER, session) : Call.write(Op.SESSION_CLOSE, [], session));
}

/** Without work, a standby or a late item to wait for, the client refuses further calls as soon as this function returns. */
export async function close(core: Core): Promise<void> {
  core.enter('stopping');
  for (const contender of core.contenders) contender.onEnd(new SynodError('CLOSED'));
  core.changed.notify();
  const overrun = core.working.size > 0 ? await awaitWork(core) : undefined;
  if (overrun) core.settings.warn(`close: ${overrun.message}`);
  // A standby must take its record before the end of the session deletes it, and a session that stays deletes none.
  const leaving = [...core.registered.values()].filter(
    (publisher) => publisher.isPublished && (overrun ?? publisher.observer.isShared),
  );
  if (leaving.length > 0) await Promise.all(leaving.map((publisher) => publisher.stop()));
  const deadline = now() + CONFIRM_TIMEOUT_MS;
  // A TAKE that was given up must put its item back. The response to a filler follows its own.
  if (core.session?.numbered.some((call) => call.response && call.onLate)) {
    const filler = core.submit(Call.write(Op.DELETE, FILLER, core.session));
    await succeeds(core.confirm(filler, { timeoutMs: Infinity }, deadline));
  }
  const last = endAll(core, overrun !== undefined);
  core.enter('closed');
  try {
    const confirmed = last && core.confirm(last, { timeoutMs: Infinity }, deadline);
    await confirmed?.catch(overrun ? () => {} : ignoring('SESSION_ENDED'));
    if (overrun) throw overrun;
  } finally {
    await core.stop();
  }
}
