// Runs a command while holding a lock, and exits with its status.
// A fenced write stores the status in the node PATH-state.  The command can fence its own writes with $LOCK_NODE.
//
//     node lock.js 127.0.0.1:2181 /locks/report COMMAND...
'use strict';
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { hostname } = require('node:os');
const { becomeFirst, connect, exit, fail, onStop, run, writeFenced } = require('./connection');

run('lock.js HOSTS PATH COMMAND...', 3, async (hosts, path, program, ...args) => {
    const client = await connect(hosts);
    let command;
    onStop(() => command ? command.kill() : exit(client, 1));
    process.once('exit', () => command?.kill('SIGKILL')); // the session is lost, and the lock with it

    const contender = await becomeFirst(client, path, 'lock', hostname());
    command = spawn(program, args, { stdio: 'inherit', env: { ...process.env, LOCK_NODE: contender } });
    const [status] = await once(command, 'exit').catch((error) => {
        console.error(error.message);
        return [127];
    });
    if (!await writeFenced(client, contender, `${path}-state`, `status ${status ?? 1}`))
        fail('the lock is lost');
    exit(client, status ?? 1); // closing the session releases the lock
});
