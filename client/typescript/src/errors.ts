// The errors of the protocol and of this package.

import { types } from 'node:util';

const CODES = {
  NOT_FOUND: [1, 'no such node'],
  EXISTS: [2, 'the node already exists'],
  NO_PARENT: [3, 'the parent node does not exist'],
  NOT_EMPTY: [4, 'the node has children'],
  CONFLICT: [5, 'a condition failed'],
  COMPACTED: [6, 'the requested revision has been compacted'],
  SESSION_ENDED: [7, 'the session has ended'],
  NO_CHILDREN: [8, 'a node owned by a session or lease cannot have children'],
  NO_LEASE: [9, 'no such lease or session'],
  FENCED: [10, 'the lock or claim is not held with this fencing token'],
  NOT_HELD: [11, 'the lock is not held'],
  HELD: [12, 'the lock has another holder'],
  NOT_A_LOCK: [13, 'the node is not a lock'],
  LIMIT: [14, 'a resource limit is reached'],
  QUOTA: [15, 'quota exceeded'],
  SESSION_MOVED: [16, 'another connection has taken over the session'],
  BAD_PATH: [20, 'the path is not valid'],
  RESERVED: [21, '/synod is reserved for system nodes'],
  TOO_LARGE: [22, 'the data or message exceeds the size limit'],
  BAD_ARGUMENT: [23, 'an argument is not valid'],
  BAD_MESSAGE: [24, 'the message is malformed'],
  UNSUPPORTED: [25, 'the server does not support this operation'],
  BAD_CONFIG: [26, 'the configuration is not valid'],
  WRONG_PROTOCOL: [30, 'protocol mismatch'],
  WRONG_CLUSTER: [31, 'the peer belongs to another cluster'],
  WRONG_SECRET: [34, "the session's secret is wrong"],
  UNTRUSTED: [35, 'the TLS handshake failed'],
  DENIED: [36, 'permission denied'],
  WRONG_LOGIN: [37, 'authentication failed'],
  RETRY: [40, 'the member is temporarily unable to serve the request'],
  NO_QUORUM: [41, 'cannot reach a quorum of members'],
  BUSY: [42, 'too many requests or connections'],
  NO_SPACE: [43, 'the disk is nearly full: only reads and deletes are accepted'],
  OUT_OF_ORDER: [44, 'an earlier write of this session is missing'],
  TIMEOUT: [45, 'timed out'],
  UNKNOWN_OUTCOME: [46, 'the write may or may not have been applied'],
  CLOSED: [47, 'closed'],
  CANCELLED: [48, 'cancelled'],
  IO: [60, 'disk or network I/O failed'],
  NO_LEADER: [1000, 'the election has no leader'],
  NO_INSTANCE: [1001, 'the service has no usable instance'],
  TAKEN_OVER: [1002, 'another client has registered this instance'],
  REMOVED: [1003, 'another client has removed this instance'],
  NOT_RENEWED: [1004, 'the session or lease was not renewed in time'],
} as const;

/** The kind of an error. `OTHER` stands for a number that this package does not know. */
export type ErrorCode = keyof typeof CODES | 'OTHER';

const NAMES = new Map<number, keyof typeof CODES>(
  Object.entries(CODES).map(([name, [errno]]) => [errno, name as keyof typeof CODES]),
);

/** A failed call. A write that fails with any code except `UNKNOWN_OUTCOME` has changed nothing. */
export class SynodError extends Error {
  readonly code: ErrorCode;
  /** The code's number in the protocol. Those from 1000 belong to this package. */
  readonly errno: number;
  /** The revision at which the ensemble gave this error, for example to watch a missing node from there. */
  declare revision?: bigint;
  /** The operation that made a transaction fail. */
  declare failedOperation?: { branch: 'then' | 'else'; index: number };

  constructor(code: Exclude<ErrorCode, 'OTHER'> | number, detail = '', cause?: unknown) {
    const name = typeof code === 'number' ? NAMES.get(code) : code;
    const parts = [name ? CODES[name][1] : `error ${code}`, detail, isError(cause) && cause.message];
    super(parts.filter(Boolean).join(': '), cause === undefined ? {} : { cause });
    this.code = name ?? 'OTHER';
    this.errno = typeof code === 'number' ? code : CODES[code][0];
  }

  /** Lets `JSON.stringify` accept the error. `revision` becomes a decimal string. */
  toJSON(): object {
    return { name: this.name, ...plainBigints(this), message: this.message };
  }

  static {
    this.prototype.name = 'SynodError';
  }
}

/** Returns a shallow copy with decimal strings in place of bigints, which JSON lacks. */
export function plainBigints(object: object): object {
  const entries: [string, unknown][] = Object.entries(object);
  return Object.fromEntries(entries.map(([key, value]) => [key, typeof value === 'bigint' ? String(value) : value]));
}

/** Creates an error whose stack nothing will read. Capturing a stack costs about as much as a request. */
export function withoutStack(errno: number, detail: string, cause?: unknown): SynodError {
  const limit = Error.stackTraceLimit;
  Reflect.set(Error, 'stackTraceLimit', 0); // unlike an assignment, it does not throw under --frozen-intrinsics
  try {
    return new SynodError(errno, detail, cause);
  } finally {
    Reflect.set(Error, 'stackTraceLimit', limit);
  }
}

/** Returns a copy of the error with another message, and with the caller's stack. */
export function reword(error: SynodError, message: string): SynodError {
  const copy = Object.assign(withoutStack(error.errno, '', error.cause), error, { message });
  Error.captureStackTrace(copy, reword);
  return copy;
}

/** Names the public call that failed. */
export function about<E>(call: string, path: string, error: E): E | SynodError {
  return error instanceof SynodError ? reword(error, `${call} ${path}`.trim() + `: ${error.message}`) : error;
}

/** Under Jest, Node's own errors come from another realm. */
function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value);
}

export function toError(error: unknown): Error {
  return isError(error) ? error : new Error(typeof error === 'string' ? error : 'no Error was thrown');
}

/** Tests the error and its causes, except for the reason of a caller's signal. */
export function is(error: unknown, ...codes: ErrorCode[]): boolean {
  if (!(error instanceof SynodError)) return false;
  return codes.includes(error.code) || (error.code !== 'CANCELLED' && is(error.cause, ...codes));
}

/** Returns a handler for `catch` that ignores these codes. */
export function ignoring(...codes: ErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!is(error, ...codes)) throw error;
  };
}

/** Also keeps a failure from ending the process if nothing else waits for the promise. */
export function succeeds(promise: Promise<unknown>): Promise<boolean> {
  return promise.then(() => true).catch(() => false);
}

/** Reports whether a member that sent this error wants the request again. */
export function isRetry({ errno, code }: SynodError): boolean {
  return (errno >= 40 && errno <= 47 && code !== 'NO_SPACE') || (errno >= 60 && errno <= 63);
}

/** Reports whether the error comes from an outage, after which the same steps can succeed. */
export function isOutage(error: unknown): boolean {
  return is(error, 'TIMEOUT', 'UNKNOWN_OUTCOME', 'SESSION_ENDED');
}
