/*
 * Certificates made here: an authority, and what it vouches for.
 *
 * Keys are on P-256.  Members' certificates are good for both sides of a connection,
 * clients' for the one that dials.
 *
 * A serial number has 20 bytes: "SYN1", the time of issue in milliseconds since 1970 (6 bytes,
 * big-endian), and 10 random bytes.  notBefore is backdated to allow for clock skew, so it cannot
 * tell whether a certificate was issued before or after a revocation.  A renewal keeps the time of
 * issue, so that the revocation of a name covers it even if the CA did not know of that.
 */
#ifndef SHARED_TLS_ISSUE_H
#define SHARED_TLS_ISSUE_H

#include "shared/base/buffer.h"
#include "shared/protocol/revocation.h"
#include "shared/tls/tls.h"

#define TLS_HOSTS_SIZE 512

/* The name of a members' CA that `synod init` has created starts with this. */
#define TLS_MEMBERS_CA_PREFIX "Synod members "

enum tls_use {
	TLS_USE_AUTHORITY,
	TLS_USE_MEMBER,
	TLS_USE_CLIENT,
};

struct tls_order {
	enum tls_use use;
	const char *name; /* the subject's: at most 64 bytes */
	const char
		*hosts; /* "HOST,HOST,...": names and numbers by which it is reached; may be NULL */
	int64_t begin_s; /* since 1970 */
	int64_t end_s;   /* no later than that of the authority */
	/* Files.  The authority's; NULL: it vouches for itself. */
	const char *authority, *authority_key;
	/* The key that it is for; NULL: a new one. */
	const char *key;
	uint64_t issued_ms; /* 0: now */
};

/* PEM into CERTIFICATE, and a new key into KEY.  An error has words in WHY (TLS_WHY_SIZE). */
int tls_issue(const struct tls_order *order, struct buffer *certificate, struct buffer *key,
              char *why);

/* What stands in a certificate, for people and lists. */
struct tls_facts {
	char name[128];
	char issuer[128];
	char hosts[TLS_HOSTS_SIZE];
	enum tls_use use;
	int64_t begin_s, end_s;
	uint8_t fingerprint[TLS_FINGERPRINT_SIZE];
	uint8_t key_id[TLS_FINGERPRINT_SIZE]; /* SHA-256 of the public key */
	bool is_own_root;   /* self-signed, and its subject is just a common name */
	uint64_t issued_ms; /* as in struct certificate_id */
};

/* The first certificate in FILE. */
int tls_look(const char *file, struct tls_facts *facts, char *why);

/* Compute the key_id that a certificate for the private key in FILE has. */
int tls_key_id(const char *file, uint8_t key_id[TLS_FINGERPRINT_SIZE], char *why);

/* Return true if one of the certificates in FILE has this fingerprint. */
bool tls_file_contains(const char *file, const uint8_t fingerprint[TLS_FINGERPRINT_SIZE]);

#endif
