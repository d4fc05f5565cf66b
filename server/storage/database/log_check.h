/*
 * A log that has lost frames after they had reached the database.
 *
 * When SQLite opens a log it takes the frames up to the first one whose checksum is
 * wrong, and ignores the rest, without a word.  That is right after a power cut: what
 * follows was never synced.  But a checkpoint leaves the frames in the log until the
 * next write.  If one of them is damaged by then, old pages of the frames before it
 * are laid over the newer ones that the main file has from those behind it, and the
 * database contradicts itself.
 *
 * Checkpoints write pages in the order of their numbers.  So it is enough to look at
 * the first table's page in the ignored frames: if the main file has it as one of them
 * does, and the frames before as something else, there was a checkpoint.  That table is
 * usually `meta`, whose one row never becomes again what it was.
 *
 * A power cut can produce the same picture: it may keep only the frame of another page that has
 * returned to an earlier content, or a new frame header over an old page.  So nothing counts as
 * lost while the main file is at an earlier slot than the recovered frames.
 */
#ifndef SERVER_STORAGE_LOG_CHECK_H
#define SERVER_STORAGE_LOG_CHECK_H

#include <sqlite3.h>
#include <stdbool.h>

/* Right after the log was opened, before anything is written. */
bool log_has_lost_frames(sqlite3 *db);

#endif
