// A connection to one member, and its handshake.

import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { splitAddress } from './address';
import { Call, decodeRefusal, decodeResponse, Op } from './call';
import { now, Stopwatch } from './clock';
import { is, SynodError, toError } from './errors';
import { encodeFrame, Frame, FrameReader, type Message } from './frame';
import { describeCertificate, type Identity } from './identity';
import type { Renewal } from './keepalive';
import { startTls } from './names';
import { type Fields, pack, type Value } from './pack';
import { Notifier, type Scope } from './scope';
import type { Stream } from './stream';

export const HANDSHAKE_TIMEOUT_MS = 15_000;
export const MOVING = new Error('moving to another member');
const HELLO = [1, 1, 1, null, 0, null, 0, '', 'synod-typescript'];
const LEVEL_MIN = 7;
const LEADERLESS_OUTAGE_MS = 1500; // a shorter time without a leader is only an election
const UPLOAD_BYTES = 16 << 10; // a PING can be slow behind a larger request

export class Connection {
  readonly host: string;
  readonly ip: string;
  cluster = '';
  member = 0n;
  /** The highest feature level that the member supports. */
  level = 0;
  /** Why it was closed. */
  error?: Error;

  readonly inFlight = new Map<number, Call>();
  readonly renewals = new Map<number, Renewal>();
  /** Those whose WATCH has its response. */
  readonly streams = new Map<number, Stream>();
  lastXid = 0;
  lastPing = 0;
  lastPong = 0;
  /** The PING whose PONG shows that the member receives again; 0 after PROGRESS. */
  stallPing = 0;
  lastRenewal = 0;
  lastWatch = 0;
  membership = 0n;
  /** How long the member has had no leader. */
  awayMs = 0;
  pingedAt = 0;
  /** When the latest PING or KEEPALIVE was sent. */
  probedAt = 0;
  /** When the latest bytes arrived. */
  arrivedAt = 0;
  /** They have not completed a frame or an event. */
  isPartial = false;
  readonly age = new Stopwatch();
  readonly unponged = new Stopwatch();
  readonly unanswered = new Stopwatch();
  readonly unrenewed = new Stopwatch();

  /** Why the client dials other members, and since when. That alone is no outage. */
  search?: { reason: Error; since: number };
  /** A stalled connection gets no requests, and stays open while the client looks for another member. */
  stall?: { reason: Error; since: number };
  /** The search for a successor, which ends when `search` changes or the connection closes. */
  step?: Scope;
  /** The member that this one suggests. */
  suggestion?: bigint;
  readonly suggested = new Notifier();

  readonly #socket: Socket;
  readonly #tcp: Socket;
  readonly #reader = new FrameReader();
  readonly #input = new Notifier();
  #output: Buffer[] = [];
  #bytesRead = 0;
  /** The last request that was sent before `unrenewed` started. */
  #aheadXid = 0;
  /** A large request that may still be in transit, or 0. */
  #uploadXid = 0;

