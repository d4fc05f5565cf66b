/*
 * The server's side of one SASL exchange.  Cyrus SASL carries out DIGEST-MD5.
 *
 * ZooKeeper's protocol names no mechanism: a first token in the format of GSSAPI selects that, and
 * any other starts DIGEST-MD5, which ignores it as ZooKeeper does.  No security layer is
 * negotiated, and the authorization id is ignored.
 *
 * A step may block on files.  One thread at a time may take steps and free exchanges.
 */
#ifndef SERVER_AUTH_SASL_EXCHANGE_H
#define SERVER_AUTH_SASL_EXCHANGE_H

#include "server/auth/guesses.h"
#include "server/auth/sasl/store.h"
#include "shared/protocol/access.h"

#define SASL_TOKEN_SIZE_MAX   65536 /* Active Directory's tickets have up to 48,000 bytes */
#define SASL_SECRET_HASH_SIZE 32

enum sasl_mechanism {
	SASL_KERBEROS,
	SASL_DIGEST,
	SASL_MECHANISM_COUNT,
};

enum sasl_outcome {
	SASL_CONTINUES,
	SASL_AUTHENTICATED,
	SASL_REFUSED,
	SASL_THROTTLED,   /* after too many failures */
	SASL_UNAVAILABLE, /* the member's own trouble; another member may do better */
};

/* What a client has proven. */
struct sasl_login {
	enum sasl_mechanism mechanism;
	char name[SASL_NAME_MAX + 1];   /* of Kerberos: the whole principal, with its realm */
	char id[SASL_NAME_MAX + 1];     /* for ACLs */
	char user[ACCESS_NAME_MAX + 1]; /* empty if the name is not mapped */
	uint8_t secret_hash[SASL_SECRET_HASH_SIZE]; /* of DIGEST-MD5 */
};

struct sasl_result {
	enum sasl_outcome outcome;
	struct buffer token;                  /* for the client; the caller frees it */
	struct sasl_login login;              /* set only with SASL_AUTHENTICATED */
	char claimed_name[SASL_NAME_MAX + 1]; /* unproven, for the audit log; may be empty */
	char why[SASL_WHY_SIZE];              /* of a failure */
	/* The file on which a refusal would rest has changed since it was loaded. */
	bool is_outdated;
};

struct sasl_exchange;

/* SOURCE is the client's address.  GUESSES count the failures of all exchanges, by mechanism. */
struct sasl_exchange *sasl_exchange_new(struct sasl_store *store, struct guesses *const *guesses,
                                        const char *source);
void sasl_exchange_free(struct sasl_exchange *exchange); /* accepts NULL */

/* Take the client's TOKEN, and fill RESULT.  Only SASL_CONTINUES allows another step. */
void sasl_exchange_step(struct sasl_exchange *exchange, struct slice token, uint64_t now_ms,
                        struct sasl_result *result);

/* Return why FILES no longer give LOGIN, as a static text; or NULL.  An unusable file revokes
 * nothing.  This does not block, and any thread may call it. */
const char *sasl_login_revocation(const struct sasl_login *login, const struct sasl_files *files);

const char *sasl_mechanism_name(enum sasl_mechanism mechanism);

/* For the store: the library's state belongs to the process. */
void sasl_library_open(void);
void sasl_library_close(void);
bool sasl_library_offers_digest(char why[SASL_WHY_SIZE]);

#endif
