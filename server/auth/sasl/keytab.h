/*
 * The member's Kerberos keys, copied from a keytab into memory.
 *
 * A ticket for any principal in the keytab is accepted.  Checking one needs no KDC and no DNS.
 */
#ifndef SERVER_AUTH_SASL_KEYTAB_H
#define SERVER_AUTH_SASL_KEYTAB_H

#include <gssapi/gssapi_krb5.h>
#include <stdatomic.h>

#include "shared/zookeeper/sasl_table.h"

struct keytab {
	krb5_context context;
	krb5_keytab memory;
	gss_cred_id_t credential;
	char name[48];                 /* of `memory`, unique in this process */
	char service[64];              /* of the first key, and a slash */
	char realm[SASL_NAME_MAX + 1]; /* the default one of krb5.conf, or else of the first key */
	bool has_key_of_realm;
	_Atomic(const char *) problem; /* that has kept the member from checking the last ticket */
};

/* Kerberos records used authenticators in the file REPLAY_CACHE, which the first login creates.
 * Finding the default realm may wait for DNS.  Returns NULL, and WHY, on failure. */
struct keytab *keytab_read(const char *file, const char *replay_cache, char why[SASL_WHY_SIZE]);
void keytab_free(struct keytab *keytab); /* accepts NULL */

#endif
