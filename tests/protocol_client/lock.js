// A lock with waiting and a fencing token ("Locks" in docs/reference/protocol.md).
'use strict';

const { EventEmitter, once } = require('node:events');
const { Code, SynodError, ignoring } = require('./errors');
const { Op, ChangeKind, Condition, equals } = require('./protocol');

class Lock extends EventEmitter {
	token = 0n;
	error = null; // why the lock, or the place in its queue, is lost
	#session;
	#watch = null;
	#onRenewed = () => this.emit('change');
	#onSessionEnd = () => this.#lose(this.#session.error);

	// Joins the queue of the lock at PATH.  FLAGS can be SHARED and TRY.
	static async enqueue(client, path, flags = 0) {
		const session = await client.session();
		const { revision, result: [token, contender] } = await session.write(Op.ACQUIRE, [path, flags]);
		const lock = new Lock(session, path, token);
		lock.#watch = await client.watch({
			path: contender,
			from: revision + 1n,
			onChanges: (changes) => changes.forEach((change) => lock.#onChange(change)),
			onState: ([node]) => node ? lock.#grant(node.stat.token) : lock.#lose(new SynodError(Code.NOT_HELD)),
			onEnd: (error) => lock.#lose(error),
		});
		return lock;
	}

	constructor(session, path, token) {
		super();
		this.#session = session;
		this.path = path;
		this.token = token;
		this.error = session.error;
		session.on('renewed', this.#onRenewed).on('end', this.#onSessionEnd);
	}

	// Check this at each use of the lock.
	get isHeld() {
		return this.token !== 0n && !this.error && this.#session.isSafe;
	}

	// The condition that fences a write.
	get guard() {
		return equals(Condition.TOKEN, this.token, this.path);
	}

	// Waits until the lock is held.  Throws if it is lost first.
	async granted() {
		while (!this.isHeld) {
			if (this.error)
				throw this.error;
			await once(this, 'change');
		}
	}

	// Releases the lock or leaves its queue.  Call it also after the lock is lost.
	async release() {
		this.#lose(new SynodError(Code.NOT_HELD));
		this.#watch.cancel();
		if (!this.#session.error)
			await this.#session.write(Op.RELEASE, [this.path, 0, null, [], this.token])
				.catch(ignoring(Code.NOT_HELD, Code.SESSION_ENDED, Code.UNKNOWN));
	}

	#onChange({ kind, revision }) {
		if (kind === ChangeKind.GRANTED)
			this.#grant(revision);
		else if (kind === ChangeKind.DELETED)
			this.#lose(new SynodError(Code.NOT_HELD));
	}

	#grant(token) {
		this.token = token;
		this.emit('change');
	}

	#lose(error) {
		this.error ??= error;
		this.#session.off('renewed', this.#onRenewed).off('end', this.#onSessionEnd);
		this.emit('change');
	}
}

module.exports = { Lock };
