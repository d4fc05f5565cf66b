// Runs the client against real members, together with the `synod` command.  Usage: node check_ensemble.js plain|secured
'use strict';

const assert = require('node:assert/strict');
const { once } = require('node:events');
const { Discovery } = require('./discovery');
const { Code, ignoring } = require('./errors');
const { tlsOptions, connect, synod, holdWithCommand, members, until, run } = require('./harness');
const { Lock } = require('./lock');
const { Op, Flag, NodeKind, Scope, WatchFlag } = require('./protocol');
const { Registration } = require('./registration');
const { clockMs } = require('./session');

const RECORD = { address: '192.0.2.1', port: 80 };

const range = (count) => Array.from({ length: count }, (_, index) => index);
const put = (client, path, text, conditions = []) => client.write(Op.PUT, [path, Flag.PARENTS, Buffer.from(text), conditions]);
const append = (client, path, index) => client.write(Op.CREATE, [`${path}/n-`, Flag.SEQUENTIAL | Flag.PARENTS, Buffer.from(`${index}`)]);
const countChildren = async (client, path) => (await client.list(path).catch(ignoring(Code.NOT_FOUND)))?.length;
const usableIds = (discovery) => discovery.usable().map(({ id }) => id).sort().join();

// Returns an array that collects the changes of a subtree.
async function collectChanges(client, path) {
	const changes = [];
	await client.watch({
		path,
		scope: Scope.SUBTREE,
		flags: WatchFlag.WITH_DATA,
		onChanges: (more) => changes.push(...more),
		onState: () => assert.fail('the history was not compacted'),
		onEnd: (error) => assert.equal(error.code, Code.CANCELLED),
	});
	return changes;
}

// Stops reading from the client's connection, so that what its member sends is lost.  Returns the member's address.
async function loseInput(client) {
	const connection = await client.connection();
	connection.socket.removeAllListeners('data');
	return connection.address;
}

async function readsAndWritesAreSharedWithTheCommand() {
	const client = connect();
	await synod('set', '-p', '/app/theirs', 'grüße');
	assert.equal(`${(await client.get('/app/theirs')).data}`, 'grüße');
	await assert.rejects(client.get('/app/missing'), { code: Code.NOT_FOUND });
	for (const size of [0, 60, 150, 300, 1100, 70000]) { // every variant of XXH3 and of bin
		const text = range(size).map((index) => index % 7).join('');
		await put(client, '/app/ours', text);
		assert.equal(`${(await client.get('/app/ours')).data}`, text);
		assert.equal(await synod('get', '/app/ours'), text);
	}
}

async function loginSetsTheUser() {
	const token = await synod('user', 'token', 'bob');
	for (const login of [{ user: 'bob', password: 'correct horse' }, { token }]) {
		const client = connect({ login });
		await put(client, '/bob/x', 'mine');
		assert.equal(client.user, 'bob');
		await assert.rejects(client.get('/app'), { code: Code.DENIED });
		(await client.connection()).leave('the test reconnects');
		await put(client, '/bob/x', 'still mine');
	}
	await assert.rejects(connect().get('/bob/x'), { code: Code.DENIED });
	await assert.rejects(connect({ login: { token: 'wrong' } }).get('/bob/x'), { code: Code.WRONG_LOGIN });
	await assert.rejects(connect({ tls: { ...tlsOptions('ann'), ca: undefined } }).get('/app'), { code: Code.UNTRUSTED });
}

async function refusedWriteDoesNotBlockLaterWrites() {
	const session = await connect().session();
	const refused = session.write(250, []);
	const later = session.write(Op.CREATE, ['/app/later']);
	// The outcome is UNKNOWN if an election made the client resend the write.
	await assert.rejects(refused, ({ code }) => code === Code.UNSUPPORTED || code === Code.UNKNOWN);
	await later;
}

