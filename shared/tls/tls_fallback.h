/*
 * Chooses the certificate of each connection that a client dials while its files change.
 *
 * A connection presents the newest certificate.  Once a peer has rejected that, later ones present
 * the last one that was accepted.  The CAs never fall back, because the operator may have stopped
 * trusting the previous ones.  Nothing changes for a transport that never records an accepted one.
 *
 * Any thread may call these functions.  Those that take SSL need tls_enter() and its stream's
 * mutex.
 */
#ifndef SHARED_TLS_TLS_FALLBACK_H
#define SHARED_TLS_TLS_FALLBACK_H

#include <pthread.h>

#include "shared/tls/tls_engine.h"

/* Only the certificate, chain and key of each struct tls_files are used. */
struct tls_fallback {
	pthread_mutex_t mutex;     /* no other lock is taken while it is held */
	struct tls_files accepted; /* empty once it has been rejected */
	struct tls_files rejected; /* a newer one, or empty */
};

/* FALLBACK is zeroed. */
void tls_fallback_init(struct tls_fallback *fallback);
void tls_fallback_fini(struct tls_fallback *fallback);

/* Before the handshake: replace a rejected certificate in SSL with the accepted one, and set
 * *HAS_FALLEN_BACK.  Returns false if that failed; SSL must then not be used. */
bool tls_fallback_choose(struct tls_fallback *fallback, SSL *ssl, bool *has_fallen_back);

void tls_fallback_on_accepted(struct tls_fallback *fallback, SSL *ssl);

/* Return true if the next connection has an accepted certificate to present instead. */
bool tls_fallback_on_rejected(struct tls_fallback *fallback, SSL *ssl);

/* Give the rejected certificate another try.  Needs tls_enter(). */
void tls_fallback_forget_rejection(struct tls_fallback *fallback);

#endif
