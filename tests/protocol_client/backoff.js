// Pauses between retries: from 20 ms, doubling to 1 s, with jitter.
'use strict';

const { setTimeout: sleep } = require('node:timers/promises');

const FIRST_MS = 20;
const LONGEST_MS = 1000;

class Backoff {
	#delayMs = FIRST_MS;

	reset() {
		this.#delayMs = FIRST_MS;
	}

	pause() {
		const delayMs = this.#delayMs;
		this.#delayMs = Math.min(2 * delayMs, LONGEST_MS);
		return sleep(delayMs * (0.5 + Math.random() / 2));
	}
}

module.exports = { Backoff };