async function keepalivesAdvanceTheDeadline() {
	const session = await connect({ sessionTimeoutMs: 15000 }).session();
	const first = session.deadlineMs;
	while (session.deadlineMs < first + 4000)
		await once(session, 'renewed');
	assert.ok(session.deadlineMs <= clockMs() + 13500);
}

async function writesSurviveFailoverExactlyOnce() {
	const client = connect(), observer = connect();
	const changes = await collectChanges(observer, '/app/queue');
	const writes = [];
	const appendMore = (count) => range(count).forEach(() => writes.push(append(client, '/app/queue', writes.length)));

	await client.session();
	const address = await loseInput(client);
	appendMore(20);
	await until(async () => await countChildren(observer, '/app/queue') === 20); // executed, but not answered
	await members(`kill ${address}`);
	appendMore(20);
	await Promise.all(writes);
	await members('restart');

	let isKilled = false;
	const killing = members(`kill ${await members('leader')}`).then(() => { isKilled = true; });
	while (!isKilled && writes.length < 200) {
		appendMore(5);
		await writes.at(-5);
	}
	await killing;
	appendMore(20);
	const responses = await Promise.all(writes);

	const children = await client.list('/app/queue', 25);
	assert.deepEqual(children.map(({ data }) => Number(data)), range(writes.length));
	assert.deepEqual(children.map(({ name }) => `/app/queue/${name}`), responses.map(({ result }) => result[1]));
	await observer.get('/app/queue'); // Events arrive before the responses that reflect them.
	assert.deepEqual(changes.slice(1).map(({ revision }) => revision), responses.map(({ revision }) => revision));
	await members('restart');
}

async function watchAndLockWaitSurviveFailover() {
	const client = connect(), observer = connect();
	const changes = await collectChanges(client, '/app/watched');
	const releaseCommand = holdWithCommand('/app/busy');
	await until(async () => await countChildren(observer, '/app/busy') === 1);
	const lock = await Lock.enqueue(client, '/app/busy');

	await synod('set', '/app/watched', 0);
	await members(`kill ${await members('leader')}`);
	await synod('set', '/app/watched', 1);
	await members('restart');
	await until(() => changes.length >= 2);
	assert.equal(lock.token, 0n);

	const address = await loseInput(client);
	await synod('set', '/app/watched', 2);
	const commandToken = await releaseCommand();
	await members(`kill ${address}`);
	await synod('set', '/app/watched', 3);
	await lock.granted();
	assert.ok(lock.token > commandToken);
	await put(client, '/app/watched', '4', [lock.guard]);
	await until(() => changes.length >= 5);
	assert.deepEqual(changes.map(({ data }) => Number(data)), range(5));
	await members('restart');
}

async function lockExcludesTheCommandAndFencesWrites() {
	const client = connect();
	const lock = await Lock.enqueue(client, '/app/lock');
	await lock.granted();
	await assert.rejects(synod('lock', '--wait', 0, '/app/lock', '--', 'true'), { code: 4 });
	await assert.rejects(Lock.enqueue(connect(), '/app/lock', Flag.TRY), { code: Code.HELD });
	await synod('set', '--guard', `/app/lock:${lock.token}`, '/app/fenced', 'first');

	const releaseCommand = holdWithCommand('/app/lock');
	await until(async () => await countChildren(client, '/app/lock') === 2);
	await lock.release();
	assert.ok(!lock.isHeld);
	await assert.rejects(put(client, '/app/fenced', 'late', [lock.guard]), { code: Code.FENCED });
	assert.ok(await releaseCommand() > lock.token);
}

