// XXH3_64bits_withSeed, as specified in xxhash_spec.md of xxHash 0.8.  It uses BigInt, so it is exact but slow.
'use strict';

const PRIME32_1 = 0x9e3779b1n;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const PRIME_MX1 = 0x165667919e3779f9n;
const PRIME_MX2 = 0x9fb21c651e98df25n;
const SECRET = Buffer.from(
	'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
	'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
	'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
	'170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e', 'hex');
const STRIPE_BYTES = 64;
const BLOCK_STRIPES = 16;

const u64 = (x) => BigInt.asUintN(64, x);
const low32 = (x) => x & 0xffffffffn;
const read32 = (bytes, offset) => BigInt(bytes.readUInt32LE(offset));
const read64 = (bytes, offset) => bytes.readBigUInt64LE(offset);
const rotate = (x, bits) => u64(x << bits) | (x >> (64n - bits));
const xorShift = (x, bits) => x ^ (x >> bits);

function swapBytes(x) {
	const bytes = Buffer.alloc(8);
	bytes.writeBigUInt64LE(x);
	return bytes.readBigUInt64BE();
}

function multiplyFold(a, b) {
	const product = a * b;
	return u64(product) ^ (product >> 64n);
}

function avalanche(x) {
	return xorShift(u64(xorShift(u64(x), 37n) * PRIME_MX1), 32n);
}

function avalancheXxh64(x) {
	x = u64(xorShift(u64(x), 33n) * PRIME64_2);
	return xorShift(u64(xorShift(x, 29n) * PRIME64_3), 32n);
}

function hashUpTo3(input, seed) {
	const size = input.length;
	if (size === 0)
		return avalancheXxh64(seed ^ read64(SECRET, 56) ^ read64(SECRET, 64));
	const combined = (input[size - 1] | size << 8 | input[0] << 16 | input[size >> 1] << 24) >>> 0;
	return avalancheXxh64(((read32(SECRET, 0) ^ read32(SECRET, 4)) + seed) ^ BigInt(combined));
}

function hashUpTo8(input, seed) {
	const combined = read32(input, input.length - 4) | read32(input, 0) << 32n;
	let x = u64((read64(SECRET, 8) ^ read64(SECRET, 16)) - (seed ^ swapBytes(low32(seed)))) ^ combined;
	x = u64((x ^ rotate(x, 49n) ^ rotate(x, 24n)) * PRIME_MX2);
	x = u64((x ^ ((x >> 35n) + BigInt(input.length))) * PRIME_MX2);
	return xorShift(x, 28n);
}

function hashUpTo16(input, seed) {
	const low = u64((read64(SECRET, 24) ^ read64(SECRET, 32)) + seed) ^ read64(input, 0);
	const high = u64((read64(SECRET, 40) ^ read64(SECRET, 48)) - seed) ^ read64(input, input.length - 8);
	return avalanche(BigInt(input.length) + swapBytes(low) + high + multiplyFold(low, high));
}

function mix(input, offset, secretOffset, seed) {
	return multiplyFold(read64(input, offset) ^ u64(read64(SECRET, secretOffset) + seed),
		read64(input, offset + 8) ^ u64(read64(SECRET, secretOffset + 8) - seed));
}

function hashUpTo128(input, seed) {
	let sum = BigInt(input.length) * PRIME64_1;
	for (let i = 0; i * 32 < input.length; i++)
		sum += mix(input, i * 16, i * 32, seed) + mix(input, input.length - i * 16 - 16, i * 32 + 16, seed);
	return avalanche(sum);
}

function hashUpTo240(input, seed) {
	let sum = BigInt(input.length) * PRIME64_1;
	for (let i = 0; i < 8; i++)
		sum += mix(input, i * 16, i * 16, seed);
	sum = avalanche(sum);
	for (let i = 8; i < input.length >> 4; i++)
		sum += mix(input, i * 16, (i - 8) * 16 + 3, seed);
	return avalanche(sum + mix(input, input.length - 16, 119, seed));
}

function deriveSecret(seed) {
	const secret = Buffer.alloc(SECRET.length);
	for (let offset = 0; offset < SECRET.length; offset += 8)
		secret.writeBigUInt64LE(u64(read64(SECRET, offset) + (offset % 16 ? -seed : seed)), offset);
	return secret;
}

function accumulate(lanes, input, offset, secret, secretOffset) {
	for (let i = 0; i < 8; i++) {
		const word = read64(input, offset + i * 8);
		const keyed = word ^ read64(secret, secretOffset + i * 8);
		lanes[i ^ 1] += word;
		lanes[i] += low32(keyed) * (keyed >> 32n);
	}
}

function scramble(lanes, secret) {
	for (let i = 0; i < 8; i++)
		lanes[i] = (xorShift(lanes[i], 47n) ^ read64(secret, secret.length - STRIPE_BYTES + i * 8)) * PRIME32_1;
}

function hashLarge(input, seed) {
	const secret = deriveSecret(seed);
	const lanes = BigUint64Array.of(PRIME32_3, PRIME64_1, PRIME64_2, PRIME64_3, PRIME64_4, PRIME32_2, PRIME64_5, PRIME32_1);
	for (let stripe = 0; (stripe + 1) * STRIPE_BYTES < input.length; stripe++) {
		accumulate(lanes, input, stripe * STRIPE_BYTES, secret, stripe % BLOCK_STRIPES * 8);
		if ((stripe + 1) % BLOCK_STRIPES === 0)
			scramble(lanes, secret);
	}
	accumulate(lanes, input, input.length - STRIPE_BYTES, secret, secret.length - 71);
	let sum = BigInt(input.length) * PRIME64_1;
	for (let i = 0; i < 8; i += 2)
		sum += multiplyFold(lanes[i] ^ read64(secret, 11 + i * 8), lanes[i + 1] ^ read64(secret, 19 + i * 8));
	return avalanche(sum);
}

const VARIANTS = [[3, hashUpTo3], [8, hashUpTo8], [16, hashUpTo16], [128, hashUpTo128], [240, hashUpTo240], [Infinity, hashLarge]];

function xxh3(input, seed = 0n) {
	const [, hash] = VARIANTS.find(([maxBytes]) => input.length <= maxBytes);
	return hash(input, seed);
}

module.exports = { xxh3 };
