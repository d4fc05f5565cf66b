// What the examples share: a session with promises, a queue of contenders for locks and elections, and fenced writes.
'use strict';
const { randomUUID } = require('node:crypto');
const { promisify } = require('node:util');
const zookeeper = require('node-zookeeper-client');

const { CONNECTION_LOSS, NODE_EXISTS, NO_NODE } = zookeeper.Exception;
const CONNECT_TIMEOUT_MS = 20000;
const SESSION_TIMEOUT_MS = 30000;

function fail(message) {
    console.error(message);
    process.exit(1);
}

// HOSTS lists the ZooKeeper ports of all members.  The program exits when its session is lost or may be lost, since
// this client library cannot start another: let a supervisor restart it.
async function connect(hosts) {
    const client = zookeeper.createClient(hosts, { sessionTimeout: SESSION_TIMEOUT_MS });
    const timeout = setTimeout(fail, CONNECT_TIMEOUT_MS,
                               `cannot connect to ${hosts}: check the addresses and the members' logs`);
    client.connect();
    await new Promise((resolve) => client.once('connected', resolve));
    clearTimeout(timeout);
    client.once('expired', () => fail('the session has expired'));

    // The library does not notice a silent member, so only a response shows that the session still exists.
    const watchdog = setTimeout(fail, client.getSessionTimeout() * 2 / 3, 'the ensemble does not respond');
    setInterval(() => client.exists('/', (error) => error || watchdog.refresh()), client.getSessionTimeout() / 10);
    return client;
}

// Close the session, which deletes its nodes at once, and exit.
function exit(client, status) {
    client.once('disconnected', () => process.exit(status));
    setTimeout(() => process.exit(status), 5000);
    client.close();
}

function onStop(handler) {
    process.once('SIGINT', handler).once('SIGTERM', handler);
}

function call(client, method, ...args) {
    return promisify(client[method]).apply(client, args);
}

// Repeat an operation that is safe to repeat until the connection lasts.  Resolves to undefined for the error IGNORED.
async function retry(operation, ignored) {
    for (;;) {
        try {
            return await operation();
        } catch (error) {
            if (ignored !== undefined && error.code === ignored)
                return undefined;
            if (error.code !== CONNECTION_LOSS)
                throw error;
            await new Promise((resolve) => setTimeout(resolve, 200));
        }
    }
}

// Create PATH and its missing ancestors.  The library's mkdirp() needs the permission to create even those that exist.
async function ensurePath(client, path) {
    if (path === '' || await retry(() => call(client, 'exists', path)))
        return;
    await ensurePath(client, path.slice(0, path.lastIndexOf('/')));
    await retry(() => call(client, 'create', path), NODE_EXISTS);
}

// Create a contender.  The response may be lost, so a retry first looks for the unique prefix of its name.
function enqueue(client, path, kind, data) {
    const prefix = `_c_${randomUUID()}-${kind}-`;
    return retry(async () => {
        await ensurePath(client, path);
        const found = (await call(client, 'getChildren', path)).find((name) => name.startsWith(prefix));
        return found ?? (await call(client, 'create', `${path}/${prefix}`, Buffer.from(data),
                                    zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL)).slice(path.length + 1);
    });
}

// Join the contenders at PATH, and resolve to this one's path when it is the first.  The names are those of Curator's
// InterProcessMutex (KIND "lock") and LeaderLatch (KIND "latch"), so Java programs can use the same path.
async function becomeFirst(client, path, kind, data) {
    const own = await enqueue(client, path, kind, data);
    for (;;) {
        const names = await retry(() => call(client, 'getChildren', path));
        names.sort((a, b) => a.slice(-10) - b.slice(-10));
        const place = names.indexOf(own);
        if (place < 0)
            throw new Error(`${path}/${own} was deleted`);
        if (place === 0)
            return `${path}/${own}`;
        // Watch only the predecessor, so that a release wakes one client.
        await new Promise((changed, reject) => {
            retry(() => call(client, 'getData', `${path}/${names[place - 1]}`, changed))
                .catch((error) => error.code === NO_NODE ? changed() : reject(error));
        });
    }
}

// Write VALUE to PATH only while CONTENDER, a result of becomeFirst(), exists.  Resolves to false if it is gone.
// A holder that was paused cannot know whether it still is one, so the ensemble checks that together with the write.
async function writeFenced(client, contender, path, value) {
    await ensurePath(client, path);
    const commit = () => call(client.transaction().check(contender).setData(path, Buffer.from(value)), 'commit');
    return await retry(commit, NO_NODE) !== undefined;
}

// Call MAIN with the command line's arguments, of which there must be at least COUNT.
function run(usage, count, main) {
    if (process.argv.length - 2 < count) {
        console.error(`usage: node ${usage}`);
        process.exit(2);
    }
    main(...process.argv.slice(2)).catch((error) => fail(String(error)));
}

module.exports = { becomeFirst, call, connect, ensurePath, exit, fail, onStop, retry, run, writeFenced };
