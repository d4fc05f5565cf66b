// Parses the record of a service instance ("Registration and discovery" in docs/reference/protocol.md).
'use strict';

const { isIPv6 } = require('node:net');

const STATES = ['passing', 'warning', 'starting', 'critical', 'draining'];
const WILDCARD = /^((0x)?0+(\.(0x)?0+){0,3}\.?|[0:]*:(ffff:(0+:0+|0\.0\.0\.0)|0*)(%.*)?)$/i;

const isInRange = (number) => Number.isInteger(number) && number >= 1 && number <= 65535;
const isString = (value) => typeof value === 'string';
const isText = (value) => isString(value) && !/\p{Cc}/u.test(value);
const isName = (value) => isText(value) && value !== '';
const isListOf = (list, isItem) => Array.isArray(list) && list.length <= 64 && list.every(isItem);

const FIELDS = {
	address: (address) => isString(address) && !WILDCARD.test(address) && (/^[\w.-]{1,253}$/.test(address) || isIPv6(address)),
	port: isInRange,
	state: (state) => STATES.includes(state),
	weight: isInRange,
	zone: (zone) => isText(zone ?? ''),
	version: (version) => isText(version ?? ''),
	tags: (tags) => isListOf(tags ?? [], isName),
	metadata: (metadata) => Object.getPrototypeOf(metadata ?? {}) === Object.prototype &&
		isListOf(Object.entries(metadata ?? {}), ([key, value]) => isName(key) && isString(value)),
};

// Returns the record in DATA with its defaults, or null if it is not JSON or has an invalid value.  The limits on size, depth
// and duplicate fields are not checked.
function parseRecord(data) {
	let record;
	try {
		record = { ...JSON.parse(data) };
	} catch {
		return null;
	}
	record.state ??= 'passing';
	record.weight ??= 100;
	return Object.entries(FIELDS).every(([name, isValid]) => isValid(record[name])) ? record : null;
}

module.exports = { parseRecord };
