// A watch that continues on each new connection without a gap ("Watches" in docs/reference/protocol.md).
'use strict';

const { Backoff } = require('./backoff');
const { Code, SynodError, errorClass } = require('./errors');
const { Op, Scope, WatchFlag, EventKind, parseChange, parseNode } = require('./protocol');

class Watch {
	#client;
	#options;
	#position = null; // the revision up to which the watch is complete
	#items = []; // of events with `more`
	#itemsKind = null;
	#connection = null;
	#starting = null;
	#isAnswered = false;
	#isEnded = false;

	// OPTIONS is {path, scope, flags, from, onChanges(changes), onState(nodes), onEnd(error)}.
	constructor(client, number, options) {
		this.#client = client;
		this.number = number;
		this.#options = { scope: Scope.NODE, flags: 0, from: 0, ...options };
	}

	// Sends WATCH on CONNECTION, unless that was done before.  Throws if the connection closes before a final response.
	start(connection) {
		if (this.#connection !== connection) {
			this.#connection = connection;
			this.#isAnswered = false;
			this.#items = [];
			this.#starting = this.#start(connection);
		}
		return this.#starting;
	}

	cancel() {
		if (this.#isEnded)
			return;
		this.#forget();
		// The watch also ends with its connection.
		this.#connection?.requestUntilFinal(Op.UNWATCH, 0, 0, [this.number]).catch(() => {});
	}

	end(error) {
		if (this.#isEnded)
			return;
		this.#forget();
		this.#options.onEnd(error);
	}

	onEvent({ kind, revision, more, items }) {
		if (kind === EventKind.END)
			this.end(new SynodError(Number(items[0]), items[1]));
		else if (kind === EventKind.MARK)
			this.#onMark(revision);
		else if (kind === EventKind.CHANGES || kind === EventKind.STATE)
			this.#onItems(kind, revision, more, items);
	}

	#forget() {
		this.#isEnded = true;
		this.#client.watches.delete(this.number);
	}

	async #start(connection) {
		const { path, scope } = this.#options;
		const isResumed = this.#position !== null;
		const flags = isResumed ? this.#options.flags & ~WatchFlag.INITIAL : this.#options.flags;
		const body = [this.number, path, scope, flags, isResumed ? this.#position + 1n : this.#options.from];
		for (const backoff = new Backoff(); !this.#isEnded; await backoff.pause()) {
			if (connection.error)
				throw connection.error;
			const { error, result } = await this.#request(connection, body, flags);
			if (error === 0)
				return;
			if (isResumed && error === Code.BAD_ARGUMENT)
				connection.leave('the member is behind');
			else if (errorClass(error) !== 'retry')
				return this.end(new SynodError(error, result));
		}
	}

	// Sets the position before the events that follow the response are handled.
	#request(connection, body, flags) {
		return new Promise((resolve) => connection.submit(Op.WATCH, 0, this.#client.revision, body, (response) => {
			this.#isAnswered = response.error === 0;
			if (this.#isAnswered && !(flags & WatchFlag.INITIAL))
				this.#position = response.result[0] - 1n;
			resolve(response);
		}));
	}

	#onMark(revision) {
		if (this.#isAnswered && !this.#connection.error && this.#position !== null && revision > this.#position)
			this.#position = revision;
	}

	#onItems(kind, revision, more, items) {
		const all = kind === this.#itemsKind ? this.#items.concat(items) : items; // A STATE replaces incomplete CHANGES.
		this.#itemsKind = kind;
		this.#items = more ? all : [];
		if (more)
			return;
		this.#position = revision;
		if (kind === EventKind.STATE)
			this.#options.onState(all.map(parseNode));
		else
			this.#options.onChanges(all.map(parseChange));
	}
}

module.exports = { Watch };
