// The checksum of a frame, computed by hash-wasm's WebAssembly build of xxHash.
//
// It calls that module directly: hash-wasm's own functions take a new seed only asynchronously, and each frame has one.

import { XXH3_MODULE } from './xxh3-module';

/** The functions pass their data through one buffer in the module's memory. */
interface Xxh3 {
  memory: { buffer: ArrayBuffer };
  Hash_GetBuffer: () => number;
  /** Takes the seed, little-endian. */
  Hash_Init: () => void;
  Hash_Update: (size: number) => void;
  /** Leaves the hash, big-endian. */
  Hash_Final: () => void;
}

/** TypeScript has these types only for browsers. */
declare const WebAssembly: {
  Module: new (code: Uint8Array) => object;
  Instance: new (module: object) => { exports: Xxh3 };
};

const BUFFER_BYTES = 16 << 10;
const xxh3 = new WebAssembly.Instance(new WebAssembly.Module(Buffer.from(XXH3_MODULE, 'base64'))).exports;
const buffer = new Uint8Array(xxh3.memory.buffer, xxh3.Hash_GetBuffer(), BUFFER_BYTES);
const view = new DataView(buffer.buffer, buffer.byteOffset);

/** Returns the checksum of a frame that begins with `header`, as a signed integer. */
export function checksum(header: Uint8Array, body: Uint8Array): number {
  view.setBigUint64(0, 0n);
  xxh3.Hash_Init();
  for (let at = 0; at < 12; at++) buffer[at] = header[at]!;
  xxh3.Hash_Update(12);
  xxh3.Hash_Final();

  view.setBigUint64(0, view.getBigUint64(0), true);
  xxh3.Hash_Init();
  for (let at = 0; at < body.length; at += BUFFER_BYTES) {
    const chunk = body.length > BUFFER_BYTES ? body.subarray(at, at + BUFFER_BYTES) : body;
    buffer.set(chunk);
    xxh3.Hash_Update(chunk.length);
  }
  xxh3.Hash_Final();
  return view.getInt32(4);
}
