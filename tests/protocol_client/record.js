// Parses the record of a service instance ("Registration and discovery" in docs/protocol.md).
'use strict';

const STATES = ['passing', 'warning', 'starting', 'critical', 'draining'];

const isInRange = (number) => Number.isInteger(number) && number >= 1 && number <= 65535;

// Returns the record in DATA with its defaults, or null if it is malformed.
function parseRecord(data) {
	let record;
	try {
		record = { ...JSON.parse(data) };
	} catch {
		return null;
	}
	record.state ??= 'passing';
	record.weight ??= 100;
	const hasAddress = typeof record.address === 'string' && record.address !== '';
	return hasAddress && isInRange(record.port) && isInRange(record.weight) && STATES.includes(record.state) ? record : null;
}

module.exports = { parseRecord };
