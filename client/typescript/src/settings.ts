// The configuration of a client.

import os from 'node:os';
import path from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import { splitAddress } from './address';
import { checkDuration, checkKeys, isPrintable } from './arguments';
import { fromEnvironment } from './credentials';
import { toError } from './errors';
import { IdentitySource } from './identity';

/** A missing field is taken from its `SYNOD_*` variable or else from the credentials file, as by the `synod` command. */
export interface ClientOptions {
  /** Some members, as HOST or HOST:PORT; the client learns the others. The last resort is 127.0.0.1:7400. */
  endpoints?: string | readonly string[];
  /**
   * A file from `synod init` or `synod cert issue`, or `null` for none. Its login and certificates are read again
   * for each connection. With this option or `tls`, no credentials come from the environment.
   */
  credentialsFile?: string | null;
  /** Replaces the certificates of the credentials file. */
  tls?: ConnectionOptions;
  /** `user` and `password`, or `token`, replace the login of the credentials file. */
  user?: string;
  password?: string;
  token?: string;
  /** How long locks, instances and ephemeral nodes outlast the last contact: from 1 s to 1 h, and 10 s by default. */
  sessionTimeoutMs?: number;
  /** Limits each call that has no `timeoutMs`: 30 s by default. `Infinity` means no limit. */
  requestTimeoutMs?: number;
  /** Identifies the client to operators. The default is PROGRAM[PID]@HOST. */
  name?: string;
  /** Makes the client prefer the members with this label. */
  site?: string;
  /** Where a member may send the client for better performance: `any` with a site, and otherwise `named` endpoints. */
  moves?: 'any' | 'named' | 'off';
  /**
   * Receives a line for each connection and each failure in the background. Without it, only warnings such as the loss
   * of a lock are reported, through `process.emitWarning`.
   */
  log?: (line: string) => void;
}

const KEYS =
  'endpoints credentialsFile tls user password token sessionTimeoutMs requestTimeoutMs name site moves log'.split(' ');

function openSource(options: ClientOptions): IdentitySource {
  const { credentialsFile, tls, endpoints = [], site, moves, name, user, password, token } = options;
  const layers = [
    fromEnvironment('site', 'moves', 'client_name'),
    { endpoints: [endpoints].flat().join(), site, moves, client_name: name, user, password, token },
  ];
  if ([user, password, token].some((value) => value !== undefined && typeof value !== 'string')) {
    throw new Error('the user, the password and the token must be strings');
  }
  if (credentialsFile || credentialsFile === null || tls) {
    return new IdentitySource(credentialsFile ?? undefined, layers, tls);
  }
  const login = fromEnvironment('authority', 'certificate', 'key', 'user', 'password', 'token', 'access_key', 'digest');
  return new IdentitySource(process.env.SYNOD_CREDENTIALS, [login, ...layers]);
}

function parseEndpoint(word: string): string {
  const address = word.trim().replace(/^[^:]*$|^.*\]$/, '$&:7400');
  splitAddress(address);
  return address;
}

function defaultName(): string {
  const program = path.basename(process.argv[1] ?? process.execPath);
  return `${program.slice(0, 48)}[${process.pid}]@${os.hostname().slice(0, 64)}`.toWellFormed();
}

function warnOfLog(error: unknown): void {
  process.emitWarning(`synod: the function in the option log has failed: ${toError(error).message}`);
}

export type Settings = ReturnType<typeof readSettings>;

export function readSettings(options: ClientOptions) {
  checkKeys(options, KEYS);
  const source = openSource(options);
  const { sessionTimeoutMs = 10_000, requestTimeoutMs = 30_000, log } = options;
  const { endpoints = '127.0.0.1', site = '', moves = site ? 'any' : 'named', client_name: name } = source.values();
  if (!Number.isInteger(sessionTimeoutMs) || sessionTimeoutMs < 1000 || sessionTimeoutMs > 3_600_000) {
    throw new Error('sessionTimeoutMs must be an integer from 1000 to 3600000');
  }
  if (!['off', 'named', 'any'].includes(moves)) throw new Error(`invalid moves "${moves}": expected off, named or any`);
  if (!/^[\w.-]{0,63}$/.test(site)) {
    throw new Error(`invalid site "${site}": expected at most 63 characters from A-Z a-z 0-9 . _ -`);
  }
  if (name && (!isPrintable(name) || Buffer.byteLength(name) > 128)) {
    throw new Error('the client name must be at most 128 bytes of printable UTF-8');
  }
  // The function runs later, so that it cannot disturb the client by calling it.
  const send = (line: string) => log && void Promise.resolve(`synod: ${line}`).then(log).catch(warnOfLog);
  return {
    source,
    endpoints: endpoints.split(',').map(parseEndpoint),
    sessionTimeoutMs,
    requestTimeoutMs: checkDuration('requestTimeoutMs', requestTimeoutMs),
    name: name ?? defaultName(),
    site,
    moves,
    log: send,
    /** Logs a loss that must leave a trace even without the option `log`. */
    warn: log ? send : (line: string) => process.emitWarning(line, 'SynodWarning'),
  };
}
