// The members' addresses, and how the latest attempts to reach them went.

import { now, Stopwatch } from './clock';
import type { Connection } from './connection';
import { is, reword, SynodError } from './errors';
import type { Fields } from './pack';
import type { Attempt } from './search';

/** A member that has had no leader for this long is avoided. */
export const AWAY_LIMIT_MS = 2000;
export const NO_LEADER = new Error('the member has no leader');
const MAX_MEMBERS = 64;
const SHARED_SAMPLES = 4;

export interface Member {
  id: bigint;
  peer: string;
  address: string;
}

export function decodeMembers(result: Fields): Member[] {
  return result.map((f) => ({ id: f.bigint(), peer: f.skip(1).text(), address: f.text() })).slice(0, MAX_MEMBERS);
}

export class Route {
  /** All addresses, the most promising first. */
  order: string[] = [];
  members: Member[] = [];
  /** The failures since the last connection. */
  readonly problems = new Map<string, Error>();
  cluster = '';
  readonly #history = new Map<string, { dials: number; failures: number; leaderless: number }>();
  /** The moving average of the time from a request to its response. */
  roundTripMs = 0;
  readonly #down = new Stopwatch();
  /** Timeouts are doubled this many times. */
  #slowness = 0;
  #slowedAt = 0;

  constructor(readonly given: string[]) {
    this.learn([]);
  }

  /** Replaces the advertised addresses. New ones get a random place in the order. */
  learn(members: Member[]): void {
    const addresses = new Set([...this.given, ...members.map(({ address }) => address).filter(Boolean)]);
    this.members = members;
    this.order = this.order.filter((address) => addresses.delete(address));
    for (const address of addresses) this.order.splice(Math.random() * (this.order.length + 1), 0, address);
  }

  historyOf(address: string) {
    const history = this.#history.get(address) ?? { dials: 0, failures: 0, leaderless: 0 };
    this.#history.set(address, history);
    return history;
  }

  /** Reports whether an address may lead to several members, like a load balancer. */
  isShared(address: string): boolean {
    const advertisers = this.members.filter((member) => member.address === address).length;
    return this.given.includes(address) && advertisers !== 1 && this.members.length !== 1;
  }

  /** Returns how many attempts at an address must fail before that counts for all its members. */
  #samples(address: string): number {
    return (this.isShared(address) && Math.floor(SHARED_SAMPLES / this.given.length)) || 1;
  }

  onLeader(): void {
    for (const history of this.#history.values()) history.leaderless = 0;
  }

  onDisconnect(address: string, reason: Error): void {
    for (const [known, history] of this.#history) {
      history.failures = 0;
      if (!this.order.includes(known)) this.#history.delete(known);
    }
    this.problems.clear();
    this.#down.stop();
    this.onFailure(address, reason);
  }

  onFailure(address: string, reason: Error): void {
    this.order = [...this.order.filter((other) => other !== address), address];
    this.problems.set(address, reason);
    this.#down.start();
    this.historyOf(address).failures++;
    if (reason === NO_LEADER) this.historyOf(address).leaderless++;
  }

  get haveAllFailed(): boolean {
    return this.problems.size >= this.order.length;
  }

  isForeign(connection: Connection): boolean {
    return this.cluster !== '' && connection.cluster !== this.cluster;
  }

  /**
   * Refuses a member of another ensemble while the known one may still answer, or unless DNS has confirmed its
   * address: a remembered one may have passed to another host. Refuses a member without a leader until its
   * address has shown no better one.
   */
  admit(connection: Connection, isConfirmed: boolean, { isRepeat, isUrgent }: Attempt): void {
    const { address, cluster, awayMs } = connection;
    const [{ failures, leaderless }, samples] = [this.historyOf(address), this.#samples(address)];
    const isGone = this.haveAllFailed && this.#down.exceeds(3000) && failures + 1 >= samples;
    if (cluster === '') throw new SynodError('NO_QUORUM', 'the ensemble has not formed yet');
    if (this.isForeign(connection) && !(isGone && isConfirmed && this.given.includes(address))) {
      throw new SynodError('WRONG_CLUSTER');
    }
    const mayFindBetter = leaderless === 0 || (leaderless < samples && !isRepeat) || (samples > 1 && isUrgent);
    if (awayMs >= AWAY_LIMIT_MS && mayFindBetter) throw NO_LEADER;
  }

  /** Returns an error that waiting will not cure, once every address has failed. */
  misconfiguration(): SynodError | undefined {
    for (const [address, error] of this.haveAllFailed ? this.problems : []) {
      if (this.historyOf(address).failures >= this.#samples(address) && is(error, 'UNTRUSTED', 'WRONG_PROTOCOL')) {
        return reword(new SynodError((error as SynodError).errno), this.describe());
      }
    }
    return undefined;
  }

  describe(): string {
    return this.order.map((at) => `${at}: ${this.problems.get(at)?.message ?? 'no response yet'}`).join('; ');
  }

  noteRoundTrip(ms: number): void {
    this.roundTripMs = (7 * (this.roundTripMs || ms) + ms) / 8;
  }

  scale(timeoutMs: number): number {
    return timeoutMs << this.#slowness;
  }

  slowDown(): void {
    this.#slowedAt = now();
    this.#slowness = Math.min(this.#slowness + 1, 3);
  }

  speedUp(): void {
    if (this.#slowness === 0 || now() - this.#slowedAt <= this.scale(4000)) return;
    this.#slowedAt = now();
    this.#slowness--;
  }
}
