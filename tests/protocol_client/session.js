// A session: binding it to connections, keepalives, the safe deadline, and its end ("Sessions" in docs/reference/protocol.md).
'use strict';

const { randomBytes } = require('node:crypto');
const { EventEmitter } = require('node:events');
const os = require('node:os');
const { Code, SynodError, checked, ignoring } = require('./errors');
const { Op } = require('./protocol');
const { WriteQueue } = require('./write_queue');

// Unlike performance.now(), the uptime also advances while the machine is suspended.
const clockMs = () => os.uptime() * 1000;

// Emits 'renewed' after each confirmed KEEPALIVE, and 'end' once.
class Session extends EventEmitter {
	id = null;
	error = null; // why the session has ended
	deadlineMs = 0;
	#timeoutMs;
	#secret = randomBytes(16);
	#openSentMs = null;
	#writes = new WriteQueue((code) => this.end(code));
	#connection = null;
	#binding = null;
	#keepalives = new Map(); // when each unanswered KEEPALIVE of this connection was sent
	#timer;

	constructor(timeoutMs) {
		super();
		this.setMaxListeners(0);
		this.#timeoutMs = timeoutMs;
	}

	get isSafe() {
		return !this.error && clockMs() < this.deadlineMs;
	}

	// Opens or attaches the session on CONNECTION, unless that was done before.  Throws if the connection closes first.
	bind(connection) {
		if (this.#connection !== connection) {
			this.#connection = connection;
			this.#binding = this.#bind(connection);
		}
		return this.#binding;
	}

	// Executes a write once and returns its response.  Throws its error, or UNKNOWN if the session ends first.
	async write(operation, body) {
		if (this.error)
			throw this.error;
		return checked(await this.#writes.add(operation, body));
	}

	async close() {
		await this.write(Op.SESSION_CLOSE, []).catch(ignoring(Code.SESSION_ENDED, Code.UNKNOWN));
		this.end(Code.SESSION_ENDED);
	}

	// Stops using the session, without informing the ensemble.
	end(code) {
		if (this.error)
			return;
		this.error = new SynodError(code);
		clearTimeout(this.#timer);
		this.#writes.abandon();
		this.emit('end');
	}

	async #bind(connection) {
		if (this.error)
			return;
		const isNew = this.id === null;
		this.#openSentMs ??= clockMs();
		const { error, result } = isNew ?
			await connection.requestUntilFinal(Op.SESSION_OPEN, 0, 0, [this.#timeoutMs, this.#secret, null]) :
			await connection.requestUntilFinal(Op.SESSION_ATTACH, 0, 0, [this.id, this.#secret]);
		if (error !== 0)
			return this.end(error);
		const [id, timeoutMs, lastSeqApplied] = result;
		if (lastSeqApplied > this.#writes.lastSeq)
			return this.end(Code.SESSION_MOVED);
		if (isNew) {
			this.id = id;
			this.#timeoutMs = Number(timeoutMs);
			this.#extendDeadline(this.#openSentMs, this.#timeoutMs);
		}
		connection.on('alive', (...fields) => this.#onAlive(...fields));
		connection.on('ended', (owners) => owners.includes(this.id) && this.end(Code.SESSION_ENDED));
		this.#keepalives.clear();
		this.#sendKeepalive();
		this.#writes.resend(connection);
	}

	#extendDeadline(sentMs, timeoutMs) {
		const marginMs = Math.min(Math.max(timeoutMs / 10, 100), 5000);
		this.deadlineMs = Math.max(this.deadlineMs, sentMs + timeoutMs - marginMs);
	}

	#scheduleKeepalive(delayMs) {
		const connection = this.#connection;
		clearTimeout(this.#timer);
		this.#timer = setTimeout(() => connection.error || this.#sendKeepalive(), delayMs);
	}

	#sendKeepalive() {
		if (this.error)
			return;
		const [oldestSentMs] = this.#keepalives.values();
		if (clockMs() - oldestSentMs > this.#timeoutMs / 3)
			return this.#connection.leave('the member does not answer keepalives');
		const sentMs = clockMs();
		this.#keepalives.set(this.#connection.sendKeepalive(), sentMs);
		this.#scheduleKeepalive(this.#timeoutMs / 12);
	}

	#onAlive(number, error, timeoutMs) {
		const sentMs = this.#keepalives.get(number);
		if (this.error || sentMs === undefined)
			return;
		if (error === Code.SESSION_ENDED)
			return this.end(error);
		if (error !== 0 || timeoutMs === 0)
			return;
		this.#keepalives = new Map([...this.#keepalives].filter(([other]) => other > number));
		this.#extendDeadline(sentMs, timeoutMs);
		this.#scheduleKeepalive(Math.max(0, sentMs + timeoutMs / 3 - clockMs()));
		this.emit('renewed');
	}
}

module.exports = { Session, clockMs };
