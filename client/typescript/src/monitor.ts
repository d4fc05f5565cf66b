// Watches the current member: whether it responds, whether it has a leader, and who its peers are.
// The rules are those of "Failover" in docs/internals/protocol.md.

import { Call, Op } from './call';
import { clamp, now } from './clock';
import { type Connection, HANDSHAKE_TIMEOUT_MS } from './connection';
import type { Core } from './core';
import { Frame } from './frame';
import type { Fields, Value } from './pack';
import { AWAY_LIMIT_MS, decodeMembers, NO_LEADER } from './route';
import { LATE_FACTOR } from './search';

const LEADERLESS_INTERVAL_MS = 2000; // between PINGs while the member has no leader
const PROBE_INTERVAL_MS = 3500; // longer than the time between renewals of a default session
const ELECTION_DELAY_MS = 400; // followers replace a silent leader in about this time
const NAME_REFRESH_MS = 300_000;
const SILENT = new Error('the member does not respond');

export class Monitor {
  /** The recent lateness of the timers. */
  lateMs = 0;
  /** Says whether the client mostly writes, which is fastest at the leader. */
  readonly profile = { writes: 0, others: 0, since: 0, writerUntil: 0, isWriter: false };
  #refreshedAt = 0;

  constructor(readonly core: Core) {}

  /** The handshake has made the first PING. */
  start(connection: Connection): void {
    connection.pingedAt = connection.probedAt = now();
    connection.isPartial = false;
    if (connection.awayMs === 0) this.core.route.onLeader();
    this.#requestMembers(connection);
  }

  ping(connection: Connection): void {
    connection.pingedAt = connection.probedAt = now();
    connection.unponged.start();
    connection.send(Frame.PING, [++connection.lastPing, true]);
  }

  onPong(connection: Connection, fields: Fields): void {
    const [number, awayMs, membership] = [fields.number(), fields.number(), fields.bigint()];
    connection.lastPong = Math.max(connection.lastPong, number); // an unsolicited one has the number 0
    if (connection.lastPong >= connection.lastPing) connection.unponged.stop();
    const wasLeaderless = connection.isLeaderless;
    connection.awayMs = awayMs;
    if (awayMs === 0) this.core.route.onLeader();
    if (wasLeaderless && !connection.isLeaderless) this.core.confirmCopies();
    if (membership === connection.membership) return;
    connection.membership = membership;
    this.#requestMembers(connection);
  }

