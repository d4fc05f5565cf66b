// The numbers and positional arrays of docs/reference/protocol.md that this client uses.
'use strict';

const Frame = { HELLO: 1, REFUSED: 2, PING: 3, PONG: 4, REQUEST: 10, RESPONSE: 11, KEEPALIVE: 12, ALIVE: 13, EVENT: 14, ENDED: 15 };
const Op = {
	GET: 1, LIST: 3, CREATE: 10, SET: 11, PUT: 12, DELETE: 13, ACQUIRE: 16, RELEASE: 17,
	SESSION_OPEN: 20, SESSION_ATTACH: 21, SESSION_CLOSE: 22, LOGIN: 25, WATCH: 40, UNWATCH: 41,
};
const Flag = { SEQUENTIAL: 1, PARENTS: 2, WITH_STAT: 16, WITH_DATA: 32, SHARED: 64, TRY: 128 };
const Consistency = { LINEARIZABLE: 0, AT_LEAST: 1 };
const NodeKind = { PERSISTENT: 0, EPHEMERAL: 1, SERVICE: 7, SUSPECT: 8 };
const ChangeKind = { CREATED: 1, MODIFIED: 2, DELETED: 3, GRANTED: 4 };
const Cause = { REQUEST: 0, CLOSED: 1, EXPIRED: 2, REVOKED: 3, SUPERSEDED: 4 };
const Condition = { CREATED: 3, MODIFIED: 4, OWNER: 5, TOKEN: 9 };
const Scope = { NODE: 1, CHILDREN: 2, SUBTREE: 3 };
const WatchFlag = { INITIAL: 1, WITH_DATA: 2 };
const EventKind = { CHANGES: 1, STATE: 2, MARK: 3, END: 4 };
const EQUAL = 1;

// Builds the condition that a PROPERTY of the node at PATH, or of the operation's own node, equals VALUE.
function equals(property, value, path = null) {
	return [property, EQUAL, path, value];
}

function parseResponse([xid, error, revision, , result]) {
	return { xid, error: Number(error), revision, result };
}

function parseEvent([watch, kind, revision, more, items]) {
	return { watch, kind: Number(kind), revision, more, items };
}

function parseStat(fields) {
	const { 1: modified, 3: version, 8: owner, 12: kind, 13: ttlMs, 14: token, 15: mode } = fields;
	return { modified, version, owner, kind: Number(kind), ttlMs, token, mode: Number(mode) };
}

function parseChange([revision, , path, kind, version, owner, cause, data]) {
	return { revision, path, kind: Number(kind), version, owner, cause: Number(cause), data };
}

function parseNode([path, stat, data]) {
	return { path, stat: parseStat(stat), data };
}

module.exports = {
	Frame, Op, Flag, Consistency, NodeKind, ChangeKind, Cause, Condition, Scope, WatchFlag, EventKind,
	equals, parseResponse, parseEvent, parseStat, parseChange, parseNode,
};
