/*
 * Certificates that were found to be good not long ago.
 *
 * To check the signature of their authority takes an eighth of a handshake, and most connections
 * show one that was seen before: members that of a client which comes back, clients those of the
 * members.  What is remembered holds for the same side, and for the same host where that counts,
 * as long as everything between the certificate and its authority is in its time.  Whoever
 * changes what is believed has all of it forgotten.
 */
#ifndef SHARED_TLS_KNOWN_H
#define SHARED_TLS_KNOWN_H

#include <stdbool.h>
#include <stdint.h>

#define TLS_KNOWN_MAX      256 /* a power of two */
#define TLS_KNOWN_KEY_SIZE 32  /* of a hash over all that it depends on */

/* Zeroed it is empty. */
struct tls_known {
	unsigned generation; /* how many times all was forgotten */
	struct tls_known_row {
		uint8_t key[TLS_KNOWN_KEY_SIZE];
		int64_t begin_s, end_s; /* Unix time; both 0: unused */
		bool is_member;
	} rows[TLS_KNOWN_MAX];
};

bool tls_known_find(const struct tls_known *known, const uint8_t key[TLS_KNOWN_KEY_SIZE],
                    int64_t now_s, bool *is_member);
/* ROW was judged while GENERATION was the present one; else it is left out. */
void tls_known_add(struct tls_known *known, unsigned generation, const struct tls_known_row *row);
void tls_known_clear(struct tls_known *known);

#endif
