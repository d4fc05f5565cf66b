-- Rows of `node` that are not in their place yet (deferred/log.h).  The table stays empty below
-- feature level 2, so members of 0.1.0 and 0.2.0 can go on with the result.
CREATE TABLE deferred_log (
	id      INTEGER PRIMARY KEY, -- consecutive
	records BLOB NOT NULL
) STRICT;
