// What a client presents to a member. The files are read again for each connection.

import path from 'node:path';
import type * as tls from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import {
  type Credentials,
  fromEnvironment,
  isFile,
  merge,
  outranksWrapper,
  readCredentials,
  readText,
} from './credentials';
import { is, type SynodError, toError } from './errors';
import { lazy } from './lazy';
import type { Value } from './pack';
import { Rotation } from './rotation';

interface Login {
  /** The body of LOGIN. */
  body?: Value[];
  digest?: string;
  hasAccessKey: boolean;
}

/** The texts of the client's certificate and key. */
interface Certificate {
  cert?: string;
  key?: string;
}

export interface Identity {
  /** Missing for plain TCP. */
  tls?: tls.ConnectionOptions;
  login: Login;
  ca?: string;
  certificate: Certificate;
  /** Which kinds of credentials it has. */
  parts: boolean[];
}

/** Returns a clause with the subject of the client's certificate, or '' if that is unknown. */
export function describeCertificate(identity: Identity): string {
  const own = identity.certificate.cert ?? identity.tls?.cert;
  if (own === undefined || Array.isArray(own)) return '';
  try {
    return `, whose certificate is for ${JSON.stringify(new lazy.crypto.X509Certificate(own).subject)}`;
  } catch {
    return '';
  }
}

export function isLoginRefusal(error: unknown): error is SynodError {
  return is(error, 'WRONG_LOGIN', 'DENIED', 'BAD_ARGUMENT', 'UNSUPPORTED');
}

function encodeLogin({ user, password, token, access_key: keyFile }: Credentials): Value[] | undefined {
  const secret = password ?? token?.trim();
  if (!user && !secret && !keyFile) return undefined;
  if (token && (password || (user && !keyFile))) {
    throw new Error('a token is set together with a user or password: remove one of them');
  }
  if (password && !user) throw new Error('a password is set without a user');
  if (!secret && !keyFile) throw new Error('a user is set without a password');
  const key = keyFile ? Buffer.from(readText(keyFile).replace(/\r?(\n.*)?$/s, '')) : null;
  return [user?.toWellFormed() ?? null, secret ? Buffer.from(secret) : null, key, null];
}

function tlsOptions(ca: string | undefined, certificate: Certificate): tls.ConnectionOptions {
  return { secureContext: lazy.tls.createSecureContext({ ca, ...certificate, minVersion: 'TLSv1.2' }) };
}

function readPem(name: string): string {
  let text;
  try {
    text = readText(name, 4 << 20);
  } catch (cause) {
    throw new Error(`cannot read a file in PEM format: ${toError(cause).message}`, { cause });
  }
  if (!text.includes('-----BEGIN')) throw new Error(`${name} is not in PEM format`);
  return text;
}

function readTls({
  authority,
  certificate,
  key = certificate,
}: Credentials): Pick<Identity, 'tls' | 'ca' | 'certificate'> {
  if (!authority && !certificate) return { certificate: {} };
  const [ca, cert, privateKey] = [authority, certificate, certificate && key].map((name) => name && readPem(name));
  try {
    if (ca) new lazy.crypto.X509Certificate(ca); // createSecureContext ignores a CA that it cannot parse
    const own = { cert, key: privateKey };
    return { tls: tlsOptions(ca, own), ca, certificate: own };
  } catch (cause) {
    const names = [...new Set([authority, certificate, key])].filter(Boolean).join(', ');
    throw new Error(`cannot load ${names}: ${toError(cause).message}`, { cause });
  }
}

export class IdentitySource {
  /** Missing if there is none, or if it is a pipe and can be read only once. */
  readonly #file?: string;
  readonly #overrides: Credentials[];
  readonly #tls?: tls.ConnectionOptions;
  readonly #logins = new Rotation<Login>();
  readonly #certificates = new Rotation<Certificate>();
  #fromFile: Credentials = {};
  #latest: Identity;

  constructor(file: string | undefined, overrides: Credentials[], given?: tls.ConnectionOptions) {
    this.#tls = given && { secureContext: lazy.tls.createSecureContext(given), ...given };
    if (file && !path.isAbsolute(file)) file = process.cwd() + path.sep + file; // it must survive a chdir
    if (file) this.#fromFile = readCredentials(file);
    const ignoresVariable = file && this.#fromFile.endpoints && outranksWrapper(file);
    this.#overrides = ignoresVariable ? overrides : [fromEnvironment('endpoints'), ...overrides];
    if (file && isFile(file)) this.#file = file;
    if (this.#file && Object.keys(this.#fromFile).length === 0 && !this.values().endpoints) {
      throw new Error(`the credentials file ${file} has no settings`);
    }
    this.#latest = this.#read(this.values());
  }

  values(): Credentials {
    return merge(this.#fromFile, ...this.#overrides);
  }

  /** Returns the identity for a new connection: the last valid one while the files are missing or partly replaced. */
  load(log: (line: string) => void): Identity {
    const attempt = (step: () => void) => {
      try {
        step();
      } catch (error) {
        log(`keeping the previous credentials: ${toError(error).message}`);
      }
    };
    attempt(() => this.#reloadFile());
    attempt(() => this.#reloadIdentity());
    const latest = this.#latest;
    const [login, certificate] = [this.#logins.choose(latest.login), this.#certificates.choose(latest.certificate)];
    if (certificate === latest.certificate) return { ...latest, login };
    // The CA never falls back, because the operator may have stopped trusting the previous one.
    return { ...latest, login, certificate, tls: tlsOptions(latest.ca, certificate) };
  }

  /** Takes the result of a handshake, and reports whether the client falls back because of it. */
  note({ login, certificate }: Identity, error?: unknown): boolean {
    if (is(error, 'UNTRUSTED')) return this.#certificates.onRejected(certificate);
    // Each member has its own access key, and rejects the others.
    if (error) return isLoginRefusal(error) && !login.hasAccessKey && this.#logins.onRejected(login);
    this.#logins.onAccepted(login);
    this.#certificates.onAccepted(certificate);
    return false;
  }

  /** Reports whether the next connection would present another login than a rejected one. */
  hasOtherLogin(rejected: Identity): boolean {
    return !isDeepStrictEqual(this.load(() => {}).login, rejected.login);
  }

  #reloadFile(): void {
    if (!this.#file) return;
    const values = readCredentials(this.#file);
    if (Object.keys(values).length === 0 && Object.keys(this.#fromFile).length > 0) {
      throw new Error(`the credentials file ${this.#file} has no settings`);
    }
    this.#fromFile = values;
  }

  #reloadIdentity(): void {
    const values = this.values();
    for (const name of [values.access_key, values.authority, values.certificate, values.key]) {
      if (name && !isFile(name)) throw new Error(`${name} cannot be read again`); // a pipe could block
    }
    const next = this.#read(values);
    // A file that is being written may be valid but incomplete, and would make the client anonymous.
    if (this.#latest.parts.some((isPresent, index) => isPresent && !next.parts[index])) {
      throw new Error('the CA, the certificate or the login is missing; restart the program if that is intended');
    }
    this.#latest = next;
  }

  #read(values: Credentials): Identity {
    const { digest, authority, certificate } = values;
    if (digest && !digest.includes(':')) throw new Error('the digest must have the form USER:PASSWORD');
    const login = { body: encodeLogin(values), digest, hasAccessKey: Boolean(values.access_key) };
    const parts = [login.body, authority, certificate].map(Boolean);
    return { ...(this.#tls ? { tls: this.#tls, certificate: {} } : readTls(values)), login, parts };
  }
}
