-- The marks of silent sessions and leases (session/silence.h).
CREATE TABLE session_silence (
	id       INTEGER PRIMARY KEY, -- of the session or lease
	since_ms INTEGER NOT NULL     -- in the ensemble's uptime
) STRICT;
