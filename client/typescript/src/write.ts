// Writes and transactions.

import { badArgument, type CallOptions, checkInteger, checkKeys, checkPath, type Data, toBytes } from './arguments';
import { Call, Flag, Op, type Response } from './call';
import { type Conditions, encodeConditions } from './condition';
import type { Core } from './core';
import { about, SynodError } from './errors';
import { decodeNode, KINDS, type Node } from './node';
import type { Fields, Value } from './pack';
import type { Scope } from './scope';
import type { SessionState } from './session';

export interface SetOptions {
  if?: Conditions;
  /** Returns the node as it was before the write, in `Result.node`. */
  previous?: boolean;
}

/** At most one option may give the node a lifetime. Without one, an existing node keeps its own. */
export interface PutOptions extends SetOptions {
  /** Creates missing parents. */
  parents?: boolean;
  /** The node ends with the client's session. */
  ephemeral?: boolean;
  /** The node ends with the lease that has this ID. */
  lease?: bigint;
  /** The node ends when it has no children and was not written for this long. */
  ttlMs?: number;
  /** The node ends about a minute after its last child. */
  container?: boolean;
}

export interface CreateOptions extends PutOptions {
  /** Appends an increasing number to the path. */
  sequential?: boolean;
}

export interface DeleteOptions extends SetOptions {
  recursive?: boolean;
}

/** An operation of a transaction. `get` fails it if the node is missing, and `check` unless its conditions hold. */
export type Operation = { path: string } & (
  | { op: 'get' }
  | { op: 'check'; if: Conditions }
  | ({ op: 'create'; data: Data } & CreateOptions)
  | ({ op: 'set'; data: Data } & SetOptions)
  | ({ op: 'put'; data: Data } & PutOptions)
  | ({ op: 'delete' } & DeleteOptions)
);

export interface Result {
  revision: bigint;
  /** Includes the number that `sequential` has appended. */
  path: string;
  /** The new version of a node that was written. */
  version: number;
  /** The number of deleted nodes. */
  deleted: number;
  /** The result of `get`, or with `previous` the node if it existed. */
  node?: Node;
}

/** Runs `then` if all conditions hold, and otherwise `else`. The branch runs in one revision. */
export interface Transaction {
  if?: Conditions;
  then?: readonly Operation[];
  else?: readonly Operation[];
}

export interface TransactionResult {
  revision: bigint;
  /** The conditions held, so `then` ran. */
  succeeded: boolean;
  /** One for each operation of the branch that ran. */
  results: Result[];
}

const PUT_KEYS = ['if', 'previous', 'parents', 'ephemeral', 'lease', 'ttlMs', 'container'];

export const OPERATIONS = {
  get: { name: 'get', op: Op.GET, hasData: false, keys: [] },
  check: { name: 'check', op: Op.CHECK, hasData: false, keys: ['if'] },
  create: { name: 'create', op: Op.CREATE, hasData: true, keys: [...PUT_KEYS, 'sequential'] },
  set: { name: 'set', op: Op.SET, hasData: true, keys: ['if', 'previous'] },
  put: { name: 'put', op: Op.PUT, hasData: true, keys: PUT_KEYS },
  delete: { name: 'delete', op: Op.DELETE, hasData: false, keys: ['if', 'previous', 'recursive'] },
};

export type WriteOptions = CreateOptions & DeleteOptions & CallOptions;

export function encodeBody(path: string, data: Data, options: WriteOptions): Value[] {
  const { sequential, parents, recursive, previous, ephemeral, lease, ttlMs, container } = options;
  const flags =
    (sequential ? Flag.SEQUENTIAL : 0) |
    (parents ? Flag.PARENTS : 0) |
    (recursive ? Flag.RECURSIVE : 0) |
    (previous ? Flag.PREVIOUS : 0);
  const body: Value[] = [checkPath(path), flags, toBytes(data), encodeConditions(options.if)];
  const lifetimes = [
    ephemeral && 'ephemeral',
    lease !== undefined && 'leased',
    ttlMs !== undefined && 'ttl',
    container && 'container',
  ] as const;
  const [kind, other] = lifetimes.filter((name) => name !== false && name !== undefined);
  if (other) throw badArgument(`a node cannot be both ${kind} and ${other}`);
  if (kind) body.push(KINDS.indexOf(kind), checkInteger('lease', lease ?? 0), checkInteger('ttlMs', ttlMs ?? 0));
  return body;
}

/** Reports a malformed result of a write without claiming that nothing has changed. */
export function readResult<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw new SynodError('UNKNOWN_OUTCOME', '', error);
  }
}

function decodeResult(op: number, path: string, revision: bigint, fields: Fields): Result {
  const result: Result = { revision, path, version: 0, deleted: 0 };
  if (op === Op.DELETE) {
    result.deleted = fields.number();
  } else if (op !== Op.GET) {
    result.version = fields.number();
    result.path = fields.text() || path;
    fields.skip(1);
  }
  const node = op === Op.GET ? fields : fields.array();
  if (node.hasMore) result.node = decodeNode(path, revision, node);
  return result;
}

/** Executes a write in a session, or in any. */
export async function write(core: Core, scope: Scope, op: number, body: Value[], session?: SessionState) {
  const { revision, result, error } = await core.exchange(scope, Call.write(op, body, session));
  if (error) throw error;
  return readResult(() => decodeResult(op, body[0] as string, revision, result));
}

function blame(error: unknown, branch: 'then' | 'else', index: number, path = ''): unknown {
  const named = about(`operation ${index} of ${branch}`, path, error);
  if (named instanceof SynodError) named.failedOperation = { branch, index };
  return named;
}

type Branch = [op: number, body: Value[]][];

export function encodeBranch(transaction: Transaction, branch: 'then' | 'else'): Branch {
  return (transaction[branch] ?? []).map((operation, index) => {
    try {
      if (!Object.hasOwn(OPERATIONS, operation.op)) throw badArgument(`unknown operation "${operation.op}"`);
      const { op, keys, hasData } = OPERATIONS[operation.op];
      checkKeys(operation, ['op', 'path'], hasData ? ['data'] : [], keys);
      return [
        op,
        encodeBody(operation.path, hasData ? (operation as { data: Data }).data : null, operation as WriteOptions),
      ];
    } catch (error) {
      throw blame(error, branch, index);
    }
  });
}

export async function transact(core: Core, scope: Scope, transaction: Transaction): Promise<TransactionResult> {
  checkKeys(transaction, ['if', 'then', 'else']);
  const branches = { then: encodeBranch(transaction, 'then'), else: encodeBranch(transaction, 'else') };
  const call = Call.write(Op.TXN, [encodeConditions(transaction.if), branches.then, branches.else]);
  return decodeTransaction(await core.exchange(scope, call), branches);
}

export function decodeTransaction(response: Response, branches: Record<'then' | 'else', Branch>): TransactionResult {
  const { revision, result, error } = response;
  const branch = readResult(() => result.boolean()) ? 'then' : 'else';
  const index = result.peek();
  if (error && typeof index === 'number') {
    const failure = Object.assign(new SynodError(error.errno, result.skip(2).text()), { revision });
    throw blame(failure, branch, index, branches[branch][index]?.[1][0] as string | undefined);
  }
  if (error) throw error;
  return readResult(() => {
    const entries = result.skip(1).array();
    const next = () => entries.array().skip(1).array();
    const results = branches[branch].map(([op, [path]]) => decodeResult(op, path as string, revision, next()));
    return { revision, succeeded: branch === 'then', results };
  });
}
