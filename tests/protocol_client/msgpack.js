// The subset of MessagePack that the protocol uses: nil, bool, unsigned integer, str, bin (Buffer) and array.
// Integers are encoded from Number or BigInt and always decoded as BigInt, so 64-bit ids stay exact.
'use strict';

const NIL = 0xc0, FALSE = 0xc2, TRUE = 0xc3;
const MAX_DEPTH = 8;

// A type's tag holds a number (the value or a length) below `fixLimit`; otherwise the number follows in `sizes[tag]` bytes.
const UINT = { fixTag: 0x00, fixLimit: 128, sizes: new Map([[0xcc, 1], [0xcd, 2], [0xce, 4], [0xcf, 8]]) };
const STR = { fixTag: 0xa0, fixLimit: 32, sizes: new Map([[0xd9, 1], [0xda, 2], [0xdb, 4]]) };
const BIN = { fixTag: 0x00, fixLimit: 0, sizes: new Map([[0xc4, 1], [0xc5, 2], [0xc6, 4]]) };
const ARRAY = { fixTag: 0x90, fixLimit: 16, sizes: new Map([[0xdc, 2], [0xdd, 4]]) };

function encodeHead(type, number) {
	const bytes = Buffer.alloc(8);
	bytes.writeBigUInt64BE(BigInt(number));
	if (number < type.fixLimit)
		return Buffer.of(type.fixTag + Number(number));
	const [tag, size] = [...type.sizes].find(([, size]) => number < 2 ** (8 * size));
	return Buffer.of(tag, ...bytes.subarray(8 - size));
}

function encode(value) {
	if (value === null)
		return Buffer.of(NIL);
	if (typeof value === 'boolean')
		return Buffer.of(value ? TRUE : FALSE);
	if (typeof value === 'bigint' || Number.isSafeInteger(value))
		return encodeHead(UINT, value);
	if (typeof value === 'string')
		return Buffer.concat([encodeHead(STR, Buffer.byteLength(value)), Buffer.from(value)]);
	if (Buffer.isBuffer(value))
		return Buffer.concat([encodeHead(BIN, value.length), value]);
	if (Array.isArray(value))
		return Buffer.concat([encodeHead(ARRAY, value.length), ...value.map(encode)]);
	throw new TypeError(`cannot encode ${value} as MessagePack`);
}

class Decoder {
	constructor(bytes) {
		this.bytes = bytes;
		this.offset = 0;
	}

	take(size) {
		if (size > this.bytes.length - this.offset)
			throw new RangeError('the MessagePack value is truncated');
		this.offset += size;
		return this.bytes.subarray(this.offset - size, this.offset);
	}

	head(tag) {
		for (const type of [UINT, STR, BIN, ARRAY]) {
			if (tag >= type.fixTag && tag < type.fixTag + type.fixLimit)
				return [type, BigInt(tag - type.fixTag)];
			if (type.sizes.has(tag))
				return [type, this.take(type.sizes.get(tag)).reduce((sum, byte) => sum << 8n | BigInt(byte), 0n)];
		}
		throw new RangeError(`unexpected MessagePack tag 0x${tag.toString(16)}`);
	}

	value(depth) {
		const [tag] = this.take(1);
		if (tag === NIL)
			return null;
		if (tag === FALSE || tag === TRUE)
			return tag === TRUE;
		const [type, number] = this.head(tag);
		if (type === UINT)
			return number;
		if (type === STR)
			return this.take(Number(number)).toString();
		if (type === BIN)
			return Buffer.from(this.take(Number(number)));
		if (depth === MAX_DEPTH)
			throw new RangeError('the MessagePack arrays are nested too deeply');
		const items = [];
		while (items.length < number)
			items.push(this.value(depth + 1));
		return items;
	}
}

function decode(bytes) {
	const decoder = new Decoder(bytes);
	const value = decoder.value(0);
	if (decoder.offset !== bytes.length)
		throw new RangeError('bytes follow the MessagePack value');
	return value;
}

module.exports = { encode, decode };
