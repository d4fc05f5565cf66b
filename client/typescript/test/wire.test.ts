// The codec against the vectors and tables of docs/internals/protocol.md.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { test } from 'node:test';
import { Call, decodeResponse, Op } from '../dist/call';
import { isRetry, SynodError } from '../dist/errors';
import { encodeFrame, Frame, FrameReader, MAX_BODY_BYTES } from '../dist/frame';
import { type Fields, pack, unpack, type Value } from '../dist/pack';
import { mutator } from './support';

const page = fs.readFileSync('docs/internals/protocol.md', 'utf8');

/** Parses the page's notation for a decoded frame. */
function parseValue(tokens: string[]): Value {
  const token = tokens.shift()!;
  if (token.startsWith('x"')) return Buffer.from(token.slice(2, -1), 'hex');
  if (token.startsWith('b"')) return Buffer.from(JSON.parse(token.slice(1)) as string);
  if (token !== '[') return token === 'nil' ? null : (JSON.parse(token) as Value);
  const items = [];
  while (tokens[0] !== ']') items.push(parseValue(tokens));
  tokens.shift();
  return items;
}

const vectors = [...page.matchAll(/^[AB][<>] (\w+) (.*)\n((?: +[0-9a-f ]+\n)+)/gm)].map(([line, name, text, hex]) => ({
  line,
  type: Frame[name as keyof typeof Frame],
  fields: parseValue(text!.match(/[bx]?"(?:\\.|[^"\\])*"|\w+|[[\]]/g)!) as Value[],
  bytes: Buffer.from(hex!.replace(/\s/g, ''), 'hex'),
}));

function read(bytes: Buffer) {
  const reader = new FrameReader();
  reader.push(bytes);
  return reader.next();
}

test('every vector is encoded, and decoded from single bytes', () => {
  assert.equal(vectors.length, page.match(/^[AB][<>] /gm)?.length);
  const reader = new FrameReader();
  for (const { line, type, fields, bytes } of vectors) {
    assert.deepEqual(encodeFrame(type, pack(fields)), bytes, line);
    const messages = [...bytes].flatMap((byte) => (reader.push(Buffer.of(byte)), reader.next() ?? []));
    assert.deepEqual(
      messages.map((message) => [message.type, message.fields.items]),
      [[type, fields]],
      line,
    );
    assert.throws(() => read(Buffer.from([...bytes.subarray(0, -1), bytes.at(-1)! ^ 1])), /checksum/, line);
  }
});

test('long bodies have the checksums of the page', () => {
  const checksums = [...page.matchAll(/`([0-9a-f]{8})`\s+for\s+([\d,]*\d)/g)];
  assert.notEqual(checksums.length, 0);
  for (const [line, checksum, size] of checksums) {
    const body = Buffer.alloc(Number(size!.replace(',', ''))).map((_, index) => index % 251);
    assert.equal(encodeFrame(Frame.REQUEST, body).toString('hex', 12, 16), checksum, line);
  }
});

test('readers that take turns keep their values, wherever the chunks end', () => {
  const values = [0, 5, 70_000, 3, MAX_BODY_BYTES - 6, 40].map((size) => randomBytes(size));
  for (const step of [7, 1000, 65_536, 5_000_000]) {
    const sides = [values, values.toReversed()].map((sent) => ({
      sent,
      stream: Buffer.concat(sent.map((value) => encodeFrame(Frame.EVENT, pack([value])))),
      reader: new FrameReader(),
      received: [] as Fields[],
    }));
    for (let at = 0; at < sides[0]!.stream.length; at += step) {
      for (const { stream, reader, received } of sides) {
        reader.push(stream.subarray(at, at + step));
        for (let message; (message = reader.next());) received.push(message.fields);
      }
    }
    for (const { sent, received } of sides) {
      assert.ok(
        sent.every((value, index) => received[index]?.bytes()?.equals(value)),
        `chunks of ${step} bytes`,
      );
    }
  }
});

test('errors have the names and classes of the page', () => {
  const rows = [...page.matchAll(/^\| (\d+) \| (\w+) \| (final|retry|session|connection) \|/gm)];
  assert.notEqual(rows.length, 0);
  for (const [line, errno, name, type] of rows) {
    const error = new SynodError(Number(errno));
    assert.equal(isRetry(error), type === 'retry', line);
    assert.ok([name, `${name}_OUTCOME`, 'OTHER'].includes(error.code), line);
  }
});

test('integers keep all 64 bits', () => {
  const integers = [2n ** 32n, 2n ** 53n + 1n, 2n ** 64n - 1n];
  const fields = unpack(pack(integers));
  assert.deepEqual(
    integers.map(() => fields.bigint()),
    integers,
  );
  const call = Object.assign(new Call(Op.PUT, []), { xid: 2 ** 32, a: 2 ** 40, b: 2 ** 40 - 1 });
  assert.deepEqual(read(call.encode())?.fields.items, [2n ** 32n, Op.PUT, 2n ** 40n, 2n ** 40n - 1n, []]);
});

test('nested arrays cannot allocate what they claim', () => {
  for (const hex of ['dcffff'.repeat(600_000), 'ddffffffff00', '91'.repeat(9) + '00', '91cb0000000000000000', '9180']) {
    assert.throws(() => unpack(Buffer.from(hex, 'hex')), { code: 'BAD_MESSAGE' });
  }
});

test('a mutated body with a valid checksum is decoded or gives BAD_MESSAGE', () => {
  const mutate = mutator(1);
  const outcomes = new Set();
  for (const { type, bytes } of Array.from({ length: 100 }, () => vectors).flat()) {
    try {
      decodeResponse(read(encodeFrame(type, mutate(bytes.subarray(16))))!.fields.skip(1));
      outcomes.add('decoded');
    } catch (error) {
      outcomes.add(error instanceof SynodError ? error.code : error);
    }
  }
  assert.deepEqual(outcomes, new Set(['decoded', 'BAD_MESSAGE']));
});
