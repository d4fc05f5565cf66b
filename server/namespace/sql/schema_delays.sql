-- Lock delays, so that a recursive delete finds them without reading its subtree; 5 is NODE_LOCK, 6 NODE_CONTENDER.
-- Earlier versions keep the index current without using it.
CREATE INDEX IF NOT EXISTS node_delays ON node (parent)
	WHERE ttl_ms != 0 AND (kind = 5 OR kind = 6 OR (expires_ms != 0 AND name = '!delay'));
