-- The client behind each session and lease (session/client_record.h).
CREATE TABLE session_client (
	id     INTEGER PRIMARY KEY, -- of the session or lease
	record BLOB NOT NULL
) STRICT;
