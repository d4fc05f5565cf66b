-- What large values need (node.c).  Run after schema_cuts.sql, and in databases that lack it.

-- A search compares whole rows, data included, where they do not fit into a page: it would read each large
-- value that it comes across.  So those that might not fit stand by themselves, and
-- their nodes' data is NULL.  Older ones move when their nodes are written.
CREATE TABLE large (
	id   INTEGER PRIMARY KEY,
	data BLOB NOT NULL
) STRICT;

ALTER TABLE node ADD COLUMN large INTEGER NOT NULL DEFAULT 0; -- id of the value; 0: it is in data

CREATE TRIGGER node_large AFTER DELETE ON node WHEN OLD.large != 0
BEGIN
	DELETE FROM large WHERE id = OLD.large;
END;
