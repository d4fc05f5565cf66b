// Prints the healthy instances of a service whenever they change.
//
//     node discover.js 127.0.0.1:2181 web
'use strict';
const { Exception } = require('node-zookeeper-client');
const { call, connect, exit, onStop, retry, run } = require('./connection');

const SUSPECT = '7fffffffffffffff'; // the owner of an instance whose session or lease has expired

function isHealthy({ state, checks, enabled, payload }) {
    return ['passing', 'warning'].includes(state ?? 'passing')
        && !checks?.some?.((check) => check?.status === 'critical')
        && enabled !== false // Curator's way to drain, and Spring Cloud's
        && payload?.metadata?.instance_status !== 'OUT_OF_SERVICE';
}

// Return "ADDRESS:PORT", or undefined.  Any client can write a record, so it may be malformed.
function endpointOf(data, stat) {
    try {
        const { address, port, ...rest } = JSON.parse(data);
        const isValid = typeof address === 'string' && address && Number.isInteger(port) && port > 0 && port < 65536;
        if (!isValid || !isHealthy(rest) || stat.ephemeralOwner.toString('hex') === SUSPECT)
            return undefined;
        return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
    } catch {
        return undefined;
    }
}

function readEndpoint(client, path, watcher) {
    return retry(() => new Promise((resolve, reject) => {
        client.getData(path, watcher, (error, data, stat) => error ? reject(error) : resolve(endpointOf(data, stat)));
    }), Exception.NO_NODE);
}

// Read the instances, and leave watches that call WATCHER at the next change.
async function readEndpoints(client, path, watcher) {
    const read = (method, node) => retry(() => call(client, method, node, watcher), Exception.NO_NODE);
    await read('exists', path);
    const ids = await read('getChildren', path) ?? [];
    const endpoints = await Promise.all(ids.map((id) => readEndpoint(client, `${path}/${id}`, watcher)));
    return endpoints.filter(Boolean).sort();
}

run('discover.js HOSTS SERVICE', 2, async (hosts, service) => {
    const client = await connect(hosts);
    onStop(() => exit(client, 0));

    let wake;
    const watcher = () => wake(); // one function, so that the library keeps one watch per node
    for (;;) {
        const changed = new Promise((resolve) => { wake = resolve; });
        console.log(`instances: ${(await readEndpoints(client, `/services/${service}`, watcher)).join(' ')}`);
        await changed;
    }
});