  constructor(
    readonly address: string,
    readonly identity: Identity,
    socket: Socket,
  ) {
    [this.host] = splitAddress(address);
    this.ip = socket.remoteAddress ?? '';
    this.#tcp = socket;
    this.#socket = identity.tls ? startTls(socket, this.host, identity.tls) : socket;
    this.#socket.on('error', (error) => this.close(error));
    this.#socket.on('close', () => this.close(new Error('the member has closed the connection')));
    this.#socket.on('data', (chunk: Buffer) => {
      this.noteInput();
      this.#reader.push(chunk);
      this.#input.notify();
    });
  }

  close(reason: Error = new SynodError('CLOSED')): void {
    if (this.error) return;
    this.error = reason;
    this.#socket.destroy();
    this.#input.notify();
  }

  /** Excuses the time spent within a frame or an event. It counts below TLS, which hides an incomplete record. */
  noteInput(): void {
    const { bytesRead } = this.#tcp;
    if (bytesRead === this.#bytesRead) return;
    const time = now();
    if (this.isPartial) {
      this.unanswered.discount(time - this.arrivedAt);
      this.unrenewed.discount(time - this.arrivedAt);
    }
    [this.#bytesRead, this.arrivedAt, this.isPartial] = [bytesRead, time, true];
  }

  /** Returns for how long an answer has been due while nothing at all has arrived. */
  silenceMs(): number {
    this.noteInput();
    const dueSince = Math.min(this.unanswered.since, this.unrenewed.since, this.unponged.since);
    return Math.max(now() - Math.max(dueSince, this.arrivedAt), 0);
  }

  get isTransferring(): boolean {
    return this.#uploadXid !== 0 || this.isPartial;
  }

  /** The member has had no leader for longer than an election takes. */
  get isLeaderless(): boolean {
    return this.awayMs >= LEADERLESS_OUTAGE_MS;
  }

  /** Starts the wait for the answer to a KEEPALIVE, or to the request that binds the session. */
  awaitRenewal(): void {
    if (this.unrenewed.since === Infinity) this.#aheadXid = this.lastXid;
    this.unrenewed.start();
  }

  /** Restarts the waits that the response to a request, or its upload, may have prolonged. */
  onAnswer(xid: number): void {
    if (this.inFlight.size > 0) this.unanswered.restart();
    else this.unanswered.stop();
    if (xid >= this.#uploadXid) this.#uploadXid = 0;
    if (xid <= this.#aheadXid) this.unrenewed.restart();
  }

  /** The PING of a stall waits behind an upload, which the member is receiving. */
  onProgress(): void {
    this.stallPing = 0;
    this.onAnswer(0);
  }

  endSearch(): void {
    if (this.search) this.step?.cancel();
    this.search = undefined;
  }

  send(type: number, fields: Value[]): void {
    this.#output.push(encodeFrame(type, pack(fields)));
  }

  sendCall(call: Call): void {
    call.xid = ++this.lastXid;
    call.copies++;
    call.sentAt = now();
    if (call.body.length > UPLOAD_BYTES) this.#uploadXid = call.xid;
    this.inFlight.set(call.xid, call);
    this.unanswered.start();
    this.#output.push(call.encode());
  }

  /** Ignores the responses to these calls. */
  forget(calls: Call[]): void {
    for (const call of calls) if (this.inFlight.get(call.xid) === call) this.inFlight.delete(call.xid);
  }

  /** Writes all frames with one system call. */
  flush(): void {
    const [first, second] = this.#output;
    if (first && !this.error) this.#socket.write(second ? Buffer.concat(this.#output) : first);
    this.#output = [];
    if (this.#socket.writableLength > 64 << 20) this.close(new Error('the member does not read its input'));
  }

  /** Passes each message on. An exception closes the connection. */
  listen(onMessage: (message: Message) => void, onClose: (reason: Error) => void): void {
    const drain = () => {
      try {
        for (let message; !this.error && (message = this.#reader.next());) onMessage(message);
      } catch (error) {
        this.close(toError(error));
      }
      if (this.error) onClose(this.error);
    };
    this.#input.add(drain);
    drain();
  }

  /** Exchanges HELLO, and asks whether the member has a leader. */
  async greet(scope: Scope, profile: Value[]): Promise<void> {
    try {
      this.send(Frame.HELLO, HELLO);
      this.send(Frame.PING, [1, true, ...profile]);
      const hello = await this.#expect(scope, Frame.HELLO);
      const [oldest, newest, role] = [hello.number(), hello.number(), hello.number()];
      if (oldest > 1 || newest < 1 || role !== 2) throw new SynodError('WRONG_PROTOCOL');
      this.cluster = hello.bytes()?.toString('hex') ?? '';
      this.member = hello.bigint();
      this.level = hello.skip(4).number();
      // Such a member would ignore some arguments.
      if (this.level < LEVEL_MIN)
        throw new SynodError('WRONG_PROTOCOL', 'the member is older than 0.8.0: upgrade the ensemble');
      const pong = (await this.#expect(scope, Frame.PONG)).skip(1);
      [this.awayMs, this.membership] = [pong.number(), pong.bigint()];
    } catch (error) {
      throw this.#classify(toError(error));
    }
  }

  #classify(error: NodeJS.ErrnoException): Error {
    if ((this.#socket as Partial<TLSSocket>).authorizationError) {
      return new SynodError(
        'UNTRUSTED',
        `this client does not accept the certificate of the member at ${this.address}`,
        error,
      );
    }
    if (/^ERR_SSL_.*ALERT/.test(error.code ?? '')) {
      return new SynodError('UNTRUSTED', `the member rejected this client${describeCertificate(this.identity)}`, error);
    }
    if (is(error, 'BAD_MESSAGE') || error.code?.startsWith('ERR_SSL_') || error.code === 'EPROTO') {
      return new SynodError('WRONG_PROTOCOL', 'check the port, and whether the member uses TLS', error);
    }
    return error;
  }

  /** Logs in and proves the digest identity. */
  async authenticate(scope: Scope): Promise<void> {
    const { body, digest } = this.identity.login;
    if (body) await this.ask(scope, Op.LOGIN, body);
    if (digest) await this.ask(scope, Op.AUTH_ADD, ['digest', Buffer.from(digest)]);
  }

  /** Makes a request during the handshake. */
  async ask(scope: Scope, op: number, body: Value[]): Promise<void> {
    this.sendCall(new Call(op, body));
    this.inFlight.clear();
    this.unanswered.stop();
    const { error } = decodeResponse((await this.#expect(scope, Frame.RESPONSE)).skip(1));
    if (error) throw error;
  }

  async #expect(scope: Scope, type: number): Promise<Fields> {
    this.flush();
    for (const deadline = now() + HANDSHAKE_TIMEOUT_MS; ;) {
      scope.check();
      const message = this.#reader.next();
      if (message?.type === type) return message.fields;
      if (message?.type === Frame.REFUSED) throw decodeRefusal(message.fields);
      if (message) continue;
      if (this.error) throw this.error;
      if (now() >= deadline) throw new Error('the member does not respond');
      await scope.sleep(deadline - now(), this.#input);
    }
  }
}
