-- Rows of `node` that are not in their place yet (deferred/log.h).
CREATE TABLE deferred_log (
	id      INTEGER PRIMARY KEY, -- consecutive
	records BLOB NOT NULL
) STRICT;
