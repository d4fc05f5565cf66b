// Keeps a client connected: it searches for a member, logs in, and follows planned moves.

import { Op } from './call';
import { Backoff, now } from './clock';
import { Connection, MOVING } from './connection';
import type { Core } from './core';
import { ignoring, toError } from './errors';
import { isLoginRefusal } from './identity';
import { Notifier, Scope, within } from './scope';
import { type Attempt, Search } from './search';

const BRIEF_STAY_MS = 200; // a connection that ends sooner is followed by a pause
const CONNECT_TIMEOUT_MS = 3000;
const REFUSED_PAUSE_MS = 5000; // after an error that only an operator can cure

export class Dialer {
  /** When `connect` gives up. */
  deadline = Infinity;

  constructor(readonly core: Core) {}

  async run(): Promise<void> {
    const { core } = this;
    for (let pauses = new Backoff(), pause = 0; await core.life.sleep(pause);) {
      let connection = await this.#reachAny(core.life);
      pause = pauses.next();
      if (!connection) return;
      const error = await this.#logIn(connection);
      if (error) {
        const { identity } = connection;
        const isEverywhere = !identity.login.hasAccessKey || core.route.haveAllFailed; // each member has its own key
        if (isLoginRefusal(error) && isEverywhere && !core.settings.source.hasOtherLogin(identity)) {
          core.refuse(error);
          pause = REFUSED_PAUSE_MS;
        }
        continue;
      }
      const began = now();
      while (connection) connection = await this.#use(connection);
      if (now() - began > BRIEF_STAY_MS) [pauses, pause] = [new Backoff(), 0];
    }
  }

  async #logIn(connection: Connection): Promise<Error | undefined> {
    try {
      await this.#authenticate(this.core.life, connection);
      return undefined;
    } catch (error) {
      connection.close();
      this.#report(this.core.life, connection.address, toError(error));
      return toError(error);
    }
  }

  async #authenticate(scope: Scope, connection: Connection): Promise<void> {
    await connection.authenticate(scope).catch((error: Error) => this.#onRejected(connection, error));
    this.core.settings.source.note(connection.identity);
  }

  #onRejected({ address, identity }: Connection, error: Error): never {
    const { source, warn } = this.core.settings;
    if (source.note(identity, error))
      warn(`the new credentials have failed at ${address}, so the previous ones are used: ${error.message}`);
    throw error;
  }

  /** Uses a connection until it ends. Returns the next one, if it has found one by then. */
  async #use(connection: Connection): Promise<Connection | undefined> {
    const { core } = this;
    if (core.life.error) return void connection.close();
    core.names.noteWorking(connection.host, connection.ip);
    core.settings.log(`connected to ${connection.address}`);
    core.adopt(connection);
    let next;
    while (!next && core.connection === connection && !core.life.error) {
      next = await within(core.life, Infinity, (step) => this.#findSuccessor((connection.step = step), connection));
    }
    if (!next) core.disconnect(MOVING); // otherwise `adopt` replaces it in one step, so that no outage is visible
    if (!core.life.error)
      core.settings.log(
        `left ${connection.address}: ${(connection.search?.reason ?? connection.error ?? MOVING).message}`,
      );
    return next;
  }

  /** Returns a logged-in connection that replaces `from`, or nothing when a search begins or ends, or `from` does. */
  async #findSuccessor(step: Scope, from: Connection): Promise<Connection | undefined> {
    if (!from.search) return this.#followMoves(step, from);
    const { reason, since } = from.search;
    const next = await this.#reachAny(step);
    if (!next) return undefined;
    if (!from.stall && !from.error && now() - since > from.silenceMs()) {
      from.endSearch(); // input has arrived since the last check
      return void next.close();
    }
    return (await this.#logIn(next)) ? void this.core.disconnect(reason) : next;
  }

  #report(scope: Scope, address: string, error: Error): void {
    const { route, settings, changed } = this.core;
    if (scope.error) return;
    if (!route.problems.has(address)) settings.log(`cannot use ${address}: ${error.message}`);
    route.onFailure(address, error);
    changed.notify();
  }

  /** Returns the first member that responds and can serve, or nothing when the scope ends. */
  async #reachAny(parent: Scope): Promise<Connection | undefined> {
    const { core } = this;
    const [search, scope, ended, began] = [new Search(core.route), new Scope(parent), new Notifier(), now()];
    let winner: Connection | undefined;
    const run = async (attempt: Attempt) => {
      let connection;
      try {
        connection = await this.#greet(attempt.scope, attempt.target.address);
        scope.check();
        core.route.admit(connection, core.names.confirms(connection.host, connection.ip, began), attempt);
        winner = connection;
        scope.cancel();
      } catch (error) {
        connection?.close();
        this.#report(attempt.scope, attempt.target.address, toError(error));
        search.fail(attempt, now());
      }
      attempt.scope.detach();
      ended.notify();
    };
    while (!scope.error) {
      const time = now();
      search.lateMs = core.monitor.lateMs;
      search.ownerExpiry = core.keepalive.nextExpiry(time);
      search.expiry = Math.min(search.ownerExpiry, this.deadline > time ? this.deadline : Infinity);
      const { target, at } = search.next();
      if (at <= time) void run(search.begin(target, new Scope(scope), time));
      else await scope.sleep(at - time, ended);
    }
    return winner;
  }

  async #greet(scope: Scope, address: string): Promise<Connection> {
    const { settings, names, route } = this.core;
    const socket = await names.dial(scope, address, CONNECT_TIMEOUT_MS, route.historyOf(address).dials++);
    try {
      const connection = new Connection(address, settings.source.load(settings.log), socket);
      const profile = this.core.monitor.profileFields(false);
      await connection.greet(scope, profile).catch((error: Error) => this.#onRejected(connection, error));
      return connection;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  /** Switching to a suggested member is like any reconnection. The member repeats a suggestion that failed. */
  async #followMoves(step: Scope, from: Connection): Promise<Connection | undefined> {
    while (from.suggestion ? !step.error : await step.sleep(Infinity, from.suggested)) {
      const member = from.suggestion;
      from.suggestion = undefined;
      for (const address of this.#moveTargets(member, from)) {
        const to = await within(step, CONNECT_TIMEOUT_MS, (scope) => this.#tryMove(scope, address, member));
        if (to) return to;
      }
    }
    return undefined;
  }

  /** Returns the permitted addresses that may lead to a member. */
  #moveTargets(member: bigint | undefined, from: Connection): string[] {
    const { route, settings } = this.core;
    const known = [from.address, ...route.members.map(({ address }) => address)];
    const own = route.members.filter(({ id }) => id === member).map(({ address }) => address);
    return [
      ...own.filter((address) => settings.moves === 'any' || route.given.includes(address)),
      ...route.given.filter((address) => !known.includes(address)),
    ];
  }

  async #tryMove(scope: Scope, address: string, member?: bigint): Promise<Connection | undefined> {
    let to;
    try {
      to = await this.#greet(scope, address);
      if (this.core.route.isForeign(to) || to.member !== member) return void to.close();
      await this.#authenticate(scope, to);
      // A linearizable read shows that the member has a quorum and has caught up.
      await to.ask(scope, Op.STAT, ['/']).catch(ignoring('DENIED'));
      return to;
    } catch {
      return void to?.close();
    }
  }
}
