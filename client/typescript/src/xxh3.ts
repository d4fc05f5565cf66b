// XXH3_64bits_withSeed, as specified in xxhash_spec.md of xxHash 0.8. It computes with 32-bit halves, because
// BigInt would dominate the cost of a request.

const TWO_32 = 2 ** 32;

/** Returns the high half of an unsigned product. The float's rounding error is far below one half. */
function multiplyHigh(a: number, b: number): number {
  return (((a >>> 0) * (b >>> 0) - (Math.imul(a, b) >>> 0)) / TWO_32 + 0.5) >>> 0;
}

function swapBytes(x: number): number {
  return (x << 24) | ((x & 0xff00) << 8) | ((x >>> 8) & 0xff00) | (x >>> 24);
}

/** An unsigned 64-bit integer. */
export class Word {
  declare readonly high: number;
  declare readonly low: number;

  constructor(high: number, low: number) {
    this.high = high | 0;
    this.low = low | 0;
  }

  add(other: Word): Word {
    return carry(this.high + other.high, (this.low >>> 0) + (other.low >>> 0));
  }

  subtract(other: Word): Word {
    return carry(this.high - other.high, (this.low >>> 0) - (other.low >>> 0));
  }

  xor(other: Word): Word {
    return new Word(this.high ^ other.high, this.low ^ other.low);
  }

  shiftRight(bits: number): Word {
    if (bits >= 32) return new Word(0, this.high >>> (bits - 32));
    return new Word(this.high >>> bits, (this.low >>> bits) | (this.high << (32 - bits)));
  }

  xorShift(bits: number): Word {
    return this.xor(this.shiftRight(bits));
  }

  /** Rotates to the left by 1 to 31 bits. */
  rotate(bits: number): Word {
    const { high, low } = this;
    return new Word((high << bits) | (low >>> (32 - bits)), (low << bits) | (high >>> (32 - bits)));
  }

  multiply({ high, low }: Word): Word {
    const upper = multiplyHigh(this.low, low) + Math.imul(this.low, high) + Math.imul(this.high, low);
    return new Word(upper, Math.imul(this.low, low));
  }

  /** Returns the XOR of both halves of the 128-bit product. */
  multiplyFold({ high: c, low: d }: Word): Word {
    const { high: a, low: b } = this;
    const second = multiplyHigh(b, d) + (Math.imul(a, d) >>> 0) + (Math.imul(b, c) >>> 0);
    const third = multiplyHigh(a, d) + multiplyHigh(b, c) + (Math.imul(a, c) >>> 0) + Math.floor(second / TWO_32);
    return new Word(second ^ (multiplyHigh(a, c) + Math.floor(third / TWO_32)), Math.imul(b, d) ^ third);
  }
}

const carry = (high: number, low: number) => new Word(high + Math.floor(low / TWO_32), low);
const small = (low: number) => new Word(0, low);
const read = (view: DataView, at: number) => new Word(view.getInt32(at + 4, true), view.getInt32(at, true));
const secretPair = (at: number) => read(SECRET, at).xor(read(SECRET, at + 8));

const PRIME32_1 = small(0x9e3779b1);
const PRIME32_2 = small(0x85ebca77);
const PRIME32_3 = small(0xc2b2ae3d);
const PRIME64_1 = new Word(0x9e3779b1, 0x85ebca87);
const PRIME64_2 = new Word(0xc2b2ae3d, 0x27d4eb4f);
const PRIME64_3 = new Word(0x165667b1, 0x9e3779f9);
const PRIME64_4 = new Word(0x85ebca77, 0xc2b2ae63);
const PRIME64_5 = new Word(0x27d4eb2f, 0x165667c5);
const PRIME_MX1 = new Word(0x16566791, 0x9e3779f9);
const PRIME_MX2 = new Word(0x9fb21c65, 0x1e98df25);
const SECRET_HEX =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
  'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
  '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e';
const SECRET = new DataView(Uint8Array.from(Buffer.from(SECRET_HEX, 'hex')).buffer);
const FIRST_LANES = [PRIME32_3, PRIME64_1, PRIME64_2, PRIME64_3, PRIME64_4, PRIME32_2, PRIME64_5, PRIME32_1];

const avalanche = (x: Word) => x.xorShift(37).multiply(PRIME_MX1).xorShift(32);
const avalanche64 = (x: Word) => x.xorShift(33).multiply(PRIME64_2).xorShift(29).multiply(PRIME64_3).xorShift(32);

function hashUpTo3(input: DataView, size: number, seed: Word): Word {
  if (size === 0) return avalanche64(seed.xor(secretPair(56)));
  const bytes = input.getUint8(size - 1) | (size << 8) | (input.getUint8(0) << 16) | (input.getUint8(size >> 1) << 24);
  const { high, low } = read(SECRET, 0);
  const key = small(high ^ low).add(seed);
  return avalanche64(key.xor(small(bytes)));
}

