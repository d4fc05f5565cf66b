-- The client behind each session and lease (session/client_record.h).  The table stays empty below
-- feature level 2, so members of 0.1.0 and 0.2.0 can go on with the result.
CREATE TABLE session_client (
	id     INTEGER PRIMARY KEY, -- of the session or lease
	record BLOB NOT NULL
) STRICT;
