// What the scenarios need from tests/system/library/protocol_client.sh: clients, the `synod` command, and control of the members.
// A line on standard output asks the script to act, and a line on standard input is its reply.
'use strict';

const { execFile } = require('node:child_process');
const fs = require('node:fs');
const readline = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');
const { Client } = require('./client');

const { SYNOD_BIN, SYNOD_ENDPOINTS, ENSEMBLE_PKI } = process.env;
const replies = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const clients = [];

function tlsOptions(user) {
	const read = (name) => fs.readFileSync(`${ENSEMBLE_PKI}/${user}/${name}`);
	return { ca: read('members.crt'), cert: read(`${user}.crt`), key: read(`${user}.key`) };
}

// Connects as the user "ann".  The session outlasts any pause or election in a test.
function connect(options = {}) {
	const tls = ENSEMBLE_PKI ? tlsOptions('ann') : undefined;
	clients.push(new Client({ addresses: SYNOD_ENDPOINTS.split(','), tls, sessionTimeoutMs: 60000, ...options }));
	return clients.at(-1);
}

// Runs the command as the administrator and returns its output.  The `code` of an error is the exit code.
async function synod(...args) {
	const { stdout } = await promisify(execFile)(`${SYNOD_BIN}/synod`, ['-q', ...args.map(String)]);
	return stdout.trim();
}

// Runs `synod lock`, which holds the lock until the returned function is called.
function holdWithCommand(path) {
	const running = promisify(execFile)(`${SYNOD_BIN}/synod`,
		['-q', 'lock', '--session-timeout', '60', path, '--', 'sh', '-c', 'cat; echo "$SYNOD_LOCK_TOKEN"']);
	return async () => {
		running.child.stdin.end();
		return BigInt((await running).stdout);
	};
}

// REQUEST is "leader", which returns an address, "kill ADDRESS" or "restart".
async function members(request) {
	console.log(request);
	const { done, value } = await replies.next();
	if (done)
		throw new Error(`the script did not answer "${request}"`);
	return value;
}

async function until(condition) {
	while (!await condition())
		await sleep(50);
}

async function run(scenarios) {
	for (const scenario of scenarios) {
		console.error(`${process.uptime().toFixed(1)} s: ${scenario.name}`);
		await scenario();
		await Promise.all(clients.splice(0).map((client) => client.close()));
	}
	console.log('passed');
	process.exit(0);
}

module.exports = { tlsOptions, connect, synod, holdWithCommand, members, until, run };