function hashUpTo8(input: DataView, size: number, seed: Word): Word {
  const key = secretPair(8).subtract(new Word(seed.high ^ swapBytes(seed.low), seed.low));
  const x = key.xor(new Word(input.getInt32(0, true), input.getInt32(size - 4, true)));
  const y = x.xor(x.rotate(24).rotate(25)).xor(x.rotate(24)).multiply(PRIME_MX2);
  const z = y.xor(y.shiftRight(35).add(small(size)));
  return z.multiply(PRIME_MX2).xorShift(28);
}

function hashUpTo16(input: DataView, size: number, seed: Word): Word {
  const [head, tail] = [read(input, 0), read(input, size - 8)];
  const first = secretPair(24).add(seed).xor(head);
  const last = secretPair(40).subtract(seed).xor(tail);
  const swapped = new Word(swapBytes(first.low), swapBytes(first.high));
  return avalanche(small(size).add(swapped).add(last).add(first.multiplyFold(last)));
}

function mix(input: DataView, at: number, secretAt: number, seed: Word): Word {
  const first = read(input, at).xor(read(SECRET, secretAt).add(seed));
  return first.multiplyFold(read(input, at + 8).xor(read(SECRET, secretAt + 8).subtract(seed)));
}

function hashUpTo128(input: DataView, size: number, seed: Word): Word {
  let sum = small(size).multiply(PRIME64_1);
  for (let at = 0; 2 * at < size; at += 16) {
    sum = sum.add(mix(input, at, 2 * at, seed)).add(mix(input, size - at - 16, 2 * at + 16, seed));
  }
  return avalanche(sum);
}

function hashUpTo240(input: DataView, size: number, seed: Word): Word {
  let sum = small(size).multiply(PRIME64_1);
  for (let at = 0; at < 128; at += 16) sum = sum.add(mix(input, at, at, seed));
  sum = avalanche(sum);
  for (let at = 128; at + 16 <= size; at += 16) sum = sum.add(mix(input, at, at - 125, seed));
  return avalanche(sum.add(mix(input, size - 16, 119, seed)));
}

const seededSecret = new DataView(new ArrayBuffer(SECRET.byteLength));

/** Adds `count` stripes to one lane. The sums of at most 16 stripes are exact, so the carry can wait. */
function accumulate(value: Word, lane: number, input: DataView, at: number, secretAt: number, count: number): Word {
  let [high, low] = [value.high, value.low >>> 0];
  for (const end = at + 64 * count; at < end; at += 64, secretAt += 8) {
    const a = input.getInt32(at + 8 * lane, true) ^ seededSecret.getInt32(secretAt + 8 * lane, true);
    const b = input.getInt32(at + 8 * lane + 4, true) ^ seededSecret.getInt32(secretAt + 8 * lane + 4, true);
    low += (Math.imul(a, b) >>> 0) + input.getUint32(at + 8 * (lane ^ 1), true);
    high += multiplyHigh(a, b) + input.getUint32(at + 8 * (lane ^ 1) + 4, true);
  }
  return carry(high, low);
}

function hashLarge(input: DataView, size: number, seed: Word): Word {
  for (let at = 0; at < SECRET.byteLength; at += 8) {
    const { high, low } = at % 16 ? read(SECRET, at).subtract(seed) : read(SECRET, at).add(seed);
    seededSecret.setInt32(at, low, true);
    seededSecret.setInt32(at + 4, high, true);
  }
  const lanes = FIRST_LANES.map((value, lane) => {
    const key = read(seededSecret, 128 + 8 * lane);
    let at = 0;
    for (; at + 1024 < size; at += 1024) {
      value = accumulate(value, lane, input, at, 0, 16).xorShift(47).xor(key).multiply(PRIME32_1);
    }
    value = accumulate(value, lane, input, at, 0, (size - 1 - at) >> 6);
    return accumulate(value, lane, input, size - 64, 121, 1).xor(read(seededSecret, 11 + 8 * lane));
  });
  let sum = small(size).multiply(PRIME64_1);
  for (let lane = 0; lane < 8; lane += 2) sum = sum.add(lanes[lane]!.multiplyFold(lanes[lane + 1]!));
  return avalanche(sum);
}

export function xxh3(input: DataView, seed = small(0)): Word {
  const size = input.byteLength;
  if (size <= 16) return (size <= 3 ? hashUpTo3 : size <= 8 ? hashUpTo8 : hashUpTo16)(input, size, seed);
  return (size <= 128 ? hashUpTo128 : size <= 240 ? hashUpTo240 : hashLarge)(input, size, seed);
}
