// Counters: a decimal number in a node, to which the member adds.

import { badArgument, type CallOptions, checkPath } from './arguments';
import { Call, Op } from './call';
import type { Core } from './core';
import { ignoring } from './errors';
import { get, type ReadOptions } from './node';
import type { Scope } from './scope';
import { readResult } from './write';

const isInRange = (value: bigint) => value === BigInt.asIntN(64, value);

function parse(data: Buffer | null): bigint {
  if (!data) return 0n;
  const [, sign, digits] = /^[ \t\r\n]*(-?)0*(\d{1,19})[ \t\r\n]*$/.exec(data.toString('latin1')) ?? [];
  const value = digits === undefined ? undefined : BigInt(sign + digits);
  if (value === undefined || !isInRange(value)) throw badArgument("the node's data is not a 64-bit decimal number");
  return value;
}

/** A signed 64-bit number, stored in decimal in a node. It is 0 while the node is missing. */
export class Counter {
  readonly #core: Core;

  /** @internal */
  constructor(
    core: Core,
    readonly path: string,
  ) {
    this.#core = core;
  }

  /**
   * Adds atomically, and returns the sum. It fails with `BAD_ARGUMENT` if the node's data is not a number, or if the
   * sum overflows. Adding 0 is the same as `get`.
   */
  add(delta: number | bigint = 1, options: CallOptions = {}): Promise<bigint> {
    return this.#core.run({ name: 'add' }, this.path, options, async (scope) => {
      if (typeof delta === 'bigint' ? !isInRange(delta) : !Number.isSafeInteger(delta)) {
        throw badArgument('delta must be a signed 64-bit integer, and a bigint from 2^53 on');
      }
      if (!delta) return this.#read(scope, {});
      const body = [checkPath(this.path), 0, null, [], BigInt.asUintN(64, BigInt(delta))];
      const { result } = await this.#core.request(scope, Call.write(Op.ADD, body));
      return readResult(() => parse(result.bytes()));
    });
  }

  /** Returns the value. It fails with `BAD_ARGUMENT` if the node's data is not a number. */
  get(options: Omit<ReadOptions, 'withData'> = {}): Promise<bigint> {
    return this.#core.run({ name: 'get', keys: ['local', 'atLeast'] }, this.path, options, (scope) =>
      this.#read(scope, options),
    );
  }

  async #read(scope: Scope, options: ReadOptions): Promise<bigint> {
    const node = await get(this.#core, scope, this.path, options).catch(ignoring('NOT_FOUND'));
    return parse(node?.data ?? null);
  }
}
