// A session numbers its writes, and resends them in order until each has a final response.

import { Call, Op, type Response } from './call';
import { now } from './clock';
import type { Connection } from './connection';
import type { Core } from './core';
import { is, SynodError } from './errors';
import { lazy } from './lazy';
import { LockWatch } from './lock-watch';
import { type Hold, Owner } from './owner';
import { malformed, type Value } from './pack';

// The window of unacknowledged writes. Keepalives queue behind its bytes.
const WINDOW_WRITES = 1000;
const WINDOW_BYTES = 2 << 20;

const isSessionError = (error: SynodError) => is(error, 'SESSION_ENDED', 'SESSION_MOVED', 'WRONG_SECRET');

export class SessionState extends Owner {
  /** Where SESSION_OPEN or SESSION_ATTACH has succeeded. */
  boundTo?: Connection;
  /** The latest hold that `Client.session` has returned. */
  publicHold?: Hold;
  /** The writes that were never sent. */
  readonly waiting = new Set<Call>();
  /** The writes from `acknowledged + 1`. */
  readonly numbered: Call[] = [];
  readonly locks = new LockWatch();
  readonly #secret = lazy.crypto.randomBytes(16);
  #bindingTo?: Connection;
  /** How many numbered writes the current connection has. */
  #sent = 0;
  #bytes = 0;
  #acknowledged = 0;
  /** The highest number whose outcome was reported as unknown. */
  #unknown = 0;
  /** It follows the latest such write that was not given up. */
  unconfirmed?: Call;
  /** When a refused write may be sent again. */
  pausedUntil = 0;

  constructor(readonly core: Core) {
    super();
  }

  /** Returns a test that holds a read back until the earlier writes with unknown outcomes can no longer be applied. */
  barrier(): (() => boolean) | undefined {
    const [seq, last] = [this.#unknown, this.unconfirmed];
    const isBlocked = () => !this.error && (this.#acknowledged < seq || (last !== undefined && !last.response));
    return isBlocked() ? isBlocked : undefined;
  }

  sendWrites(connection: Connection): void {
    if (this.#bindingTo !== connection) this.#bind(connection);
    if (this.boundTo !== connection || this.pausedUntil) return;
    for (const call of this.waiting) {
      if (this.numbered.length >= WINDOW_WRITES || this.#bytes >= WINDOW_BYTES) break;
      this.waiting.delete(call);
      call.seq = this.#acknowledged + this.numbered.push(call);
      call.session = this;
      this.#bytes += call.size = call.body.length;
    }
    for (const call of this.numbered.slice(this.#sent)) {
      call.a = call.seq;
      call.b = this.#acknowledged;
      if (call.level > connection.level) {
        // That member would ignore an argument.
        call.rejection = new SynodError('UNSUPPORTED', `it needs feature level ${call.level}: upgrade the ensemble`);
        call.becomeFiller();
      }
      if (!call.isSettled) connection.sendCall(call);
    }
    this.#sent = this.numbered.length;
  }

  #bind(connection: Connection): void {
    const opening: Value[] = [this.core.settings.sessionTimeoutMs, this.#secret, null, this.core.clientInfo];
    const call = this.id ? new Call(Op.SESSION_ATTACH, [this.id, this.#secret]) : new Call(Op.SESSION_OPEN, opening);
    call.connection = this.#bindingTo = connection;
    call.onFinish = (response) => this.core.session === this && this.#onBound(connection, response);
    this.renewedAt ||= now(); // the first copy may be the one that is executed
    connection.awaitRenewal();
    connection.sendCall(call);
  }

  #onBound(connection: Connection, { error, result }: Response): void {
    const [id, timeoutMs, lastApplied] = [result.bigint(), result.number(), result.number()];
    connection.unrenewed.stop();
    // After another error the session lives on, and could still apply the writes that were sent.
    if (error && this.numbered.length > 0 && !isSessionError(error)) return this.core.disconnect(error);
    if (error) return this.end(error);
    if (!id || !timeoutMs) throw malformed('a session has no ID or timeout');
    if (lastApplied > this.#acknowledged + this.numbered.length) return this.end(new SynodError('SESSION_MOVED'));
    if (!this.id) {
      this.id = id;
      this.extend(this.renewedAt, timeoutMs);
      this.claimRenewal(connection, this.renewedAt); // opening counts as one
    }
    this.boundTo = connection;
    this.#sent = this.pausedUntil = 0;
    this.locks.stream?.request();
    this.core.keepalive.renew(connection, now());
    this.core.changed.notify();
  }

  onAlive(errno: number, sentAt: number, timeoutMs: number): void {
    const error = errno ? new SynodError(errno) : undefined;
    if (!error && timeoutMs > 0) this.extend(sentAt, timeoutMs);
    if (error?.code !== 'SESSION_ENDED') return;
    // The expiry may only have been proposed, so the responses to any writes must decide.
    if (this.numbered.length === 0) return this.end(error);
    this.deadline = 0;
    this.core.wake();
  }

  /** Gives up a write that was sent. */
  abandon(call: Call): void {
    this.#unknown = Math.max(this.#unknown, call.seq);
    call.becomeFiller();
  }

  /** Arranges to resend a refused write and those after it, whose copies are out of order. */
  rewind(call: Call): void {
    this.#sent = call.seq - this.#acknowledged - 1;
    this.pausedUntil = call.notBefore;
    this.core.connection?.forget(this.numbered.slice(this.#sent));
  }

  onResponse(call: Call, response: Response): void {
    const { error, revision } = response;
    if (error && isSessionError(error)) {
      if (call.copies === 1) call.fail(error);
      return this.end(error);
    }
    if (error && !revision) {
      // A full journal would refuse the filler too.
      if (error.code === 'NO_SPACE' && call.isCleanup) return this.core.retry(call, error);
      // The number is still unused, unless an earlier copy was executed. The filler then gets that copy's
      // response, and only the original write can have succeeded.
      call.rejection ??= error;
      if (call.copies === 1) call.fail(call.rejection);
      call.becomeFiller();
      return this.core.retry(call, error);
    }
    call.isSettled = true;
    while (this.numbered[0]?.isSettled) {
      this.#bytes -= this.numbered.shift()!.size;
      this.#sent = Math.max(this.#sent - 1, 0);
      if (++this.#acknowledged === this.#unknown) this.core.wake();
    }
    if (!error && call.response) call.onLate?.(response);
    if (error && call.rejection) call.fail(call.rejection);
    else call.finish(response);
  }

  /** Gives the session up. Writes that were never sent move to a new one. */
  end(cause: SynodError): void {
    const { core } = this;
    const reason = this.id && cause.code !== 'SESSION_ENDED' ? new SynodError('SESSION_ENDED', '', cause) : cause;
    core.session = undefined;
    core.keepalive.end(this, reason);
    this.locks.stream?.end(reason);
    if (this.id) core.announce('session_ended', reason);
    core.connection?.forget(this.numbered);
    for (const call of this.numbered.splice(0)) core.abandon(call, reason);
    for (const call of this.waiting) {
      if (this.id && !core.isClosed) core.submit(call);
      else call.fail(reason);
    }
    this.waiting.clear();
    // A session that this client may no longer attach keeps its records until it expires.
    for (const publisher of core.registered.values()) publisher.notify();
    core.wake();
  }
}
