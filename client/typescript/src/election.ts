// Elections: exclusive locks whose data is the candidate's value.

import type { CallOptions, CleanupOptions, Data } from './arguments';
import type { Backlog } from './backlog';
import { Op } from './call';
import { Contender, RELEASED } from './contender';
import type { Core } from './core';
import { about, is, isOutage, succeeds, SynodError } from './errors';
import { Grant, type LockOptions } from './lock';
import type { Node } from './node';
import type { Scope } from './scope';
import { Watch, type WatchEvent } from './watch';
import { runWork } from './work';
import { encodeBody, write } from './write';

export type CampaignOptions = CallOptions & Pick<LockOptions, 'delayMs'>;

export interface LeadOptions extends Pick<LockOptions, 'delayMs'> {
  /** Ends the campaign. During a term it aborts the term's signal, and the term lasts until the function returns. */
  signal?: AbortSignal;
  /** Receives each refusal that will be retried, and `undefined` whenever the client has become a candidate. */
  onRefusal?: (error: SynodError | undefined) => void;
}

export interface Leader {
  value: Buffer | null;
  /** 0 if there is no leader. */
  token: bigint;
}

/** One period of leadership. */
export class Term extends Grant {
  /** @internal */
  constructor(contender: Contender, signal?: AbortSignal) {
    super(contender, signal);
    contender.term = this;
  }

  /** Ends the term, like `Lock.release`. */
  resign(options: CleanupOptions = {}): Promise<void> {
    return this.contender.unlock('resign', options);
  }

  /** Changes the leader's value. After the term it fails with `FENCED`. */
  proclaim(value: Data, options: CallOptions = {}): Promise<void> {
    const { core, path, node } = this.contender;
    return core.run({ name: 'proclaim' }, path, options, async (scope) => {
      await write(core, scope, Op.SET, encodeBody(node, value, { if: this.guard })).catch((error) => {
        throw is(error, 'NOT_FOUND') ? new SynodError('FENCED') : error;
      });
    });
  }
}

/** Runs `work` for one term, and resigns. Returns its outcome, or nothing if the term was lost. */
async function serve<T>(contender: Contender, work: (term: Term) => T | Promise<T>, signal?: AbortSignal) {
  const outcome = await runWork(contender, () => work(new Term(contender, signal)));
  const lost = contender.hold.reason;
  if (lost === RELEASED) return outcome;
  // A write can be fenced before the watch reports the loss. The release then reveals it.
  const isSuspicious = outcome.status === 'rejected' && (is(outcome.reason, 'FENCED') || isOutage(outcome.reason));
  return (await succeeds(contender.unlock('resign', {}))) || !(lost || isSuspicious) ? outcome : undefined;
}

export async function lead<T>(
  core: Core,
  path: string,
  value: Data,
  work: (term: Term) => T | Promise<T>,
  options: LeadOptions,
): Promise<T> {
  const { delayMs, onRefusal } = options;
  let wasCandidate = false;
  const onQueued = () => {
    wasCandidate = true;
    onRefusal?.(undefined);
  };
  const campaign = async (scope: Scope) => {
    for (const retry = core.newRetrier(); ;) {
      try {
        return await Contender.acquire(core, scope, path, { value, delayMs, onQueued, runsWork: true });
      } catch (error) {
        const isTemporary = wasCandidate || is(error, 'QUOTA', 'LIMIT', 'NO_SPACE');
        if (!(error instanceof SynodError) || !isTemporary || core.phase !== 'open' || scope.error) throw error;
        const refusal = about('campaign', path, error);
        onRefusal?.(refusal);
        await core.pause(scope, retry(refusal), error);
      }
    }
  };
  const signature = { name: 'lead', keys: ['delayMs', 'onRefusal'], waits: true };
  const outcome = await core.run(signature, path, options, async (scope) => {
    for (;;) {
      const contender = await campaign(scope);
      const result = await serve(contender, work, options.signal);
      if (result) return result;
      await core.pause(scope, 0);
      core.settings.log(`campaigning again for ${path}`);
    }
  });
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

/** The contenders of an election by path. */
export class Candidates extends Map<string, Leader> {
  load(nodes: Node[]): this {
    this.clear();
    for (const { path, kind, data, token } of nodes) if (kind === 'contender') this.set(path, { value: data, token });
    return this;
  }

  apply({ isState, nodes, changes }: WatchEvent): void {
    if (isState) this.load(nodes);
    for (const { kind, path, data, revision } of changes) {
      const { value = null, token = 0n } = this.get(path) ?? {};
      if (kind === 'deleted') this.delete(path);
      else if (kind === 'granted') this.set(path, { value, token: revision });
      else if (kind !== 'other') this.set(path, { value: data, token });
    }
  }

  leader(): Leader {
    let leader: Leader = { value: null, token: 0n };
    for (const candidate of this.values()) if (candidate.token > leader.token) leader = candidate;
    return { value: leader.value && Buffer.from(leader.value), token: leader.token };
  }
}

export function watchLeader(backlog: Backlog): Watch<Leader> {
  const candidates = new Candidates();
  let reported: string | undefined;
  const apply = (events: WatchEvent[]) => {
    for (const event of events) candidates.apply(event);
    const [leader, previous] = [candidates.leader(), reported];
    reported = `${leader.token} ${leader.value?.toString('latin1') ?? ''}`;
    return reported === previous ? undefined : leader;
  };
  return new Watch(backlog, (scope) => backlog.take(scope, Infinity, apply));
}
