-- The zxids of a node that was imported from ZooKeeper (row.h).
ALTER TABLE node ADD COLUMN zxids BLOB;
