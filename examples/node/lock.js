// Runs a command while holding a lock, and exits with its status.
//
//     node lock.js 127.0.0.1:2181 /locks/report COMMAND...
'use strict';
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { hostname } = require('node:os');
const { becomeFirst, connect, exit, onStop, run } = require('./connection');

run('lock.js HOSTS PATH COMMAND...', 3, async (hosts, path, program, ...args) => {
    const client = await connect(hosts);
    let command;
    onStop(() => command ? command.kill() : exit(client, 1));
    process.once('exit', () => command?.kill('SIGKILL')); // the session is lost, and the lock with it

    await becomeFirst(client, path, 'lock', hostname());
    command = spawn(program, args, { stdio: 'inherit' });
    const [status] = await once(command, 'exit').catch((error) => {
        console.error(error.message);
        return [127];
    });
    exit(client, status ?? 1); // closing the session releases the lock
});
