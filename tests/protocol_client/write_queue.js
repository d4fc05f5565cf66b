// Numbers a session's writes and resends them until each has a final response ("Writing exactly once" in docs/reference/protocol.md).
'use strict';

const { Backoff } = require('./backoff');
const { Code, SynodError, errorClass } = require('./errors');
const { MAX_BODY_BYTES } = require('./frame');
const msgpack = require('./msgpack');
const { Op, Condition, equals } = require('./protocol');

const FILLER = { operation: Op.DELETE, body: ['/nothing', 0, null, [equals(Condition.CREATED, 2n ** 63n - 1n)]] };
const ENVELOPE_BYTES = 32; // the other fields of a REQUEST
const MAX_REFUSALS = 5;

class WriteQueue {
	lastSeq = 0n;
	#pending = new Map(); // by seq, in ascending order
	#connection = null;
	#backoff = new Backoff();
	#isResendDue = false;
	#onSessionError;

	constructor(onSessionError) {
		this.#onSessionError = onSessionError;
	}

	// Resolves with the write's final response.
	add(operation, body) {
		return new Promise((resolve) => {
			// An oversized frame would close every connection on which it is resent.
			if (msgpack.encode(body).length > MAX_BODY_BYTES - ENVELOPE_BYTES)
				throw new SynodError(Code.TOO_LARGE);
			const write = { seq: ++this.lastSeq, operation, body, resolve, copies: 0, refusals: 0 };
			this.#pending.set(write.seq, write);
			if (!this.#isResendDue)
				this.#send(write);
		});
	}

	// Sends all pending writes on CONNECTION, which must be bound to the session.
	resend(connection) {
		this.#connection = connection;
		for (const write of this.#pending.values())
			this.#send(write);
	}

	// Fails all pending writes, because the session has ended.
	abandon() {
		for (const write of this.#pending.values())
			write.resolve({ error: write.copies === 0 ? Code.SESSION_ENDED : Code.UNKNOWN });
		this.#pending.clear();
	}

	#send(write) {
		if (!this.#connection || this.#connection.error)
			return;
		const [oldestSeq] = this.#pending.keys();
		const copy = ++write.copies;
		this.#connection.submit(write.operation, write.seq, oldestSeq - 1n, write.body, (response) => {
			if (this.#pending.has(write.seq) && copy === write.copies)
				this.#onResponse(write, response);
		});
	}

	#onResponse(write, response) {
		const type = errorClass(response.error);
		if (type === 'session') {
			if (write.copies === 1)
				write.resolve(response);
			this.#onSessionError(response.error);
		} else if (type === 'retry') {
			this.#resendLater();
		} else if (response.error !== 0 && response.revision === 0n) {
			this.#onRefusal(write, response);
		} else {
			this.#pending.delete(write.seq);
			this.#backoff.reset();
			write.resolve(response);
		}
	}

	// The member has not used the write's number, but an earlier copy may have done so.
	#onRefusal(write, response) {
		if (write.copies === 1 || ++write.refusals === MAX_REFUSALS) {
			write.resolve(write.copies === 1 ? response : { error: Code.UNKNOWN });
			Object.assign(write, FILLER);
		}
		this.#resendLater();
	}

	async #resendLater() {
		const connection = this.#connection;
		if (this.#isResendDue || connection.error)
			return;
		this.#isResendDue = true;
		await this.#backoff.pause();
		this.#isResendDue = false;
		this.resend(this.#connection);
	}
}

module.exports = { WriteQueue };
