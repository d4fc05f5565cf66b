// Error numbers and their classes ("Errors" in docs/reference/protocol.md).
'use strict';

const Code = {
	NOT_FOUND: 1, EXISTS: 2, NO_PARENT: 3, CONFLICT: 5, SESSION_ENDED: 7, FENCED: 10, NOT_HELD: 11, HELD: 12, SESSION_MOVED: 16,
	BAD_PATH: 20, TOO_LARGE: 22, BAD_ARGUMENT: 23, UNSUPPORTED: 25, WRONG_PROTOCOL: 30, WRONG_CLUSTER: 31, WRONG_SECRET: 34,
	UNTRUSTED: 35, DENIED: 36, WRONG_LOGIN: 37, RETRY: 40, NO_QUORUM: 41, BUSY: 42, OUT_OF_ORDER: 44, TIMEOUT: 45, UNKNOWN: 46,
	CLOSED: 47, CANCELLED: 48, IO: 60, CORRUPT: 61, LOCKED: 62, NO_MEMORY: 63,
};

const CLASSES = {
	retry: [Code.RETRY, Code.NO_QUORUM, Code.BUSY, Code.OUT_OF_ORDER, Code.TIMEOUT, Code.UNKNOWN, Code.CLOSED,
		Code.IO, Code.CORRUPT, Code.LOCKED, Code.NO_MEMORY],
	session: [Code.SESSION_ENDED, Code.SESSION_MOVED, Code.WRONG_SECRET],
	connection: [Code.WRONG_PROTOCOL, Code.WRONG_CLUSTER, Code.UNTRUSTED, Code.WRONG_LOGIN],
};

// Returns 'retry', 'session', 'connection' or 'final'.  Success is final too.
function errorClass(code) {
	return Object.keys(CLASSES).find((name) => CLASSES[name].includes(code)) ?? 'final';
}

class SynodError extends Error {
	constructor(code, detail) {
		const name = Object.keys(Code).find((key) => Code[key] === code) ?? `error ${code}`;
		super(typeof detail === 'string' ? `${name}: ${detail}` : name);
		this.code = code;
	}
}

// Returns RESPONSE, or throws its error.
function checked(response) {
	if (response.error !== 0)
		throw new SynodError(response.error, response.result);
	return response;
}

// Returns a rejection handler that turns the errors CODES into null.
function ignoring(...codes) {
	return (error) => {
		if (!codes.includes(error.code))
			throw error;
		return null;
	};
}

module.exports = { Code, SynodError, errorClass, checked, ignoring };
