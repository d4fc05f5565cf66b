// A client of an ensemble: it stays connected to some member, and moves its session, watches and reads to the next one
// ("Failover" in docs/reference/protocol.md).
'use strict';

const { EventEmitter, once } = require('node:events');
const { Backoff } = require('./backoff');
const { Connection } = require('./connection');
const { Code, SynodError, errorClass, checked } = require('./errors');
const { Op, Flag, Consistency, EventKind, parseStat } = require('./protocol');
const { Session } = require('./session');
const { Watch } = require('./watch');

class Client extends EventEmitter {
	error = null; // why the client has stopped
	user = null; // the result of LOGIN
	revision = 0n; // the highest seen
	watches = new Map();
	#options;
	#cluster = null;
	#connection = null;
	#isReady = false;
	#isClosing = false;
	#session = null;
	#lastWatch = 0n;

	// OPTIONS is {addresses, tls: {ca, cert, key}, login: {user, password} or {token}, sessionTimeoutMs}.
	constructor(options) {
		super();
		this.setMaxListeners(0);
		this.#options = { sessionTimeoutMs: 0, ...options };
		this.#stayConnected();
	}

	// Waits for a connection on which the session and the watches are restored.
	async connection() {
		while (!this.error && (!this.#isReady || this.#connection.error))
			await once(this, 'change');
		if (this.error)
			throw this.error;
		return this.#connection;
	}

	// Returns the session, and first opens one if there is none or it has ended.
	async session() {
		if (this.#isClosing)
			throw new SynodError(Code.CANCELLED, 'the client is closing');
		if (!this.#session || this.#session.error)
			this.#session = new Session(this.#options.sessionTimeoutMs);
		const session = this.#session;
		if (session.id === null)
			await this.#withConnection((connection) => session.bind(connection));
		if (session.error)
			throw session.error;
		return session;
	}

	async write(operation, body) {
		return (await this.session()).write(operation, body);
	}

	// Reads linearizably, or AT_LEAST the given revision.
	async read(operation, body, atLeast = 0n) {
		const consistency = atLeast ? Consistency.AT_LEAST : Consistency.LINEARIZABLE;
		return checked(await this.#withConnection((connection) => connection.requestUntilFinal(operation, consistency, atLeast, body)));
	}

	async get(path) {
		const { revision, result: [stat, data] } = await this.read(Op.GET, [path]);
		return { revision, stat: parseStat(stat), data };
	}

	// Returns all children at one revision, as [{name, data}...].
	async list(path, pageSize = 0) {
		let children = [], asOf = 0n;
		for (;;) {
			const body = [path, Flag.WITH_DATA, null, [], children.at(-1)?.name ?? null, pageSize, asOf];
			try {
				const { revision, result: [, page, more] } = await this.read(Op.LIST, body, asOf);
				children = children.concat(page.map(([name, , data]) => ({ name, data })));
				asOf ||= revision;
				if (!more)
					return children;
			} catch (error) {
				if (error.code !== Code.CONFLICT)
					throw error;
				[children, asOf] = [[], 0n];
			}
		}
	}

	// Starts a Watch and waits for its response.  A refusal is reported to `onEnd`.
	async watch(options) {
		const watch = new Watch(this, ++this.#lastWatch, options);
		this.watches.set(watch.number, watch);
		await this.#withConnection((connection) => watch.start(connection));
		return watch;
	}

	// Closes the session and disconnects.
	async close() {
		this.#isClosing = true;
		if (this.#session?.id && !this.#session.error)
			await this.#session.close();
		this.stop();
	}

	// Disconnects and leaves the session to expire.
	stop(error = new SynodError(Code.CANCELLED, 'the client has stopped')) {
		this.error ??= error;
		this.#connection.close(this.error);
		this.#session?.end(this.error.code);
		for (const watch of this.watches.values())
			watch.end(this.error);
		this.emit('change');
	}

	// Runs ACTION again on the next connection if the current one closes.
	async #withConnection(action) {
		for (;;) {
			const connection = await this.connection();
			try {
				return await action(connection);
			} catch (error) {
				if (error !== connection.error)
					throw error;
			}
		}
	}

	async #stayConnected() {
		const { addresses } = this.#options;
		const first = Math.floor(Math.random() * addresses.length);
		const backoff = new Backoff();
		for (let attempt = 1; !this.error; attempt++) {
			const error = await this.#useMember(addresses[(first + attempt) % addresses.length]);
			if (error.code === Code.SESSION_MOVED)
				this.#session?.end(error.code);
			else if (errorClass(error.code) === 'connection' && error.code !== Code.WRONG_CLUSTER)
				return this.stop(error);
			if (this.#isReady)
				backoff.reset();
			if (attempt % addresses.length === 0)
				await backoff.pause();
		}
	}

	// Uses one member for as long as possible, and returns the reason for leaving it.
	async #useMember(address) {
		const connection = new Connection(address, this.#options.tls);
		this.#connection = connection;
		this.#isReady = false;
		connection.on('revision', (revision) => { this.revision = revision > this.revision ? revision : this.revision; });
		connection.on('event', (event) => this.#onEvent(event));
		try {
			await this.#restore(connection);
			this.#isReady = true;
			this.emit('change');
		} catch (error) {
			connection.close(error);
		}
		return connection.closed;
	}

	async #restore(connection) {
		this.#cluster = await connection.hello(this.#cluster) ?? this.#cluster;
		if (this.#options.login)
			this.user = await connection.login(this.#options.login);
		await this.#session?.bind(connection);
		await Promise.all([...this.watches.values()].map((watch) => watch.start(connection)));
	}

	#onEvent(event) {
		if (event.kind === EventKind.MARK)
			this.watches.forEach((watch) => watch.onEvent(event));
		else
			this.watches.get(event.watch)?.onEvent(event);
	}
}

module.exports = { Client };
