// Requests and their responses.

import { Backoff, Stopwatch } from './clock';
import type { Connection } from './connection';
import { SynodError, withoutStack } from './errors';
import { encodeFrame, Frame } from './frame';
import { Fields, pack, type Value, wide } from './pack';
import type { SessionState } from './session';

export const Op = {
  GET: 1,
  STAT: 2,
  LIST: 3,
  CHECK: 5,
  CREATE: 10,
  SET: 11,
  PUT: 12,
  DELETE: 13,
  TXN: 14,
  ACQUIRE: 16,
  RELEASE: 17,
  ADD: 18,
  SESSION_OPEN: 20,
  SESSION_ATTACH: 21,
  SESSION_CLOSE: 22,
  LEASE_GRANT: 23,
  REVOKE: 24,
  LOGIN: 25,
  MEMBERS: 31,
  AUTH_ADD: 38,
  WATCH: 40,
  UNWATCH: 41,
  TAKE: 50,
  CLAIM: 51,
  ACK: 59,
  NACK: 60,
} as const;

export const Flag = {
  SEQUENTIAL: 1,
  PARENTS: 2,
  RECURSIVE: 4,
  PREVIOUS: 8,
  WITH_STAT: 16,
  WITH_DATA: 32,
  SHARED: 64,
  TRY: 128,
} as const;

export const Consistency = { LINEARIZABLE: 0, AT_LEAST: 1, LOCAL: 2 } as const;

/** The body of a DELETE that always fails. It uses up the number of a write that was given up. */
export const FILLER: Value[] = ['/nothing', 0, null, [[3, 1, null, 2n ** 63n - 1n]]];

export interface Response {
  revision: bigint;
  error?: SynodError;
  result: Fields;
}

/** Decodes the fields of RESPONSE that follow the xid. */
export function decodeResponse(fields: Fields): Response {
  const errno = fields.number();
  const revision = fields.bigint();
  fields.skip(1);
  if (errno === 0) return { revision, error: undefined, result: fields.array() };
  const detail = typeof fields.peek() === 'string' ? fields.text() : '';
  const error = withoutStack(errno, detail); // the public call adds its own
  if (revision) error.revision = revision;
  return { revision, error, result: fields.array() };
}

export function decodeRefusal(fields: Fields): SynodError {
  return new SynodError(fields.number() || 'BAD_MESSAGE', fields.text());
}

/** A request that is sent until it has a final response. */
export class Call {
  body: Buffer;
  a = 0;
  b: number | bigint = 0;
  isWrite = false;
  isLinearizable = false;
  /** It outlasts a refused login and a full journal, because the session may do so too. */
  isCleanup = false;
  /** If set, the call is dropped with this connection. */
  connection?: Connection;
  /** If set, the write fails instead of moving to a later session. */
  session?: SessionState;
  /** Holds the call back while it returns true. */
  isBlocked?: () => boolean;
  deadline = Infinity;
  onFinish?: (response: Response) => void;
  /** Called if the write succeeds after it was given up. */
  onLate?: (response: Response) => void;
  /** A member that supports only lower feature levels must not get this write. */
  level = 0;
  response?: Response;

  xid = 0;
  sentAt = 0;
  copies = 0;
  /** The highest revision in a response when the call was sent. */
  floor = 0n;
  notBefore = 0;
  retries?: { refusal: SynodError; backoff: Backoff; age: Stopwatch };

  seq = 0;
  size = 0;
  /** Its number has a final response. */
  isSettled = false;
  /** The final error of a copy that did not reach the log. */
  rejection?: SynodError;

  constructor(
    public op: number,
    body: readonly Value[],
  ) {
    this.body = pack(body);
  }

  static write(op: number, body: readonly Value[], session?: SessionState): Call {
    const call = new Call(op, body);
    call.isWrite = true;
    call.session = session;
    return call;
  }

  static cleanup(op: number, body: readonly Value[], session?: SessionState): Call {
    return Object.assign(Call.write(op, body, session), { isCleanup: true });
  }

  /** Reports the first outcome, and ignores later ones. */
  finish(response: Response): void {
    if (this.response) return;
    this.response = response;
    this.onFinish?.(response);
  }

  fail(error: SynodError): void {
    this.finish({ revision: 0n, error, result: new Fields() });
  }

  /** Counts a refusal that is not final. */
  noteRefusal(refusal: SynodError): NonNullable<Call['retries']> {
    this.retries = { backoff: new Backoff(), age: new Stopwatch(), ...this.retries, refusal };
    return this.retries;
  }

  becomeFiller(): void {
    this.op = Op.DELETE;
    this.body = pack(FILLER);
  }

  encode(): Buffer {
    const head = pack([wide(this.xid), this.op, wide(this.a), typeof this.b === 'number' ? wide(this.b) : this.b]);
    head[0] = 0x95; // an array of five: the body is encoded only once, however often it is sent
    return encodeFrame(Frame.REQUEST, head, this.body);
  }
}
