-- Stored versions (versions/versions.h).

CREATE TABLE version_scope (
	path     TEXT PRIMARY KEY,
	number   INTEGER NOT NULL, -- in the ids of its rows
	size_max INTEGER NOT NULL, -- 0: it keeps nothing
	size     INTEGER NOT NULL,
	count    INTEGER NOT NULL,
	serial   INTEGER NOT NULL, -- of its next row
	floor    INTEGER NOT NULL, -- no change after this revision was trimmed or missed
	floor_ms INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- One change of one node, with the state that it replaced.
CREATE TABLE version (
	id         INTEGER PRIMARY KEY, -- scope number << 48 | serial; negative for a tombstone
	parent     TEXT NOT NULL,
	name       TEXT NOT NULL,
	revision   INTEGER NOT NULL,
	place      INTEGER NOT NULL, -- kind << 60 | id: the order within a revision
	size       INTEGER NOT NULL, -- charged to the scope
	restricted INTEGER NOT NULL, -- an ACL hid the node or an ancestor
	facts      BLOB NOT NULL,    -- see versions/row.c
	data       BLOB
) STRICT;

CREATE INDEX version_node ON version (parent, name, revision, place, size);
CREATE INDEX version_order ON version (revision, place);
CREATE INDEX version_restricted ON version (parent, name) WHERE restricted;
