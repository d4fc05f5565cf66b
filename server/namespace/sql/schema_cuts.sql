-- What cuts (cut.c) and quotas (quotas.h) need.  Run after schema.sql, and in databases of 0.1.0, which
-- lack it.

-- The last cut above the node when it was made; 0: there was none.
ALTER TABLE node ADD COLUMN era INTEGER NOT NULL DEFAULT 0;

-- Below a quota: the size of its children's data.
ALTER TABLE node ADD COLUMN child_bytes INTEGER NOT NULL DEFAULT 0;

-- What exists below a cut, without a look at what is hidden there.
CREATE INDEX node_era ON node (parent, era, name) WHERE era != 0;

-- How many nodes there are in a subtree, and how much data, are the sums of these.
CREATE INDEX node_parents ON node (parent, era, children, child_bytes) WHERE children > 0;

-- Subtrees that are gone, and their rows not yet.
CREATE TABLE cut (
	id        INTEGER PRIMARY KEY, -- 256 times its revision, and on from there
	path      TEXT NOT NULL,    -- of the top
	revision  INTEGER NOT NULL,
	remaining INTEGER NOT NULL, -- rows that are still there
	ordinal   INTEGER NOT NULL, -- of the next one's change
	chunk     INTEGER NOT NULL, -- of the history, for the next changes; 0: they are kept no more
	uptime_ms INTEGER NOT NULL  -- the cluster's time of the cut
) STRICT;

-- What is used of each quota, and how far it has been counted.
CREATE TABLE quota (
	path         TEXT PRIMARY KEY,
	nodes_max    INTEGER NOT NULL,
	bytes_max    INTEGER NOT NULL,
	soft_percent INTEGER NOT NULL,
	has_warned   INTEGER NOT NULL,
	nodes        INTEGER NOT NULL,
	bytes        INTEGER NOT NULL,
	parent_bytes INTEGER NOT NULL, -- of the last parent's children, as far as they are counted
	counting     INTEGER NOT NULL, -- 0: all is counted; 1: among the children, 2: deeper,
	parent       TEXT NOT NULL,    -- and behind this row
	name         TEXT NOT NULL
) STRICT, WITHOUT ROWID;
