// Keeps one service instance registered ("Registering" in docs/reference/protocol.md).  It does not share the instance with other processes.
'use strict';

const { Code, errorClass, ignoring } = require('./errors');
const { Op, Flag, NodeKind, ChangeKind, Cause, Condition, WatchFlag, equals } = require('./protocol');
const { parseRecord } = require('./record');

class Registration {
	stopReason = null; // 'deregistered', 'superseded', 'removed', or an error
	#client;
	#servicePath;
	#record;
	#drain = null; // an operator's `state` and `maintenance`
	#session = null;
	#sessionIds = new Set();
	#watch = null;
	#isLost = false; // the record may be missing, or belong to a session that has ended
	#wake = () => {};

	static async start(client, service, id, record) {
		const registration = new Registration(client, service, id, record);
		await registration.#register();
		return registration;
	}

	constructor(client, service, id, record) {
		this.#client = client;
		this.#servicePath = `/services/${service}`;
		this.path = `${this.#servicePath}/${id}`;
		this.#record = record;
	}

	// Replaces the record, but keeps an operator's drain.  Throws CONFLICT or NOT_FOUND if it is no longer this session's.
	async update(record) {
		const session = this.#session;
		for (;;) {
			const { stat, data } = await this.#client.get(this.path);
			const conditions = [equals(Condition.OWNER, session.id), equals(Condition.MODIFIED, stat.modified)];
			this.#noteDrain(data);
			try {
				await session.write(Op.SET, [this.path, 0, this.#encode(record), conditions]);
				this.#record = record;
				return;
			} catch (error) {
				if (error.code !== Code.CONFLICT || stat.owner !== session.id)
					throw error;
			}
		}
	}

	async deregister() {
		this.#stop('deregistered');
		await this.#session.write(Op.DELETE, [this.path, 0, null, [equals(Condition.OWNER, this.#session.id)]])
			.catch(ignoring(Code.CONFLICT, Code.NOT_FOUND, Code.SESSION_ENDED));
	}

	#encode(record) {
		return Buffer.from(JSON.stringify({ ...record, ...this.#drain }));
	}

	#noteDrain(data) {
		const { state, maintenance } = parseRecord(data) ?? {};
		if (state === 'draining' && this.#record.state !== 'draining')
			this.#drain = { state, maintenance };
	}

	async #useSession() {
		const session = await this.#client.session();
		if (session !== this.#session)
			session.once('end', () => this.#onLost());
		this.#session = session;
		this.#sessionIds.add(session.id);
	}

	// Writes the record as an ephemeral node, and creates the service if it is missing.
	async #write(operation, conditions) {
		const body = [this.path, 0, this.#encode(this.#record), conditions, NodeKind.EPHEMERAL];
		for (;;) {
			const response = await this.#session.write(operation, body).catch(ignoring(Code.NO_PARENT));
			if (response)
				return response;
			await this.#session.write(Op.CREATE, [this.#servicePath, Flag.PARENTS, null, [], NodeKind.SERVICE]).catch(ignoring(Code.EXISTS));
		}
	}

	async #register() {
		await this.#useSession();
		const { revision } = await this.#write(Op.PUT, []);
		this.#watch = await this.#client.watch({
			path: this.path,
			flags: WatchFlag.WITH_DATA,
			from: revision + 1n,
			onChanges: (changes) => changes.forEach((change) => this.#onChange(change)),
			onState: ([node]) => node ? this.#onWritten(node.stat.owner, node.data, node.stat.kind === NodeKind.PERSISTENT) : this.#onLost(),
			onEnd: (error) => this.#stop(error),
		});
		this.#stayRegistered().catch((error) => this.#stop(error));
	}

	async #stayRegistered() {
		while (!this.stopReason) {
			if (!this.#isLost && !this.#session.error)
				await new Promise((resolve) => { this.#wake = resolve; });
			this.#isLost = false;
			try {
				await this.#registerAgain();
			} catch (error) {
				if (errorClass(error.code) !== 'session' && error.code !== Code.UNKNOWN)
					throw error;
			}
		}
	}

	// Registers without displacing a successor.
	async #registerAgain() {
		if (!this.stopReason)
			await this.#useSession();
		while (!this.stopReason) {
			const node = await this.#client.get(this.path).catch(ignoring(Code.NOT_FOUND));
			if (this.stopReason)
				return;
			if (node && node.stat.kind !== NodeKind.SUSPECT && !this.#sessionIds.has(node.stat.owner))
				return this.#stop('superseded');
			this.#noteDrain(node?.data);
			const write = node ? this.#write(Op.PUT, [equals(Condition.OWNER, node.stat.owner)]) : this.#write(Op.CREATE, []);
			if (await write.catch(ignoring(Code.EXISTS, Code.CONFLICT, Code.NOT_FOUND)))
				return;
		}
	}

	#onChange({ kind, cause, owner, data }) {
		if (kind !== ChangeKind.DELETED)
			this.#onWritten(owner, data, cause === Cause.SUPERSEDED && owner === 0n);
		else if (cause === Cause.REQUEST && owner === this.#session.id)
			this.#stop('removed');
		else
			this.#onLost();
	}

	#onWritten(owner, data, isPersistent) {
		if (isPersistent || (owner !== 0n && !this.#sessionIds.has(owner)))
			this.#stop('superseded');
		else if (data)
			this.#noteDrain(data);
	}

	#onLost() {
		this.#isLost = true;
		this.#wake();
	}

	#stop(reason) {
		this.stopReason ??= reason;
		this.#watch?.cancel();
	}
}

module.exports = { Registration };
