// Nodes, and reading them.

import { badArgument, type CallOptions, checkInteger, checkPath } from './arguments';
import { Call, Consistency, Flag, Op, type Response } from './call';
import type { Core } from './core';
import { is } from './errors';
import { type Fields, malformed, type Value } from './pack';
import type { Scope } from './scope';

export const KINDS = [
  'persistent',
  'ephemeral',
  'leased',
  'container',
  'ttl',
  'lock',
  'contender',
  'service',
  'suspect',
] as const;

/** The lifetime of a node. A contender holds or waits for a lock; a suspect is an instance whose owner has expired. */
export type NodeKind = (typeof KINDS)[number] | 'other';

/** A node at one revision. Revisions number the changes of the whole ensemble. */
export interface Node {
  path: string;
  /** `null`, for no data, differs from empty data. */
  data: Buffer | null;
  /** The revision at which it was read. */
  revision: bigint;
  /** The revision of its creation. */
  created: bigint;
  /** The revision of its last write. */
  modified: bigint;
  /** The revision of the last creation or deletion of a child. */
  childrenModified: bigint;
  /** The number of writes since its creation. */
  version: number;
  /** The number of creations and deletions of children. */
  childrenVersion: number;
  /** Unix times, for information only. */
  createdMs: number;
  modifiedMs: number;
  /** Its session or lease, or 0. */
  owner: bigint;
  /** The size of its data. */
  size: number;
  children: number;
  kind: NodeKind;
  ttlMs: number;
  /** The fencing token of a contender that holds its lock, or 0. */
  token: bigint;
  /** A contender's mode, a lock's number of holders, or the percentage of a service's brake. */
  mode: number;
}

/** By default a read is linearizable: it sees every write that completed before it began, and needs a quorum. */
export interface ReadOptions extends CallOptions {
  /** Reads the member's own data, which may be out of date. It needs no quorum. */
  local?: boolean;
  /** Reads the member's own data, once that has reached this revision and everything that the client has seen. */
  atLeast?: bigint;
  /** `false` leaves out the data. */
  withData?: boolean;
}

export interface Listing {
  revision: bigint;
  /** In the order of the UTF-8 bytes of their names. */
  children: Node[];
}

export function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function decodeNode(path: string, revision: bigint, fields: Fields): Node {
  const stat = fields.array();
  if (!stat.hasMore) throw malformed('a node has no stat');
  return {
    path,
    data: fields.bytes(),
    revision,
    created: stat.bigint(),
    modified: stat.bigint(),
    childrenModified: stat.bigint(),
    version: stat.number(),
    childrenVersion: stat.number(),
    createdMs: stat.skip(1).number(),
    modifiedMs: stat.number(),
    owner: stat.bigint(),
    size: stat.number(),
    children: stat.number(),
    kind: KINDS[stat.skip(1).number()] ?? 'other',
    ttlMs: stat.number(),
    token: stat.bigint(),
    mode: stat.number(),
  };
}

function read(core: Core, scope: Scope, op: number, body: Value[], { local, atLeast }: ReadOptions): Promise<Response> {
  const call = new Call(op, body);
  if (atLeast === undefined) {
    call.a = local ? Consistency.LOCAL : Consistency.LINEARIZABLE;
    call.isLinearizable = !local;
  } else {
    if (local) throw badArgument('local and atLeast exclude each other');
    call.a = Consistency.AT_LEAST;
    call.b = checkInteger('atLeast', atLeast) > core.revision ? atLeast : core.revision;
  }
  return core.request(scope, call);
}

export async function get(core: Core, scope: Scope, path: string, options: ReadOptions = {}): Promise<Node> {
  const op = options.withData === false ? Op.STAT : Op.GET;
  const { revision, result } = await read(core, scope, op, [checkPath(path)], options);
  return decodeNode(path, revision, result);
}

export async function list(core: Core, scope: Scope, path: string, options: ReadOptions): Promise<Listing> {
  const flags = Flag.WITH_STAT | (options.withData === false ? 0 : Flag.WITH_DATA);
  const prefix = checkPath(path).replace(/\/?$/, '/');
  for (let listing: Listing = { revision: 0n, children: [] }; ;) {
    const last = listing.children.at(-1);
    const body = [path, flags, null, [], last ? baseName(last.path) : null, 0, listing.revision];
    const consistency = last ? { atLeast: listing.revision } : options;
    try {
      const { revision, result } = await read(core, scope, Op.LIST, body, consistency);
      listing.revision ||= revision;
      const page = result.skip(1).array();
      page.map((child) => listing.children.push(decodeNode(prefix + child.text(), listing.revision, child)));
      if (!result.boolean()) return listing;
    } catch (error) {
      if (!last || !is(error, 'CONFLICT')) throw error;
      listing = { revision: 0n, children: [] }; // the member has dropped that revision
    }
  }
}
