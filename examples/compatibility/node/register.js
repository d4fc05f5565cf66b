// Registers an instance of a service while this program runs.
//
//     node register.js 127.0.0.1:2181 web 10.0.0.7 8080
'use strict';
const { randomUUID } = require('node:crypto');
const { CreateMode, Exception } = require('node-zookeeper-client');
const { call, connect, ensurePath, exit, onStop, retry, run } = require('./connection');

run('register.js HOSTS SERVICE ADDRESS PORT', 4, async (hosts, service, address, port) => {
    const client = await connect(hosts);
    onStop(() => exit(client, 0));

    // Synod's resolvers, DNS and HTTP catalogs find the records below /services.
    const id = randomUUID();
    const record = Buffer.from(JSON.stringify({ address, port: Number(port) }));
    await retry(async () => {
        await ensurePath(client, `/services/${service}`);
        await call(client, 'create', `/services/${service}/${id}`, record, CreateMode.EPHEMERAL);
    }, Exception.NODE_EXISTS); // an earlier try has succeeded
    console.log(`registered as ${id}`); // serve requests here
});
