/*
 * DATA/peers: for each name, the last entry of the `peers` setting that has had its effect.  It
 * tells an entry that the operator has edited from one that the membership has overtaken.  The
 * names "#ID" have the former addresses of members (server/member/addresses.h), and "#local" has
 * this member's agreed address if the machine had it.
 *
 * It is a pair file (pair_file.h) with the magic "SYNODPRS".  A pair has the XXH3-64 of the name
 * and of the address; the newest comes first.  Consensus does not depend on it.
 */
#ifndef SERVER_STORAGE_USED_PEERS_H
#define SERVER_STORAGE_USED_PEERS_H

#include "server/storage/pair_file.h"

#define USED_PEERS_MAX PAIR_FILE_COUNT

struct used_peers {
	struct stored_pair entries[USED_PEERS_MAX];
};

/* Return false, with USED empty, if the file is missing, unreadable or damaged. */
bool used_peers_read(struct disk *disk, const char *directory, struct used_peers *used);
/* The file is durable when this returns SYNOD_OK. */
int used_peers_write(struct disk *disk, const char *directory, const struct used_peers *used);

bool used_peers_has(const struct used_peers *used, const char *name, const char *address);
/* Replace the entry for NAME or, if there is none, the oldest one. */
void used_peers_add(struct used_peers *used, const char *name, const char *address);
/* Remove the entry for NAME.  Returns false if there is none. */
bool used_peers_remove(struct used_peers *used, const char *name);

#endif
