// The immutable states of a tree cache.

import BTree, { simpleComparator } from 'sorted-btree';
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

/** The nodes by path. Snapshots share its unchanged parts. */
type Tree = BTree<string, CachedNode>;

const newTree = (): Tree => new BTree<string, CachedNode>(undefined, simpleComparator);

function cachedNode({ path, data, modified, version, owner }: Omit<CachedNode, 'name'>): CachedNode {
  return Object.freeze({ path, name: baseName(path), data, modified, version, owner });
}

/** A subtree at one revision. It never changes, and never has a part of a transaction. */
export class Snapshot {
  /** The revision at which the cache was loaded or last changed. */
  readonly revision: bigint;
  /** It is false only until a cache that was opened with `background` has its first state. */
  readonly isLoaded: boolean;
  /** All nodes, sorted by path. The first access builds the array. */
  declare readonly nodes: readonly CachedNode[];
  readonly #tree: Tree;
  #nodes?: readonly CachedNode[];

  /** Unlike a getter of the class, it is part of a copy or a comparison of snapshots. */
  static readonly #NODES = {
    enumerable: true,
    get(this: Snapshot) {
      return (this.#nodes ??= Object.freeze(this.#tree.valuesArray()));
    },
  };

  /** @internal */
  constructor(revision: bigint, isLoaded: boolean, tree = newTree()) {
    this.revision = revision;
    this.isLoaded = isLoaded;
    this.#tree = tree;
    Object.freeze(Object.defineProperty(this, 'nodes', Snapshot.#NODES));
  }

  /** Returns the node at an absolute path. */
  get(path: string): CachedNode | undefined {
    const node = this.#tree.get(path);
    return node?.path === path ? node : undefined; // the comparator finds a match for what is not a string
  }

  /** Returns the children of the node at an absolute path, sorted by name. */
  children(path: string): CachedNode[] {
    const parent = path.replace(/\/$/, '');
    const children: CachedNode[] = [];
    // "0" follows "/", so PATH0 is the end of a node's descendants.
    const end = `${parent}0`;
    for (let rest = this.#tree.entries(`${parent}/`), next; !(next = rest.next()).done;) {
      const [key, node] = next.value;
      if (key >= end) break;
      const slash = key.indexOf('/', parent.length + 1);
      if (slash >= 0) rest = this.#tree.entries(`${key.slice(0, slash)}0`);
      else if (node.name) children.push(node);
    }
    return children;
  }

  /** @internal Returns the snapshot that results from one or more events. */
  async after(events: WatchEvent[]): Promise<Snapshot> {
    const slice = new TimeSlice();
    let tree = this.#tree.clone();
    for (const { isState, nodes, changes } of events) {
      if (isState) tree = newTree();
      for (const item of isState ? nodes : changes) {
        if ('cause' in item) applyChange(tree, item);
        else tree.set(item.path, cachedNode(item));
        if (slice.isOver) await slice.next();
      }
    }
    return new Snapshot(events.at(-1)!.revision, true, tree);
  }
}

function applyChange(tree: Tree, change: Change): void {
  const { path, kind, cause, revision } = change;
  if (kind === 'deleted') tree.delete(path);
  if (kind !== 'created' && kind !== 'modified') return;
  // An instance that has become a suspect keeps its data, which that change need not have.
  const old = kind === 'modified' && cause === 'expired' ? tree.get(path) : undefined;
  tree.set(path, cachedNode({ ...change, data: (old ?? change).data, modified: revision }));
}
