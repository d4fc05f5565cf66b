// The frames of docs/internals/protocol.md: a header of 16 bytes with a checksum, and a body.

import { checksum } from './checksum';
import { type Fields, malformed, unpack } from './pack';

export const Frame = {
  HELLO: 1,
  REFUSED: 2,
  PING: 3,
  PONG: 4,
  REQUEST: 10,
  RESPONSE: 11,
  KEEPALIVE: 12,
  ALIVE: 13,
  EVENT: 14,
  ENDED: 15,
  MOVE: 16,
  PROGRESS: 17,
} as const;

export const MAX_BODY_BYTES = 2 << 20;
const HEADER_BYTES = 16;
const MAGIC = 0x535901; // with the version of the framing
const KNOWN_TYPES = new Set<number>(Object.values(Frame));

export interface Message {
  type: number;
  fields: Fields;
  size: number;
}

/** Returns a frame whose body is `head` followed by `rest`. */
export function encodeFrame(type: number, head: Uint8Array, rest?: Uint8Array): Buffer {
  const size = head.length + (rest?.length ?? 0);
  const frame = Buffer.allocUnsafe(HEADER_BYTES + size);
  frame.writeUInt32BE(size, 0);
  frame.writeUInt32BE((MAGIC << 8) | type, 4);
  frame.writeUInt32BE(0, 8);
  frame.set(head, HEADER_BYTES);
  if (rest) frame.set(rest, HEADER_BYTES + head.length);
  frame.writeInt32BE(checksum(frame, frame.subarray(HEADER_BYTES)), 12);
  return frame;
}

/** Joins the chunks of a frame. All readers share it: a new buffer would cost more than the copy. */
let joined = Buffer.alloc(0);

/** Splits a byte stream into verified messages, and skips those of unknown types. */
export class FrameReader {
  readonly #chunks: Buffer[] = [];
  #size = 0;

  push(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
  }

  next(): Message | undefined {
    while (this.#size >= HEADER_BYTES) {
      const header = this.#peek(HEADER_BYTES);
      const size = header.readUInt32BE(0);
      if (header.readUIntBE(4, 3) !== MAGIC || size > MAX_BODY_BYTES) {
        throw malformed("a header is not one of Synod's client protocol");
      }
      if (this.#size < HEADER_BYTES + size) break;
      const frame = this.#peek(HEADER_BYTES + size);
      const body = frame.subarray(HEADER_BYTES, HEADER_BYTES + size);
      if (frame.readInt32BE(12) !== checksum(frame, body)) throw malformed('wrong checksum');
      this.#drop(HEADER_BYTES + size);
      const type = frame.readUInt8(7);
      if (KNOWN_TYPES.has(type)) return { type, fields: unpack(body), size };
    }
    return undefined;
  }

  /** Returns a buffer that begins with the first `size` bytes. The next call of any reader may overwrite it. */
  #peek(size: number): Buffer {
    const first = this.#chunks[0]!;
    if (first.length >= size) return first;
    if (joined.length < size) joined = Buffer.allocUnsafeSlow(Math.min(2 * size, HEADER_BYTES + MAX_BODY_BYTES));
    for (let at = 0, index = 0; at < size; index++) at += this.#chunks[index]!.copy(joined, at, 0, size - at);
    return joined;
  }

  #drop(size: number): void {
    const chunks = this.#chunks;
    this.#size -= size;
    let count = 0;
    while (count < chunks.length && chunks[count]!.length <= size) size -= chunks[count++]!.length;
    if (count > 0) chunks.splice(0, count);
    if (size > 0) chunks[0] = chunks[0]!.subarray(size);
  }
}
