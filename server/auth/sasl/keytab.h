/*
 * The member's Kerberos keys, copied from a keytab into memory.
 *
 * A ticket for any principal in the keytab is accepted.  Checking one needs no KDC and no DNS.
 */
#ifndef SERVER_AUTH_SASL_KEYTAB_H
#define SERVER_AUTH_SASL_KEYTAB_H

#include "shared/zookeeper/sasl_table.h"

struct keytab;

/* Kerberos records used authenticators in the file REPLAY_CACHE, which the first login creates.
 * Returns NULL, and WHY, on failure. */
struct keytab *keytab_read(const char *file, const char *replay_cache, char why[SASL_WHY_SIZE]);
void keytab_free(struct keytab *keytab); /* accepts NULL */

/* Return the gss_cred_id_t, which is valid until keytab_free(). */
void *keytab_credential(const struct keytab *keytab);

/* Write the default realm that krb5.conf has now, or else the realm of the first key.  Returns
 * false if krb5.conf is invalid. */
bool keytab_default_realm(const struct keytab *keytab, char realm[SASL_NAME_MAX + 1]);

#endif
