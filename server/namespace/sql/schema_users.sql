-- Run whenever a database is opened: those of 0.1.0 lack it.

-- Whose a session or a lease is, where somebody had logged in: struct access_login.  Not in the state hash.
CREATE TABLE IF NOT EXISTS session_user (
	id   INTEGER PRIMARY KEY, -- of the session
	user TEXT NOT NULL
) STRICT;

-- The suspects of each service; 8 is NODE_SUSPECT.
CREATE INDEX IF NOT EXISTS node_suspects ON node (parent) WHERE kind = 8;
