-- What node ACLs need (acl/table.h).  Run after schema_large.sql, and in databases that lack it.

-- Each distinct list other than the open one.
CREATE TABLE acl (
	id       INTEGER PRIMARY KEY, -- derived from the list
	released INTEGER NOT NULL,    -- when its last node stopped using it; 0: it is in use
	list     BLOB NOT NULL        -- see shared/protocol/acl.h
) STRICT;

ALTER TABLE node ADD COLUMN acl INTEGER NOT NULL DEFAULT 0; -- 0: the open ACL

CREATE INDEX node_acl ON node (parent, name, acl, created, era, children) WHERE acl != 0;

-- ACLs that have restricted reading, for as long as the history reaches back.  Not in the state hash.
CREATE TABLE past_acl (
	path     TEXT NOT NULL,
	created  INTEGER NOT NULL, -- of the node
	revision INTEGER NOT NULL, -- in which the node was deleted, or got another ACL
	acl      INTEGER NOT NULL,
	PRIMARY KEY (path, created, revision, acl)
) STRICT, WITHOUT ROWID;

CREATE INDEX past_acl_revision ON past_acl (revision);
