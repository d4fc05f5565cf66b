/*
 * The secret that authenticates a rejoining member without TLS.
 *
 * It is never sent.  A request carries a keyed hash of its other fields, which is useless for any
 * other name, disk or member id.
 */
#ifndef SERVER_MEMBER_STARTUP_REJOIN_SECRET_H
#define SERVER_MEMBER_STARTUP_REJOIN_SECRET_H

#include "shared/protocol/protocol.h"

#define REJOIN_KEY_SIZE   32
#define REJOIN_PROOF_SIZE 32
#define REJOIN_SECRET_MIN 16
#define REJOIN_SECRET_MAX 1024

/* Derive KEY from TEXT, the contents of a file.  A byte order mark and white space around the
 * secret are ignored.  Returns NULL, or what is wrong with the file. */
const char *rejoin_secret_parse(struct slice text, uint8_t key[REJOIN_KEY_SIZE]);

void rejoin_secret_prove(const uint8_t key[REJOIN_KEY_SIZE], const struct operation *rejoin,
                         uint8_t proof[REJOIN_PROOF_SIZE]);

#endif
