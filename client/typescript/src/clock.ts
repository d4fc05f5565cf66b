// Time in milliseconds, on a monotonic clock that also runs while the machine is suspended.

import os from 'node:os';
import { performance } from 'node:perf_hooks';
import { real } from './timers';

const NOISE_MS = 10; // two clocks are not read at the same instant
const SLICE_MS = 10;
const readBootLead = () => os.uptime() * 1000 - performance.now();
const bootLead = readBootLead();
let wallLead = real.wallTime() - performance.now();
let suspended = 0;

/**
 * Node's monotonic clock stands still during a suspension, which therefore shows as a jump of the wall clock.
 * Linux then reports the suspended time, too slowly to ask at each call. Elsewhere every forward jump counts.
 */
export function now(): number {
  const monotonic = performance.now();
  const jump = real.wallTime() - monotonic - wallLead;
  wallLead += jump;
  if (Math.abs(jump) > NOISE_MS) {
    const total = process.platform === 'linux' ? readBootLead() - bootLead : suspended + jump;
    suspended = Math.max(suspended, total);
  }
  return monotonic + suspended;
}

export function clamp(value: number, low: number, high: number): number {
  return value < low ? low : Math.min(value, high);
}

/** Measures how long something has been outstanding. */
export class Stopwatch {
  since = Infinity;

  /** Has no effect while it runs. */
  start(): void {
    if (this.since === Infinity) this.since = now();
  }

  stop(): void {
    this.since = Infinity;
  }

  /** Has no effect while it is stopped. */
  restart(): void {
    if (this.since !== Infinity) this.since = now();
  }

  /** Takes time off the elapsed time, down to 0. */
  discount(ms: number): void {
    if (this.since !== Infinity) this.since = Math.min(this.since + ms, now());
  }

  exceeds(ms: number): boolean {
    return now() - this.since > ms;
  }
}

/** Interrupts long work so that keepalives get their turn. Awaiting a promise that has resolved does not. */
export class TimeSlice {
  #began = performance.now();

  get isOver(): boolean {
    return performance.now() - this.#began > SLICE_MS;
  }

  async next(): Promise<void> {
    await new Promise(real.setImmediate);
    this.#began = performance.now();
  }
}

/** Yields pauses that double from 20 ms to 1 s, with jitter. */
export class Backoff {
  #limit = 0;

  next(): number {
    this.#limit = clamp(2 * this.#limit, 20, 1000);
    return this.#limit * (1 - Math.random() / 2);
  }
}
