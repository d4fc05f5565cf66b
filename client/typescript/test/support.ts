// What the tests share. tests/system/typescript/unit.sh runs them at the top of the checkout.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Client, StatusChange } from '../dist/index';
import { Member } from '../dist/testing';

export const run = promisify(execFile);

export async function startMember(t: TestContext): Promise<Member> {
  const member = await Member.start();
  t.after(() => member.close());
  return member;
}

export async function until(condition: () => unknown): Promise<void> {
  for (const deadline = performance.now() + 60_000; !(await condition()); await sleep(10)) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${condition.toString()}`);
  }
}

export async function countChildren(client: Client, parent: string): Promise<number> {
  return (await client.get(parent).catch(() => undefined))?.children ?? 0;
}

export function writeFile(t: TestContext, content: string | Buffer, mode = 0o600): string {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-'));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  fs.writeFileSync(`${directory}/file`, content);
  fs.chmodSync(`${directory}/file`, mode);
  return `${directory}/file`;
}

/** Listens until the end of the test, and returns the port. */
export async function listen(t: TestContext, server: net.Server): Promise<number> {
  server.on('connection', (socket: net.Socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as net.AddressInfo).port;
}

/** Passes bytes to a member, also those of TLS. `pauseMs` follows each 8 KiB from the member, and `passes` can drop them. */
export async function openLink(t: TestContext, target: string) {
  const sockets: net.Socket[] = [];
  const forward = async (client: net.Socket) => {
    const member = net.connect(Number(target.split(':')[1]), '127.0.0.1');
    sockets.push(client.on('error', () => {}).on('close', () => member.destroy()));
    client.pipe(member);
    for await (const chunk of member as AsyncIterable<Buffer>) {
      for (let at = 0; at < chunk.length && link.passes(chunk); at += 8192) {
        client.write(chunk.subarray(at, at + 8192));
        if (link.pauseMs) await sleep(link.pauseMs);
      }
    }
  };
  const server = net.createServer((client) => void Promise.allSettled([forward(client)]).then(() => client.end()));
  const link = {
    endpoints: `127.0.0.1:${await listen(t, server)}`,
    pauseMs: 0,
    passes: (chunk: Buffer) => chunk.length > 0,
    drop: () => sockets.splice(0).forEach((socket) => socket.destroy()),
  };
  return link;
}

/** Returns an array that grows with the client's status changes. */
export function changesOf(client: Client): StatusChange['kind'][] {
  const kinds: StatusChange['kind'][] = [];
  client.onStatusChange(({ kind }) => kinds.push(kind));
  return kinds;
}

export const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** Returns a function that changes a few bytes of its input, the same way in every run. */
export function mutator(seed: number): (input: Buffer) => Buffer {
  const random = (limit: number) => (seed = (seed * 48271) % 0x7fffffff) % limit;
  return (input) => {
    const bytes = [...input];
    for (let count = 1 + random(3); count > 0; count--) {
      const inserted = [[], [random(256)], [input[random(input.length)]!]][random(3)]!;
      bytes.splice(random(bytes.length + 1), random(2), ...inserted);
    }
    return Buffer.from(bytes);
  };
}
