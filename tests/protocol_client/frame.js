// Encodes and decodes frames ("Frames" in docs/reference/protocol.md).
'use strict';

const msgpack = require('./msgpack');
const { xxh3 } = require('./xxh3');

const HEADER_BYTES = 16;
const MAX_BODY_BYTES = 2 << 20;
const MAGIC = 0x5359;
const VERSION = 1;

function checksum(header, body) {
	return Number(xxh3(body, xxh3(header.subarray(0, 12))) & 0xffffffffn);
}

// Puts a header before the encoded BODY.
function wrapBody(type, body) {
	const header = Buffer.alloc(HEADER_BYTES);
	header.writeUInt32BE(body.length, 0);
	header.writeUInt16BE(MAGIC, 4);
	header[6] = VERSION;
	header[7] = type;
	header.writeUInt32BE(checksum(header, body), 12);
	return Buffer.concat([header, body]);
}

function encodeFrame(type, fields) {
	return wrapBody(type, msgpack.encode(fields));
}

class FrameReader {
	#bytes = Buffer.alloc(0);

	// Yields [type, fields] for each frame that CHUNK completes.  Throws if a frame is invalid.
	*read(chunk) {
		this.#bytes = Buffer.concat([this.#bytes, chunk]);
		while (this.#bytes.length >= HEADER_BYTES) {
			const header = this.#bytes.subarray(0, HEADER_BYTES);
			const size = header.readUInt32BE(0);
			if (size > MAX_BODY_BYTES || header.readUInt16BE(4) !== MAGIC || header[6] !== VERSION)
				throw new RangeError('the frame header is invalid');
			const body = this.#bytes.subarray(HEADER_BYTES, HEADER_BYTES + size);
			if (body.length < size)
				return;
			if (header.readUInt32BE(12) !== checksum(header, body))
				throw new RangeError('the frame checksum is wrong');
			this.#bytes = this.#bytes.subarray(HEADER_BYTES + size);
			yield [header[7], msgpack.decode(body)];
		}
	}
}

module.exports = { MAX_BODY_BYTES, wrapBody, encodeFrame, FrameReader };
