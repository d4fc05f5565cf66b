// Prints the instances of a service whenever they change, without those whose record says that they take no requests.
//
//     node discover.js 127.0.0.1:2181 web
'use strict';
const { Exception } = require('node-zookeeper-client');
const { call, connect, exit, onStop, retry, run } = require('./connection');

// Return "ADDRESS:PORT", or undefined.  Any client can write a record, so it may be malformed.
function endpointOf(data) {
    try {
        const { address, port, state = 'passing', enabled = true } = JSON.parse(data);
        return address && port && enabled && ['passing', 'warning'].includes(state) ? `${address}:${port}` : undefined;
    } catch {
        return undefined;
    }
}

// Read the instances, and leave watches that call WATCHER at the next change.
async function readEndpoints(client, path, watcher) {
    const read = (method, node) => retry(() => call(client, method, node, watcher), Exception.NO_NODE);
    await read('exists', path);
    const ids = await read('getChildren', path) ?? [];
    const records = await Promise.all(ids.map((id) => read('getData', `${path}/${id}`)));
    return records.map(endpointOf).filter(Boolean).sort();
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
