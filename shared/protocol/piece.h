/*
 * Pieces of a copy of the database, as members send them (PIECE in shared/protocol/results.def):
 *
 *     [copy, revision, size of the file, next position or 0, [[offset, bytes]...], promised]
 *
 * PROMISED: [epoch, round, member], for members only; else it is missing.
 */
#ifndef SHARED_PIECE_H
#define SHARED_PIECE_H

#include "shared/protocol/pack.h"

struct piece {
	uint64_t copy; /* its id, never 0 */
	uint64_t revision;
	uint64_t size_bytes;  /* of the whole file */
	uint64_t next;        /* the position to ask for; 0: this was the last piece */
	uint64_t promised[3]; /* a ballot: see struct snapshot_facts; zeroes: none */
	uint32_t run_count;
	struct cursor runs; /* at the first of them: piece_next_run() */
};

/* SYNOD_OK, or BAD_MESSAGE: also if a run lies outside the file. */
int piece_decode(struct slice result, struct piece *piece);

/* The next of the runs: BYTES, which point into the result, belong at OFFSET.  False: there is no
 * more. */
bool piece_next_run(struct piece *piece, uint64_t *offset, struct slice *bytes);

#endif
