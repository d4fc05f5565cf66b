// The immutable states of a tree cache.

import { TimeSlice } from './clock';
import { baseName } from './node';
import type { Change, WatchEvent } from './watch';

/** A node of a snapshot. Its numbers are those of `Node`. */
export interface CachedNode {
  readonly path: string;
  /** The last component of the path. */
  readonly name: string;
  /** `null`, for no data, differs from empty data. It is shared with the cache: do not modify it. */
  readonly data: Buffer | null;
  readonly modified: bigint;
  readonly version: number;
  readonly owner: bigint;
}

/** The new nodes by path. A deleted one is `undefined`. */
type Edits = Map<string, CachedNode | undefined>;

function cachedNode({ path, data, modified, version, owner }: Omit<CachedNode, 'name'>): CachedNode {
  return Object.freeze({ path, name: baseName(path), data, modified, version, owner });
}

/** A subtree at one revision. It never changes, and never has a part of a transaction. */
export class Snapshot {
  /** The revision at which the cache was loaded or last changed. */
  readonly revision: bigint;
  /** It is false only until a cache that was opened with `background` has its first state. */
  readonly isLoaded: boolean;
  /** All nodes, sorted by path. */
  readonly nodes: readonly CachedNode[];

  /** @internal */
  constructor(revision: bigint, isLoaded: boolean, nodes: CachedNode[]) {
    this.revision = revision;
    this.isLoaded = isLoaded;
    this.nodes = Object.freeze(nodes);
    Object.freeze(this);
  }

  /** Returns the node at an absolute path. */
  get(path: string): CachedNode | undefined {
    const node = this.nodes[search(this.nodes, path)];
    return node?.path === path ? node : undefined;
  }

  /** Returns the children of the node at an absolute path, sorted by name. */
  children(path: string): CachedNode[] {
    const parent = path.replace(/\/$/, '');
    // "0" follows "/", so these are the descendants.
    const below = this.nodes.slice(search(this.nodes, `${parent}/`), search(this.nodes, `${parent}0`));
    return below.filter((node) => node.name && node.path === `${parent}/${node.name}`);
  }

  /** @internal Returns the snapshot that results from one or more events. */
  async after(events: WatchEvent[]): Promise<Snapshot> {
    const slice = new TimeSlice();
    const edits: Edits = new Map();
    let base = this.nodes;
    for (const { isState, nodes, changes } of events) {
      if (isState) base = [];
      if (isState) edits.clear();
      for (const item of isState ? nodes : changes) {
        if ('cause' in item) this.#note(item, edits);
        else edits.set(item.path, cachedNode(item));
        if (slice.isOver) await slice.next();
      }
    }
    return new Snapshot(events.at(-1)!.revision, true, merge(base, edits));
  }

  #note(change: Change, edits: Edits): void {
    const { path, kind, cause, revision } = change;
    if (kind === 'deleted') edits.set(path, undefined);
    if (kind !== 'created' && kind !== 'modified') return;
    // An instance that has become a suspect keeps its data, which that change need not have.
    const old = kind === 'modified' && cause === 'expired' ? (edits.get(path) ?? this.get(path)) : undefined;
    edits.set(path, cachedNode({ ...change, data: (old ?? change).data, modified: revision }));
  }
}

/** Returns the index of the first node whose path is not less than `path`. */
function search(nodes: readonly CachedNode[], path: string): number {
  let [low, high] = [0, nodes.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (nodes[middle]!.path < path) low = middle + 1;
    else high = middle;
  }
  return low;
}

function merge(nodes: readonly CachedNode[], edits: Edits): CachedNode[] {
  const merged: CachedNode[] = [];
  let next = 0;
  for (const path of [...edits.keys()].sort()) {
    for (const end = search(nodes, path); next < end; next++) merged.push(nodes[next]!);
    if (nodes[next]?.path === path) next++;
    const node = edits.get(path);
    if (node) merged.push(node);
  }
  for (; next < nodes.length; next++) merged.push(nodes[next]!);
  return merged;
}
