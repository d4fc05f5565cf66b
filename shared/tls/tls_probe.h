/*
 * Finds out from a TLS handshake which certificates a server has loaded.
 *
 * A server that asks for a client certificate sends the names of the CAs that it trusts (RFC 8446,
 * 4.2.4), so the caller needs no certificate from any of them.
 */
#ifndef SHARED_TLS_PROBE_H
#define SHARED_TLS_PROBE_H

#include "shared/tls/tls.h"

#define TLS_PROBE_NAME_SIZE 128
#define TLS_PROBE_CAS_MAX   256 /* further CAs are not reported */

/* All names are common names. */
struct tls_probe {
	char issuer[TLS_PROBE_NAME_SIZE]; /* of the server's certificate */
	char trusted[TLS_PROBE_CAS_MAX][TLS_PROBE_NAME_SIZE];
	unsigned trusted_count;
};

/* Connect to ADDRESS, "HOST:PORT", verify the server with TLS, and disconnect.  Blocks for up to
 * TIMEOUT_MS per network operation.  An error has its reason in WHY (TLS_WHY_SIZE). */
int tls_probe(struct tls *tls, const char *address, unsigned timeout_ms, struct tls_probe *probe,
              char *why);

bool tls_probe_trusts(const struct tls_probe *probe, const char *ca_name);

#endif