  #requestMembers(connection: Connection): void {
    const call = Object.assign(new Call(Op.MEMBERS, []), { connection });
    call.onFinish = ({ error, result }) => {
      if (error) return;
      this.core.route.learn(decodeMembers(result));
      this.#refreshNames();
      if (this.profile.isWriter) this.#reportProfile(connection);
    };
    this.core.submit(call);
  }

  /** Resolves all members' names in the background, so that a failover does not depend on DNS. */
  #refreshNames(): void {
    this.#refreshedAt = now();
    for (const address of this.core.route.order) {
      if (!address.startsWith('[')) this.core.names.query(address.replace(/:\d+$/, ''));
    }
  }

  /** Returns the end of a PING, which asks the member to suggest better ones if the client may follow. */
  profileFields(isWriter: boolean): Value[] {
    const { moves, endpoints, site } = this.core.settings;
    return moves === 'any' || (moves === 'named' && endpoints.length > 1) ? [[site, isWriter]] : [];
  }

  #reportProfile(connection: Connection): void {
    const profile = this.profileFields(this.profile.isWriter);
    if (profile.length > 0) connection.send(Frame.PING, [++connection.lastPing, true, ...profile]);
  }

  #updateProfile(connection: Connection, time: number): void {
    const { writes, others, since, isWriter } = this.profile;
    if (time - since < 200) return;
    if (writes >= 2 * others && writes >= (40 * (time - since)) / 1000) this.profile.writerUntil = time + 60_000;
    Object.assign(this.profile, { writes: 0, others: 0, since: time, isWriter: time < this.profile.writerUntil });
    if (this.profile.isWriter !== isWriter) this.#reportProfile(connection);
  }

  /** Looks for another member if this one is silent, late or without a leader. Returns when a silence needs its next step. */
  check(connection: Connection, time: number): number {
    const { route, keepalive } = this.core;
    this.#updateProfile(connection, time);
    if (time - this.#refreshedAt > NAME_REFRESH_MS) this.#refreshNames();
    if (connection.inFlight.size === 0) connection.unanswered.stop();
    const silence = connection.silenceMs();
    const [usual, delay] = this.#dialDelays(connection, time);
    const late = (usual * 8) / 3;
    if (connection.stall) {
      this.#checkStall(connection, connection.stall, time);
    } else if ((connection.unponged.exceeds(usual / 4) && silence > 2 * usual) || connection.unanswered.exceeds(late)) {
      this.#stall(connection, SILENT);
    } else if (connection.unrenewed.exceeds(keepalive.renewalTimeout(time, late))) {
      this.#stall(connection, new Error('the member does not renew the session or a lease'));
    } else if (connection.awayMs >= AWAY_LIMIT_MS && connection.age.exceeds(route.scale(AWAY_LIMIT_MS))) {
      this.core.leave(NO_LEADER);
    } else if (connection.unponged.exceeds(delay / 4) && silence > delay) {
      this.#beginSearch(connection, SILENT);
    } else {
      connection.endSearch();
      route.speedUp();
      if (this.#isPingDue(connection, time, delay)) this.ping(connection);
      if (silence > 0 && silence < delay) return time + delay / 2 - (silence % (delay / 2)) + 1;
    }
    return Infinity;
  }

  /** A KEEPALIVE replaces the PING if the member has a leader, and will report its loss unasked. */
  #isPingDue(connection: Connection, time: number, delay: number): boolean {
    const { awayMs, pingedAt, probedAt, lastPing, lastPong } = connection;
    if (lastPong >= lastPing && connection.silenceMs() > delay / 2) return true;
    return (awayMs > 0 && time - pingedAt >= LEADERLESS_INTERVAL_MS) || time - probedAt >= PROBE_INTERVAL_MS;
  }

  #beginSearch(connection: Connection, reason: Error): void {
    if (connection.search) return;
    connection.search = { reason, since: now() };
    connection.step?.cancel();
    this.core.route.onDisconnect(connection.address, reason);
  }

  /** Reports an outage. The member may only be busy, so it can still win the search. */
  #stall(connection: Connection, reason: Error): void {
    this.#beginSearch(connection, reason);
    connection.stall = { reason, since: now() };
    this.ping(connection);
    connection.stallPing = connection.lastPing;
    this.core.announce('disconnected', reason);
    this.core.route.slowDown();
  }

  /**
   * Ends the search once the member has responded to everything that was overdue, and to the PING of the stall. Events
   * do not count: after an outage they can arrive long before TCP resends the client's own packets.
   */
  #checkStall(connection: Connection, stall: NonNullable<Connection['stall']>, time: number): void {
    const { lastPong, stallPing, unanswered, unrenewed } = connection;
    if (lastPong >= stallPing && unanswered.since > stall.since && unrenewed.since > stall.since) {
      connection.stall = undefined;
      this.core.announce('connected');
      this.core.confirmCopies();
      connection.endSearch();
    } else if (time - stall.since > HANDSHAKE_TIMEOUT_MS) {
      this.core.disconnect(stall.reason);
    }
  }

  /**
   * Returns how long the member may be silent before others are dialled: in general, and at present. A request waits no
   * longer than it would for an election. A new connection has the full time, because its member may be accepting
   * thousands of them. So has a transfer, which another member would have to begin again.
   */
  #dialDelays(connection: Connection, time: number): [number, number] {
    const { route, settings, keepalive } = this.core;
    const full = clamp(settings.sessionTimeoutMs, 4000, 12_000) / 8;
    const isEarly = connection.inFlight.size > 0 && connection.age.exceeds(full) && !connection.isTransferring;
    const present = isEarly ? Math.min(full, ELECTION_DELAY_MS + 2 * route.roundTripMs) : full;
    let deadline = keepalive.nextExpiry(time);
    for (const call of connection.inFlight.values())
      if (call.deadline > time) deadline = Math.min(deadline, call.deadline);
    const growth = (LATE_FACTOR * this.lateMs) / full;
    return [this.#adapt(full, growth, deadline - time), this.#adapt(present, growth, deadline - time)];
  }

  /**
   * Prolongs a delay in a process whose timers are late, because that also reads responses late. The result is at most
   * a quarter of the time to a deadline, of which the elapsed time is the fourth part.
   */
  #adapt(delay: number, growth: number, remainingMs: number): number {
    const least = this.core.route.scale(delay);
    return clamp(Math.min(least + growth * delay, remainingMs / 3), least, 8 * delay);
  }
}
