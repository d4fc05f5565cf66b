/*
 * TLS as a filter over any other transport: the same table, encrypted below.
 *
 * The filter's on_open comes with that of the transport below, and what is written
 * meanwhile waits until both sides have agreed: a stream is "up" only after HELLO
 * both ways anyway, and those who wait for that bound how long it may take.  With
 * TLS 1.3 a client may have sent before the server has looked at its certificate.
 *
 * Whoever is refused is told: with an alert, which the other end turns into words, or,
 * if it speaks plain text, with a REFUSED frame in plain text.  The other way round,
 * bytes that are no TLS say that the other end speaks plain text.
 */
#ifndef SHARED_TRANSPORT_TLS_H
#define SHARED_TRANSPORT_TLS_H

#include "shared/net/transport.h"
#include "shared/tls/tls.h"

struct transport_tls_options {
	struct transport *inner; /* must outlive the filter, which does not free it */
	struct tls *tls;         /* the same */
	/* Who is dialled must have a certificate for the host of the address; else the caller looks
	 * at its name. */
	bool checks_host;
	/* Who connects may speak plain text, and need not prove anything then. */
	bool allows_plain;
	/* Who connects may show no certificate: its proof has no name then. */
	bool allows_nameless;
	/* Streams are few and never rest: they keep their buffers, 33 KiB each, between two
	 * records. */
	bool keeps_buffers;
	/* Files that have changed are read again before somebody is dialled. */
	bool follows_files;
	/* Open streams of a revoked certificate go on until transport_tls_review().  Otherwise no
	 * more data passes from the moment of the revocation. */
	bool revokes_on_review;
	/* What others who speak plain text are told; at most 120 bytes, for released clients. */
	const char *refusal;
	/* Instead of the frame with that text, where another protocol is spoken: these bytes. */
	const char *answer;
};

/* NULL when memory runs out. */
struct transport *transport_tls_new(const struct transport_tls_options *options);

/* Write the struct certificate_id of the peer's certificate as text.  TEXT is empty if the peer has
 * shown none, or STREAM belongs to another kind of transport. */
void transport_tls_certificate(struct stream *stream, char text[CERTIFICATE_ID_SIZE]);

/* Close those whose certificate has been revoked since the last call. */
void transport_tls_review(struct transport *transport);

#endif
