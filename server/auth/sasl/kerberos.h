/*
 * The server's side of the SASL mechanism GSSAPI (RFC 4752), without a security layer.
 *
 * It calls MIT Kerberos directly.  The plugin of Cyrus SASL hides the error code, which tells a bad
 * ticket from the member's own trouble, and it looks up the default realm at each login.
 */
#ifndef SERVER_AUTH_SASL_KERBEROS_H
#define SERVER_AUTH_SASL_KERBEROS_H

#include "server/auth/sasl/exchange.h"
#include "server/auth/sasl/keytab.h"

/* A zeroed one has not begun. */
struct kerberos_exchange {
	gss_ctx_id_t context;
	bool has_offered; /* the security layers */
	char name[SASL_NAME_MAX + 1], id[SASL_NAME_MAX + 1];
};

/* Take the client's TOKEN, and write the token or the cause of a failure to RESULT.  The name and
 * the id count only after SASL_AUTHENTICATED. */
enum sasl_outcome kerberos_step(struct kerberos_exchange *exchange, const struct sasl_files *files,
                                struct slice token, struct sasl_result *result);
void kerberos_exchange_fini(struct kerberos_exchange *exchange);

/* Return why KEYTAB cannot check tickets, as a static text; or NULL.  This reads krb5.conf. */
const char *kerberos_problem(const struct keytab *keytab);

#endif
