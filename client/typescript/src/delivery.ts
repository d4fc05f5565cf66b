// Hands results to the program one at a time, so that its work cannot starve the keepalives.
//
// Node runs the continuations of all resolved promises before any timer or socket. Hundreds of responses can arrive
// together, so short computations after each would add up to one long block. All clients of a thread share the queue.

import { TimeSlice } from './clock';
import { real } from './timers';

const waiting = new Set<() => void>();
const afterSlice = new Set<() => void>();
let state: 'idle' | 'scheduled' | 'delivering' = 'idle';
let slice = new TimeSlice();
let cursor = waiting.values();

function beginSlice(): void {
  state = 'delivering';
  slice = new TimeSlice();
  cursor = waiting.values();
  deliverNext();
}

function deliverNext(): void {
  if (waiting.size === 0 || slice.isOver) return endSlice();
  const resolve = cursor.next().value!;
  waiting.delete(resolve);
  resolve();
  // A tick that a microtask schedules runs after all microtasks, and so after the program's continuation.
  void Promise.resolve().then(scheduleNext);
}

function scheduleNext(): void {
  real.nextTick(deliverNext);
}

function endSlice(): void {
  state = waiting.size === 0 ? 'idle' : 'scheduled';
  if (state === 'scheduled') real.setImmediate(beginSlice);
  for (const action of afterSlice) {
    afterSlice.delete(action);
    action();
  }
}

/** Resolves when the program may continue with a result. */
export function deliveryTurn(): Promise<void> {
  return new Promise((resolve) => {
    waiting.add(resolve);
    if (state !== 'idle') return;
    state = 'scheduled';
    real.nextTick(beginSlice);
  });
}

/** Runs an action after the current code, and after the results that are being delivered with it. */
export function afterDeliveries(action: () => void): void {
  if (state === 'delivering') afterSlice.add(action);
  else real.nextTick(action);
}
