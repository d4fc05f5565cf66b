// Tracks the instances of a service ("Discovering" in docs/reference/protocol.md).
'use strict';

const { EventEmitter } = require('node:events');
const { NodeKind, ChangeKind, Cause, Scope, WatchFlag } = require('./protocol');
const { parseRecord } = require('./record');

const DEFAULT_BRAKE_PERCENT = 50;
const BRAKE_MIN_SUSPECTS = 3;

const hasMarkedCheck = ({ record }, mark) =>
	Array.isArray(record?.checks) && record.checks.some((check) => check?.status === 'critical' && check[mark] === true);

// Emits 'change' after each change.
class Discovery extends EventEmitter {
	instances = new Map(); // by id: {id, record or null, isSuspect}
	error = null; // why the watch has ended
	#path;
	#brakePercent = DEFAULT_BRAKE_PERCENT;
	#isBrakeExplicit = false;

	constructor(client, service) {
		super();
		this.#path = `/services/${service}`;
		client.watch({
			path: this.#path,
			scope: Scope.CHILDREN,
			flags: WatchFlag.INITIAL | WatchFlag.WITH_DATA,
			onState: (nodes) => this.#onState(nodes),
			onChanges: (changes) => changes.forEach((change) => this.#onChange(client, change)),
			onEnd: (error) => { this.error = error; },
		}).catch((error) => { this.error = error; });
	}

	// Returns the instances that should receive traffic.
	usable() {
		const all = [...this.instances.values()].filter((instance) => !hasMarkedCheck(instance, 'dormant'));
		const healthy = all.filter(({ record }) => ['passing', 'warning'].includes(record?.state));
		const unsuspected = healthy.filter(({ isSuspect }) => !isSuspect);
		const confirmed = unsuspected.filter((instance) => !hasMarkedCheck(instance, 'protected'));
		const suspects = all.filter(({ isSuspect }) => isSuspect).length;
		const isBraking = suspects >= BRAKE_MIN_SUSPECTS && suspects * 100 > all.length * this.#brakePercent;
		const listsSilent = this.#isBrakeExplicit && (isBraking || confirmed.length < unsuspected.length);
		return listsSilent || confirmed.length === 0 ? healthy : confirmed;
	}

	// Returns a random usable instance in proportion to the weights, or undefined.
	pick() {
		const usable = this.usable();
		let rest = Math.random() * usable.reduce((sum, { record }) => sum + record.weight, 0);
		return usable.find(({ record }) => (rest -= record.weight) < 0);
	}

	#id(path) {
		return path.slice(this.#path.length + 1);
	}

	#setBrake(stat) {
		this.#brakePercent = stat.mode;
		this.#isBrakeExplicit = stat.kind === NodeKind.SERVICE && (stat.mode !== DEFAULT_BRAKE_PERCENT || Number(stat.ttlMs) !== 0);
	}

	#onState([service, ...children]) {
		if (service)
			this.#setBrake(service.stat);
		this.instances.clear();
		for (const { path, stat, data } of children) {
			const id = this.#id(path);
			this.instances.set(id, { id, record: parseRecord(data), isSuspect: stat.kind === NodeKind.SUSPECT });
		}
		this.emit('change');
	}

	#onChange(client, { path, kind, cause, owner, data }) {
		const id = this.#id(path);
		const previous = this.instances.get(id);
		if (path === this.#path) // A change has no stat.  If the read fails, the last percentage stays.
			client.get(path).then(({ stat }) => this.#setBrake(stat), () => {});
		else if (kind === ChangeKind.DELETED)
			this.instances.delete(id);
		else if (cause === Cause.EXPIRED)
			this.instances.set(id, { id, record: previous?.record ?? null, isSuspect: true });
		else
			this.instances.set(id, { id, record: parseRecord(data), isSuspect: owner === 0n && Boolean(previous?.isSuspect) });
		this.emit('change');
	}
}

module.exports = { Discovery };
