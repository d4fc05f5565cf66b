// Starts a real member for tests: the program that $SYNODD names, or the synodd in PATH or in an sbin directory.

import './bundling';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { isFile } from './credentials';
import { toError } from './errors';
import { Client, type ClientOptions, SynodError } from './index'; // this file's bundle has its own copy of other modules

/** The shell kills the member when its input ends, so the member cannot outlive this process. */
const SUPERVISOR =
  'exec 3<&0; "$@" & member=$!; (read -r _ <&3; kill -KILL $member) & wait $member; s=$?; kill $!; exit $s';

const FLAGS = ['--http', 'off', '--space-reserve-bytes', '0', '--segment-bytes', '4M'];

function findProgram(): string {
  const directories = [...(process.env.PATH ?? '').split(path.delimiter), '/usr/local/sbin', '/usr/sbin'];
  const name = process.env.SYNODD || 'synodd';
  const program = (name.includes(path.sep) ? [name] : directories.map((each) => path.join(each, name))).find(isFile);
  if (!program) throw new Error(`cannot find ${name}: install the Synod server, or set SYNODD to its path`);
  return path.resolve(program);
}

async function freeAddresses(): Promise<string[]> {
  const servers = [net.createServer().listen(0, '127.0.0.1'), net.createServer().listen(0, '127.0.0.1')];
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as net.AddressInfo).port}`);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return addresses;
}

/** An ensemble of one, on free loopback ports and with a temporary data directory. It has no TLS or access control. */
export class Member implements AsyncDisposable {
  /** The client address, for example for SYNOD_ENDPOINTS. */
  readonly endpoint: string;
  readonly #directory = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-test-'));
  readonly #command: string[];
  readonly #clients: Client[] = [];
  #running?: { shell: ChildProcess; ended: AbortSignal };

  private constructor(program: string, [endpoint = '', peer]: string[], flags: readonly string[]) {
    this.endpoint = endpoint;
    this.#command = [program, '--name', 'a', '--data', path.join(this.#directory, 'data'), '--clients', endpoint];
    this.#command.push('--peers', `a=${peer}`, ...FLAGS, ...flags);
  }

  /** Starts a member and waits until it serves requests. The flags are further arguments of synodd. */
  static async start(flags: readonly string[] = []): Promise<Member> {
    for (let attempt = 1; ; attempt++) {
      const member = new Member(findProgram(), await freeAddresses(), flags);
      try {
        await member.restart();
        return member;
      } catch (error) {
        await member.close();
        if (attempt === 5 || !toError(error).message.includes('in use')) throw error;
      }
    }
  }

  /** What the member has logged. */
  get log(): string {
    return fs.readFileSync(path.join(this.#directory, 'log'), 'utf8');
  }

  /** Returns a client that takes no credentials from the environment, and is closed with the member. */
  async connect(options: ClientOptions = {}): Promise<Client> {
    const client = await Client.connect({ endpoints: this.endpoint, credentialsFile: null, ...options });
    this.#clients.push(client);
    return client;
  }

  /**
   * Ends a client's session as if it had timed out. Its locks and ephemeral nodes are gone when this resolves, and the
   * client learns of that a moment later. It runs the synod command that is beside synodd or in PATH.
   */
  async expireSession(client: Client): Promise<void> {
    const { session } = client.status;
    if (!session) throw new Error('the client has no session: it opens one at its first write');
    const beside = path.join(path.dirname(this.#command[0]!), 'synod');
    const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('SYNOD_'));
    const env = { ...Object.fromEntries(variables), SYNODD_CREDENTIALS_FILE: '' };
    await promisify(execFile)(
      isFile(beside) ? beside : 'synod',
      ['-e', this.endpoint, 'session', 'end', `${session}`],
      { env },
    );
  }

  /** Ends the member like a crash. Its data and its address stay for `restart`. */
  async kill(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    running?.shell.stdin?.destroy();
    if (running && !running.ended.aborted) await once(running.ended, 'abort');
  }

  /** Kills the member if it runs, starts it, and waits until it serves requests. */
  async restart(): Promise<void> {
    await this.kill();
    const [log, ended] = [fs.openSync(path.join(this.#directory, 'log'), 'a'), new AbortController()];
    const shell = spawn('/bin/sh', ['-c', SUPERVISOR, 'sh', ...this.#command], { stdio: ['pipe', log, log] });
    fs.closeSync(log);
    shell.on('error', (error) => ended.abort(error)).on('exit', () => ended.abort(new Error('synodd has ended')));
    this.#running = { shell, ended: ended.signal };
    try {
      await using client = new Client({ endpoints: this.endpoint, credentialsFile: null });
      await client.get('/', { signal: ended.signal, timeoutMs: 60_000 }).catch((error: unknown) => {
        if (!(error instanceof SynodError && error.code === 'DENIED')) throw error;
      });
    } catch (cause) {
      await this.kill();
      throw new Error(`the member did not start:\n${this.log}`, { cause });
    }
  }

  /** Closes its clients, kills the member and removes its data. It fails if the member had ended by itself. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#clients.splice(0).map((client) => client.close()));
    const crashLog = this.#running?.ended.aborted && this.log;
    await this.kill();
    fs.rmSync(this.#directory, { recursive: true, force: true });
    if (typeof crashLog === 'string') throw new Error(`the member ended unexpectedly:\n${crashLog}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
