// Campaigns for leadership.  Start several, and stop the leader: the next one takes over.
//
//     node election.js 127.0.0.1:2181 /elections/scheduler NAME
'use strict';
const { becomeFirst, connect, exit, onStop, run } = require('./connection');

run('election.js HOSTS PATH NAME', 3, async (hosts, path, name) => {
    const client = await connect(hosts);
    onStop(() => exit(client, 0));

    await becomeFirst(client, path, 'latch', name);
    console.log(`${name} leads`); // do the leader's work here; the program exits before its session can expire
});
