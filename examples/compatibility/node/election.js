// Campaigns for leadership.  Start several, and stop the leader: the next one takes over.
// The leader's work is a fenced write of its name to the node PATH-state, once a second.
//
//     node election.js 127.0.0.1:2181 /elections/scheduler NAME
'use strict';
const { setTimeout: sleep } = require('node:timers/promises');
const { becomeFirst, connect, exit, onStop, run, writeFenced } = require('./connection');

run('election.js HOSTS PATH NAME', 3, async (hosts, path, name) => {
    const client = await connect(hosts);
    onStop(() => exit(client, 0));

    const contender = await becomeFirst(client, path, 'latch', name);
    console.log(`${name} leads`); // the program exits before its session can expire, unless it is paused
    while (await writeFenced(client, contender, `${path}-state`, name))
        await sleep(1000);
    console.log(`${name} no longer leads`);
    exit(client, 1);
});
