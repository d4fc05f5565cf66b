// The MessagePack subset of docs/internals/protocol.md.

import { Decoder, Encoder } from '@msgpack/msgpack';
import { SynodError } from './errors';

export type Value = number | bigint | boolean | string | Uint8Array | null | readonly Value[];

const MAX_DEPTH = 8;
const encoder = new Encoder({ useBigInt64: true });
const decoder = new Decoder({ useBigInt64: true });

/** Prepares a number that may reach 2^32, which the encoder would otherwise write as a float. */
export function wide(value: number): number | bigint {
  return value < 2 ** 32 ? value : BigInt(value);
}

export function pack(fields: readonly Value[]): Buffer {
  return Buffer.from(encoder.encodeSharedRef(fields));
}

export function malformed(detail: string): SynodError {
  return new SynodError('BAD_MESSAGE', detail);
}

/**
 * Returns the end of the value at `at`. The decoder allocates whatever an array claims, and has no limit for
 * nesting, so it only gets bodies that have passed this scan.
 */
function scan(body: Buffer, at: number, depth: number): number {
  const head = body.readUInt8(at++);
  if (head < 0x80 || head === 0xc0 || head === 0xc2 || head === 0xc3) return at;
  if (head >= 0xcc && head <= 0xd3) return at + (1 << (head & 3));
  if (head >= 0xa0 && head <= 0xbf) return at + (head & 0x1f);
  if ((head >= 0xc4 && head <= 0xc6) || (head >= 0xd9 && head <= 0xdb)) {
    const width = 1 << (head - (head < 0xd9 ? 0xc4 : 0xd9));
    return at + width + body.readUIntBE(at, width);
  }
  if (head >> 4 !== 9 && head !== 0xdc && head !== 0xdd) throw malformed(`unexpected type byte ${head}`);
  if (depth === MAX_DEPTH) throw malformed('arrays are nested too deeply');
  const width = head < 0xdc ? 0 : 2 << (head & 1);
  let count = width ? body.readUIntBE(at, width) : head & 0x0f;
  for (at += width; count > 0; count--) at = scan(body, at, depth + 1);
  return at;
}

/** The decoder returns views of the body, which may be overwritten, and which a small value must not keep in memory. */
function copyBinaryValues(items: unknown[]): void {
  for (let index = 0; index < items.length; index++) {
    const item = items[index];
    if (Array.isArray(item)) copyBinaryValues(item);
    else if (item && typeof item === 'object') items[index] = Buffer.from(item as Uint8Array);
  }
}

export function unpack(body: Buffer): Fields {
  try {
    if (scan(body, 0, 0) !== body.length) throw malformed('the lengths do not match the body');
  } catch (error) {
    throw error instanceof SynodError ? error : malformed('the body is truncated');
  }
  const items = decoder.decode(body);
  if (!Array.isArray(items)) throw malformed('the body is not an array');
  copyBinaryValues(items);
  return new Fields(items);
}

/** Reads the fields of an array in order. A missing or nil field is empty, and one of another type is an error. */
export class Fields {
  #index = 0;

  constructor(readonly items: readonly unknown[] = []) {}

  get hasMore(): boolean {
    return this.#index < this.items.length;
  }

  peek(): unknown {
    return this.items[this.#index];
  }

  skip(count: number): this {
    this.#index += count;
    return this;
  }

  number(): number {
    return Number(this.#integer());
  }

  bigint(): bigint {
    return BigInt(this.#integer());
  }

  boolean(): boolean {
    const value = this.items[this.#index++] ?? false;
    return typeof value === 'boolean' ? value : this.#fail('a boolean');
  }

  text(): string {
    const value = this.items[this.#index++] ?? '';
    return typeof value === 'string' ? value : this.#fail('a string');
  }

  bytes(): Buffer | null {
    const value = this.items[this.#index++] ?? null;
    return value === null || Buffer.isBuffer(value) ? value : this.#fail('binary data');
  }

  array(): Fields {
    const value = this.items[this.#index++] ?? [];
    return Array.isArray(value) ? new Fields(value) : this.#fail('an array');
  }

  /** Decodes each remaining field, which must be an array. */
  map<T>(decode: (element: Fields) => T): T[] {
    const elements = [];
    while (this.hasMore) elements.push(decode(this.array()));
    return elements;
  }

  #integer(): number | bigint {
    const value = this.items[this.#index++] ?? 0;
    return (typeof value === 'number' || typeof value === 'bigint') && value >= 0 ? value : this.#fail('an integer');
  }

  #fail(expected: string): never {
    throw malformed(`field ${this.#index} is not ${expected}`);
  }
}
