// What the examples share: a session with promises, and a queue of contenders for locks and elections.
'use strict';
const { randomUUID } = require('node:crypto');
const { promisify } = require('node:util');
const zookeeper = require('node-zookeeper-client');

const { CONNECTION_LOSS, NO_NODE } = zookeeper.Exception;
const SESSION_TIMEOUT_MS = 30000;

function fail(message) {
    console.error(message);
    process.exit(1);
}

// HOSTS lists the ZooKeeper ports of all members.  The program exits when its session is lost or may be lost, since
// this client library cannot start another: let a supervisor restart it.
async function connect(hosts) {
    const client = zookeeper.createClient(hosts, { sessionTimeout: SESSION_TIMEOUT_MS });
    client.connect();
    await new Promise((resolve) => client.once('connected', resolve));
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

// Create a contender.  The response may be lost, so a retry first looks for the unique prefix of its name.
function enqueue(client, path, kind, data) {
    const prefix = `_c_${randomUUID()}-${kind}-`;
    return retry(async () => {
        await call(client, 'mkdirp', path);
        const found = (await call(client, 'getChildren', path)).find((name) => name.startsWith(prefix));
        return found ?? (await call(client, 'create', `${path}/${prefix}`, Buffer.from(data),
                                    zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL)).slice(path.length + 1);
    });
}

// Join the contenders at PATH, and resolve when this one is the first.  The names are those of Curator's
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
            return;
        // Watch only the predecessor, so that a release wakes one client.
        await new Promise((changed, reject) => {
            retry(() => call(client, 'getData', `${path}/${names[place - 1]}`, changed))
                .catch((error) => error.code === NO_NODE ? changed() : reject(error));
        });
    }
}

// Call MAIN with the command line's arguments, of which there must be at least COUNT.
function run(usage, count, main) {
    if (process.argv.length - 2 < count) {
        console.error(`usage: node ${usage}`);
        process.exit(2);
    }
    main(...process.argv.slice(2)).catch((error) => fail(String(error)));
}

module.exports = { becomeFirst, call, connect, exit, onStop, retry, run };
