// The real timers and wall clock, because the fake ones of an application's tests must not stop the keepalives.
//
// Most test runners replace them after this file has saved them. Jest can do so earlier, but only in its own context.

import { runInThisContext } from 'node:vm';

const main = runInThisContext('globalThis') as typeof globalThis;

export const real = {
  setTimeout: main.setTimeout,
  clearTimeout: main.clearTimeout,
  setImmediate: main.setImmediate,
  queueMicrotask: main.queueMicrotask,
  nextTick: main.process.nextTick.bind(main.process),
  wallTime: main.Date.now,
};
