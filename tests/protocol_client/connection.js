// One connection to one member: TLS, HELLO, LOGIN, requests, and the rules for leaving the member
// ("Connecting" and "Failover" in docs/reference/protocol.md).
'use strict';

const { EventEmitter } = require('node:events');
const net = require('node:net');
const tls = require('node:tls');
const { Backoff } = require('./backoff');
const { Code, SynodError, errorClass, checked } = require('./errors');
const { encodeFrame, FrameReader } = require('./frame');
const { Frame, Op, parseResponse, parseEvent } = require('./protocol');

const PING_INTERVAL_MS = 2000;
const SILENCE_MS = 6000;
const AWAY_MS = 2000;
const FAILING_MS = 1000;

// Emits 'revision' for every response and event, and 'event', 'alive' and 'ended' for those frames.
class Connection extends EventEmitter {
	error = null; // why the connection has closed
	#reader = new FrameReader();
	#inFlight = new Map();
	#lastXid = 0n;
	#lastPing = 0;
	#lastKeepalive = 0n;
	#heardAt = performance.now();
	#failingSince = null;
	#timer = setInterval(() => this.#checkHealth(), PING_INTERVAL_MS);

	// TLS_OPTIONS is {ca, cert, key}, or undefined for plain TCP.
	constructor(address, tlsOptions) {
		super();
		const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address);
		this.address = address;
		this.closed = new Promise((resolve) => this.once('close', resolve));
		this.socket = tlsOptions ? tls.connect({ host, port, ...tlsOptions }) : net.connect({ host, port });
		this.socket.setNoDelay();
		this.socket.on('data', (chunk) => this.#onData(chunk));
		this.socket.on('error', (error) => this.close(new SynodError(this.socket.authorizationError ? Code.UNTRUSTED : Code.IO, error.message)));
		this.socket.on('close', () => this.leave('the member closed the connection'));
	}

	// Exchanges HELLO and returns the ensemble's id.  CLUSTER is the expected id, or null.
	hello(cluster) {
		this.send(Frame.HELLO, [1, 1, 1, cluster, 0, null, 0, '', 'protocol_client 1']);
		return new Promise((resolve, reject) => {
			this.once('hello', resolve);
			this.closed.then(reject);
		});
	}

	// Logs in with {user, password} or {token}, and returns the user's name.
	async login({ user = null, password, token }) {
		const response = await this.requestUntilFinal(Op.LOGIN, 0, 0, [user, Buffer.from(password ?? token), null, null]);
		return response.error === Code.UNSUPPORTED ? null : checked(response).result[0];
	}

	send(type, fields) {
		if (!this.error)
			this.socket.write(encodeFrame(type, fields));
	}

	// Returns the number of the KEEPALIVE.  It is unique on the connection, which can have one session after another.
	sendKeepalive() {
		this.send(Frame.KEEPALIVE, [++this.#lastKeepalive, []]);
		return this.#lastKeepalive;
	}

	// Calls ON_RESPONSE before the next frame is handled, which a promise would not do.  A lost connection gives CLOSED.
	submit(operation, a, b, body, onResponse) {
		if (this.error)
			return onResponse({ error: Code.CLOSED, revision: 0n, result: this.error.message });
		this.send(Frame.REQUEST, [++this.#lastXid, operation, a, b, body]);
		this.#inFlight.set(this.#lastXid, { onResponse, sentAt: performance.now() });
	}

	request(operation, a, b, body) {
		return new Promise((resolve) => this.submit(operation, a, b, body, resolve));
	}

	// Resends a request after errors of the class retry.  Throws if the connection closes first.
	async requestUntilFinal(operation, a, b, body) {
		for (const backoff = new Backoff(); !this.error; await backoff.pause()) {
			const response = await this.request(operation, a, b, body);
			if (errorClass(response.error) !== 'retry')
				return response;
		}
		throw this.error;
	}

	leave(reason) {
		this.close(new SynodError(Code.CLOSED, reason));
	}

	close(error) {
		if (this.error)
			return;
		this.error = error;
		clearInterval(this.#timer);
		this.socket.destroy();
		this.emit('close', error);
		for (const { onResponse } of this.#inFlight.values())
			onResponse({ error: Code.CLOSED, revision: 0n, result: error.message });
		this.#inFlight.clear();
	}

	#onData(chunk) {
		let frames;
		this.#heardAt = performance.now();
		try {
			frames = [...this.#reader.read(chunk)];
		} catch (error) {
			return this.leave(error.message);
		}
		for (const [type, fields] of frames) {
			if (!this.error)
				this.#onFrame(type, fields);
		}
	}

	#onFrame(type, fields) {
		switch (type) {
		case Frame.HELLO: return this.emit('hello', fields[3]);
		case Frame.REFUSED: return this.close(new SynodError(Number(fields[0]), fields[1]));
		case Frame.PING: return this.send(Frame.PONG, [fields[0]]);
		case Frame.PONG: return this.#onPong(fields[1]);
		case Frame.RESPONSE: return this.#onResponse(parseResponse(fields));
		case Frame.ALIVE: return this.emit('alive', fields[0], Number(fields[1]), Number(fields[2]));
		case Frame.EVENT: return this.#onEvent(parseEvent(fields));
		case Frame.ENDED: return this.emit('ended', fields);
		}
	}

	#onPong(awayMs) {
		if (awayMs >= AWAY_MS)
			this.leave('the member has no leader');
	}

	#onEvent(event) {
		this.emit('revision', event.revision);
		this.emit('event', event);
	}

	#onResponse(response) {
		const request = this.#inFlight.get(response.xid);
		this.#inFlight.delete(response.xid);
		this.emit('revision', response.revision);
		request?.onResponse(response);
		if (errorClass(response.error) !== 'retry' || response.error === Code.BUSY)
			this.#failingSince = null;
		else if (performance.now() - (this.#failingSince ??= performance.now()) > FAILING_MS)
			this.leave('the member keeps failing requests');
	}

	#checkHealth() {
		const [oldest] = this.#inFlight.values();
		if (performance.now() - Math.min(this.#heardAt, oldest?.sentAt ?? Infinity) > SILENCE_MS)
			this.leave('the member does not respond');
		else
			this.send(Frame.PING, [++this.#lastPing]);
	}
}

module.exports = { Connection };
