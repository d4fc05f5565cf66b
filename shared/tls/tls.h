/*
 * Certificates: what this program shows of itself, and whom it believes.
 *
 * All is read from files in PEM, again whenever somebody asks for it, and as a whole:
 * where anything is wrong with the new files, the old ones go on to count.  Each
 * connection keeps what it began with, unless a member stops trusting the peer's CA.
 * shared/tls/transport_tls.h puts it to use.
 *
 * OpenSSL may be the host program's, too.  Nothing global of it is changed; its
 * clean-up at exit, which a host may have asked for, waits until no thread of ours is
 * inside, and none enters afterwards; nor does the process fork meanwhile.
 *
 * Any thread may call these functions.
 */
#ifndef SHARED_TLS_H
#define SHARED_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "shared/protocol/revocation.h"

#define TLS_WHY_SIZE         768
#define TLS_FINGERPRINT_SIZE 32 /* SHA-256 of a certificate */

#define TLS_NAME_SIZE        65 /* of a subject in a message */

/* In the reason that a client's stream gives after the member has refused it as revoked. */
#define TLS_OWN_IS_REVOKED "this client's certificate is revoked"

struct tls;

struct tls_options {
	/* The certificate, with those between it and its authority behind it, and its key, which
	 * may stand in the same file.  NULL: none is shown. */
	const char *certificate;
	const char *key;
	/* Those whom the certificates of others come from.  NULL: whoever connects need not show
	 * one, and only a member's counts; who is dialled needs one that the system's authorities
	 * vouch for. */
	const char *authority;
	/* Another one, of members.  NULL: members are not told from others.  With it the issuing CA
	 * decides what a peer is: shared/tls/tls_authorities.h. */
	const char *members;
	bool admits_members_only; /* every peer must show a member's certificate */
};

/* Where a certificate was read from. */
enum tls_source {
	TLS_SOURCE_OWN,
	TLS_SOURCE_CHAIN, /* a CA in the file of the own certificate */
	TLS_SOURCE_AUTHORITY,
	TLS_SOURCE_MEMBERS,
};

/* The first certificate to expire among all the files. */
struct tls_expiry {
	int64_t end_s; /* since 1970; 0: there are no certificates */
	enum tls_source source;
	char name[65];
};

/* Initialize OpenSSL and register the fork handlers now, instead of at the first use. */
void tls_init(void);

/* With one reference.  An error has words in WHY (TLS_WHY_SIZE bytes), with the next step;
 * otherwise it is empty. */
int tls_new(const struct tls_options *options, struct tls **tls, char *why);
struct tls *tls_retain(struct tls *tls);
void tls_release(struct tls *tls);

/* Read the files again; on an error all stays as it was. */
int tls_reload(struct tls *tls, char *why);
/* They are others than those that were read last, with or without success. */
bool tls_is_outdated(struct tls *tls);

/* When the own certificate, or one that it needs, ends: seconds since 1970; 0: there is none. */
int64_t tls_end_s(struct tls *tls);
void tls_expiry(struct tls *tls, struct tls_expiry *expiry);
/* Do the same for the CAs only.  end_s is 0 if there are none. */
void tls_ca_expiry(struct tls *tls, struct tls_expiry *expiry);

/* Check that members with these same files accept the own certificate as a member's.  If they do
 * not, return false with the reason in WHY (TLS_WHY_SIZE). */
bool tls_is_own_of_member(struct tls *tls, char *why);

/* Replace the list of revoked certificates with a copy of this prepared one.  Returns false without
 * memory. */
bool tls_revoke(struct tls *tls, const struct revocation *revocations, size_t count);
/* Another number after each call of it, and after a reload that has removed a CA. */
unsigned tls_revoked_revision(struct tls *tls);

#endif
