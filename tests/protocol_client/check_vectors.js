// Checks the codec against the test vectors and the error table.  Usage: node check_vectors.js docs/reference/protocol.md
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const { Code, errorClass } = require('./errors');
const { wrapBody, encodeFrame, FrameReader } = require('./frame');
const msgpack = require('./msgpack');
const { Frame } = require('./protocol');

const page = fs.readFileSync(process.argv[2], 'utf8');

// Parses the page's notation for a decoded frame.
function parseValue(tokens) {
	const token = tokens.shift();
	if (token === '[') {
		const items = [];
		while (tokens[0] !== ']')
			items.push(parseValue(tokens));
		tokens.shift();
		return items;
	}
	if (token.startsWith('x"'))
		return Buffer.from(token.slice(2, -1), 'hex');
	if (token.startsWith('b"'))
		return Buffer.from(JSON.parse(token.slice(1)));
	if (/^\d/.test(token))
		return BigInt(token);
	return token === 'nil' ? null : JSON.parse(token);
}

function checkFrame([line, name, text, hex]) {
	const fields = parseValue(text.match(/[bx]?"(?:\\.|[^"\\])*"|\w+|[[\]]/g));
	const bytes = Buffer.from(hex.replace(/\s/g, ''), 'hex');
	assert.deepEqual(encodeFrame(Frame[name], fields), bytes, line);

	const reader = new FrameReader();
	assert.deepEqual([...bytes].flatMap((byte) => [...reader.read(Buffer.of(byte))]), [[Frame[name], fields]], line);

	bytes[bytes.length - 1] ^= 1;
	assert.throws(() => [...reader.read(bytes)], /checksum/, line);
}

const frames = [...page.matchAll(/^[AB][<>] (\w+) (.*)\n((?: +[0-9a-f ]+\n)+)/gm)];
assert.equal(frames.length, page.match(/^[AB][<>] /gm).length);
frames.forEach(checkFrame);

const checksums = [...page.matchAll(/`([0-9a-f]{8})`\s+for\s+([\d,]*\d)/g)];
assert.notEqual(checksums.length, 0);
for (const [line, checksum, size] of checksums) {
	const body = Buffer.alloc(Number(size.replace(',', ''))).map((_, index) => index % 251);
	assert.equal(wrapBody(Frame.REQUEST, body).toString('hex', 12, 16), checksum, line);
}

const errors = [...page.matchAll(/^\| (\d+) \| (\w+) \| (final|retry|session|connection) \|/gm)];
assert.notEqual(errors.length, 0);
for (const [line, number, name, type] of errors) {
	assert.equal(errorClass(Number(number)), type, line);
	assert.equal(Code[name] ?? Number(number), Number(number), line);
}

const integers = [2n ** 32n, 2n ** 53n + 1n, 2n ** 64n - 1n];
assert.deepEqual(msgpack.decode(msgpack.encode(integers)), integers);

console.log(`ok: ${frames.length} frames, ${checksums.length} checksums, ${errors.length} errors`);
