// Conditions of writes and transactions.

import { badArgument, checkInteger, checkKeys, checkPath, type Data, toBytes } from './arguments';
import type { Node } from './node';
import type { Value } from './pack';

const FIELDS = { version: 2, created: 3, modified: 4, owner: 5, childrenVersion: 7, children: 8 };
const RELATIONS = { '==': 1, '!=': 2, '<': 3, '>': 4 };
const [EXISTS, DATA, TOKEN, EQUAL] = [1, 6, 9, 1];

/** The condition that a lock's grant or a claim still lasts, or the write fails with `FENCED`. Any client can use it. */
export interface Guard {
  /** The path of the lock or the item. */
  readonly path: string;
  readonly token: bigint;
}

/**
 * Must hold for a write, which otherwise fails with `CONFLICT`, or selects the branch of a transaction. In a write,
 * `path` defaults to the node that is written. Of a missing node, only `{ exists: false }` holds.
 */
export type Condition =
  | Guard
  | { path?: string; exists: boolean }
  | { path?: string; data: Data }
  | { path?: string; field: keyof typeof FIELDS; is?: keyof typeof RELATIONS; value: number | bigint }
  /** The node has not been written or deleted since it was read. */
  | { unchanged: Pick<Node, 'path' | 'modified'> };

export type Conditions = Condition | readonly Condition[];

function encode(condition: Condition): Value[] {
  if (typeof condition !== 'object' || condition === null) throw badArgument('a condition must be an object');
  if ('unchanged' in condition) {
    checkKeys(condition, ['unchanged']);
    return encode({
      path: checkPath(condition.unchanged.path),
      field: 'modified',
      value: condition.unchanged.modified,
    });
  }
  const path = condition.path === undefined ? null : checkPath(condition.path);
  const row = (keys: string[], kind: number, value: Value, relation = EQUAL) => {
    checkKeys(condition, ['path'], keys);
    return [kind, relation, path, value];
  };
  if ('token' in condition) return row(['token'], TOKEN, checkInteger('token', condition.token));
  if ('exists' in condition && typeof condition.exists !== 'boolean') throw badArgument('exists must be a boolean');
  if ('exists' in condition) return row(['exists'], EXISTS, condition.exists ? 1 : 0);
  if ('data' in condition) return row(['data'], DATA, toBytes(condition.data));
  const { field, is = '==', value } = condition;
  if (!Object.hasOwn(FIELDS, field) || !Object.hasOwn(RELATIONS, is)) {
    throw badArgument('a condition has token, exists, data, unchanged, or a known field and relation');
  }
  return row(['field', 'is', 'value'], FIELDS[field], checkInteger('value', value), RELATIONS[is]);
}

export function encodeConditions(conditions: Conditions = []): Value[] {
  return Array.isArray(conditions) ? conditions.map(encode) : [encode(conditions as Condition)];
}