async function registrationIsSharedWithTheCommand() {
	const client = connect();
	const discovery = new Discovery(connect(), 'web');
	const registration = await Registration.start(client, 'web', 'ours', RECORD);
	assert.equal(await synod('resolve', 'web', '--pick', 'random'), '192.0.2.1:80');
	await synod('service', 'add', 'web', '--id', 'theirs', '--address', '192.0.2.2', '--port', 81);
	await put(client, '/services/web/malformed', '{');
	await until(() => discovery.instances.size === 3);
	assert.equal(usableIds(discovery), 'ours,theirs');

	await synod('service', 'drain', 'web', 'ours', '--reason', 'upgrade');
	await registration.update({ ...RECORD, weight: 7 });
	await until(() => discovery.instances.get('ours').record.weight === 7);
	assert.equal(discovery.instances.get('ours').record.maintenance, 'upgrade');
	assert.equal(discovery.pick().record.port, 81);

	const successor = await Registration.start(connect(), 'web', 'ours', RECORD);
	await until(() => registration.stopReason === 'superseded');
	await synod('service', 'remove', 'web', 'ours');
	await until(() => successor.stopReason === 'removed');
	const replaced = await Registration.start(client, 'web', 'replaced', RECORD);
	await synod('service', 'add', 'web', '--id', 'replaced', '--address', '192.0.2.3', '--port', 82);
	await until(() => replaced.stopReason === 'superseded');
	await (await Registration.start(client, 'web', 'brief', RECORD)).deregister();
	await assert.rejects(client.get('/services/web/brief'), { code: Code.NOT_FOUND });
}

async function sessionEndedFromOutsideIsReplaced() {
	const client = connect();
	const session = await client.session();
	const held = await Lock.enqueue(client, '/app/held');
	await Lock.enqueue(connect(), '/app/awaited');
	const waiting = assert.rejects((await Lock.enqueue(client, '/app/awaited')).granted());
	const registration = await Registration.start(client, 'db', 'ours', RECORD);

	await synod('session', 'end', session.id);
	await waiting;
	await until(() => session.error);
	assert.ok(!held.isHeld);
	await assert.rejects(session.write(Op.CREATE, ['/app/never']), { code: Code.SESSION_ENDED });
	await assert.rejects(put(client, '/app/never', '', [held.guard]), { code: Code.FENCED });
	await until(() => client.get(registration.path).catch(ignoring(Code.NOT_FOUND)));
	assert.equal((await client.get(registration.path)).stat.owner, (await client.session()).id);
}

async function deadlinePassesBeforeTheSessionExpires() {
	const client = connect();
	await Registration.start(client, 'cache', 'stable', RECORD);
	const discovery = new Discovery(client, 'cache');
	let usableBesideSuspect;
	discovery.on('change', () => {
		if (discovery.instances.get('silent')?.isSuspect)
			usableBesideSuspect = usableIds(discovery);
	});
	await until(() => discovery.instances.size === 1);

	// On a slow machine a session this short can expire before its write.
	const silent = connect({ sessionTimeoutMs: 1000 });
	let session;
	await until(async () => {
		session = await silent.session().catch(ignoring(Code.SESSION_ENDED));
		return session?.write(Op.PUT, ['/services/cache/silent', 0, Buffer.from(JSON.stringify(RECORD)), [], NodeKind.EPHEMERAL])
			.catch(ignoring(Code.SESSION_ENDED, Code.UNKNOWN));
	});
	silent.stop();
	await until(async () => (await client.get('/services/cache/silent').catch(ignoring(Code.NOT_FOUND)))?.stat.owner !== session.id);
	assert.ok(session.deadlineMs < clockMs());
	await until(() => usableBesideSuspect !== undefined);
	assert.equal(usableBesideSuspect, 'stable');
}

run({
	plain: [readsAndWritesAreSharedWithTheCommand],
	secured: [
		readsAndWritesAreSharedWithTheCommand,
		loginSetsTheUser,
		refusedWriteDoesNotBlockLaterWrites,
		keepalivesAdvanceTheDeadline,
		writesSurviveFailoverExactlyOnce,
		watchAndLockWaitSurviveFailover,
		lockExcludesTheCommandAndFencesWrites,
		registrationIsSharedWithTheCommand,
		sessionEndedFromOutsideIsReplaced,
		deadlinePassesBeforeTheSessionExpires,
	],
}[process.argv[2]]);
