// The local copy of one service, and the rules of "Discovering" in docs/internals/protocol.md.

import { TimeSlice } from './clock';
import { type Instance, takesTraffic } from './instance';
import { baseName, type Node } from './node';
import { Targets } from './pool';
import { decodeRecord, type ServiceRecord } from './record';
import type { Change, WatchEvent } from './watch';

const DEFAULT_BRAKE = 50;
const MIN_SUSPECTS = 3;

/** A child of the service, classified once when its node changes. */
interface Entry {
  /** Missing if it is malformed. */
  record?: ServiceRecord;
  /** How it counts in the decision whether to use the silent instances. */
  role: 'unhealthy' | 'healthy' | 'protected' | 'suspect';
  /** Set if it takes traffic and passes the filter. */
  match?: Instance;
}

const noCounts = () => ({ unhealthy: 0, healthy: 0, protected: 0, suspect: 0 });

/** Its work for a change does not depend on the other instances. */
export class Catalog {
  service?: Node;
  /** The service's node has changed, and a change has no stat. */
  needsStat = false;
  /** A state does not remove the instances that it lacks. */
  keepsMissing = false;
  readonly #entries = new Map<string, Entry>();
  #counts = noCounts();
  /** The IDs of the silent matches. */
  readonly #silent = new Set<string>();
  /** The latest result of `usable`, whether it includes the silent instances, and the IDs that have changed since. */
  #targets: Targets;
  #hasSilent = false;
  readonly #changed = new Set<string>();

  constructor(
    readonly path: string,
    readonly filter: (instance: Instance) => boolean,
    readonly zone = '',
  ) {
    this.#targets = Targets.of([], zone);
  }

  #clear(): void {
    for (const ids of [this.#entries, this.#silent, this.#changed]) ids.clear();
    [this.#counts, this.#targets] = [noCounts(), Targets.of([], this.zone)];
  }

  async apply(events: WatchEvent[]): Promise<void> {
    const slice = new TimeSlice();
    for (const { isState, nodes, changes } of events) {
      if (isState && !this.keepsMissing) this.#clear();
      if (isState) [this.service, this.needsStat] = [undefined, false];
      for (const item of isState ? nodes : changes) {
        if ('cause' in item) this.#applyChange(item);
        else if (item.path === this.path) this.service = item;
        else this.#put(baseName(item.path), decodeRecord(baseName(item.path), item.data), item.kind === 'suspect');
        if (slice.isOver) await slice.next();
      }
    }
  }

  #applyChange({ path, kind, cause, owner, data }: Change): void {
    const id = baseName(path);
    const old = this.#entries.get(id);
    if (path === this.path) this.needsStat = true;
    else if (kind === 'deleted') this.#remove(id);
    else if (kind === 'modified' && cause === 'expired' && old) this.#put(id, old.record, true);
    else if (kind === 'created' || kind === 'modified') {
      this.#put(id, decodeRecord(id, data), cause === 'expired' || (old?.role === 'suspect' && !owner));
    }
  }

  #remove(id: string): void {
    const old = this.#entries.get(id);
    this.#changed.add(id);
    if (!old) return;
    this.#counts[old.role]--;
    this.#entries.delete(id);
    this.#silent.delete(id);
  }

  #put(id: string, record: ServiceRecord | undefined, isSuspect: boolean): void {
    this.#remove(id);
    if (record?.isDormant) return;
    const isHealthy = record !== undefined && takesTraffic(record.instance.health);
    const role = isSuspect ? 'suspect' : !isHealthy ? 'unhealthy' : record.isProtected ? 'protected' : 'healthy';
    const instance =
      isHealthy && role !== 'healthy' ? Object.freeze({ ...record.instance, silent: true }) : record?.instance;
    const match = isHealthy && this.filter(instance!) ? instance : undefined;
    this.#entries.set(id, { record, role, match });
    this.#counts[role]++;
    if (match?.silent) this.#silent.add(id);
  }

  /** Reports whether lookups return silent instances. It must agree with service_uses_kept() in client/record/usable.c. */
  #usesSilent(): boolean {
    const { healthy, protected: protectedOnes, suspect: suspects } = this.#counts;
    const { kind, mode: percent = 0, ttlMs } = this.service ?? {};
    const isExplicit = kind === 'service' && (percent !== DEFAULT_BRAKE || ttlMs !== 0);
    const brakeHolds = suspects >= MIN_SUSPECTS && suspects * 100 > this.#entries.size * percent;
    return healthy === 0 || (isExplicit && (protectedOnes > 0 || brakeHolds));
  }

  /** Returns the instances that lookups return. Valid IDs are ASCII. */
  usable(): Targets {
    if (this.#hasSilent !== this.#usesSilent()) {
      this.#hasSilent = !this.#hasSilent;
      for (const id of this.#silent) this.#changed.add(id);
    }
    if (this.#targets.size === 0) {
      const instances = [...this.#changed].sort().flatMap((id) => this.#lookUp(id) ?? []);
      this.#targets = Targets.of(instances, this.zone);
    } else {
      for (const id of this.#changed) this.#targets = this.#targets.with(id, this.#lookUp(id));
    }
    this.#changed.clear();
    return this.#targets;
  }

  #lookUp(id: string): Instance | undefined {
    const match = this.#entries.get(id)?.match;
    return this.#hasSilent || !match?.silent ? match : undefined;
  }
}
