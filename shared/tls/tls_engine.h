/* Between shared/tls*.c and the transport: the part that speaks of OpenSSL's types. */
#ifndef SHARED_TLS_ENGINE_H
#define SHARED_TLS_ENGINE_H

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "shared/base/buffer.h"
#include "shared/net/address.h"
#include "shared/tls/tls.h"

/* Around every call of OpenSSL by a thread of ours.  False: the process is ending, and the library
 * has been cleaned up; then not even freeing is allowed. */
bool tls_enter(void);
void tls_leave(void);

/* ---- tls_files.c ---- */

struct tls_files {
	X509 *certificate;
	STACK_OF(X509) * chain; /* between it and its authority */
	EVP_PKEY *key;
	STACK_OF(X509) * authority;
	STACK_OF(X509) * members;
};

/* Inside.  All that OPTIONS name; tls_files_fini() in any case. */
int tls_files_read(const struct tls_options *options, struct tls_files *files, char *why);
void tls_files_fini(struct tls_files *files);

/* Inside.  At least one; free them in any case. */
int tls_certificates_read(const char *file, STACK_OF(X509) * *certificates, char *why);
int tls_key_read(const char *file, EVP_PKEY **key, char *why);

/* ---- tls.c ---- */

/* What was found of the certificate of the other end. */
struct tls_verdict {
	/* What it depends on besides; tls_engine_new() fills it. */
	bool is_dialled;
	const struct address *host;
	const char *peer, *self; /* for messages: "the member" and "this client" */
	bool is_member;          /* it came from the authority of members */
	bool is_optional;        /* any certificate but a member's then counts as none */
	char *words; /* why it is not believed; to be freed; NULL: it is, or there is none */
};

/* Inside.  The engine of a new connection, or NULL without memory.  HOST: whom is dialled, and has
 * to prove it; NULL: who dials, or is known otherwise.  HOST and VERDICT live as long as the
 * engine. */
SSL *tls_engine_new(struct tls *tls, bool is_dialled, const struct address *host,
                    struct tls_verdict *verdict);

/* Inside.  Is CERTIFICATE revoked? */
bool tls_is_revoked(struct tls *tls, X509 *certificate, bool is_member);

/* Return a number that changes when a reload has removed a CA of members or of clients. */
unsigned tls_trust_revision(struct tls *tls);

/* Inside.  Return true if the CAs that are loaded now accept the peer of SSL in the same role. */
bool tls_still_trusts(struct tls *tls, SSL *ssl, bool was_member);

/* ---- tls_issue.c ---- */

/* Inside.  Fill ID for CERTIFICATE.  The time of issue is that in the serial number if Synod has
 * issued it, otherwise notBefore.  Returns false without memory. */
bool tls_identify(X509 *certificate, struct certificate_id *id);

/* ---- tls_member.c ---- */

/* Inside.  Like tls_member_check_stream(), for CERTIFICATE. */
struct tls_claim;
bool tls_member_check(X509 *certificate, const struct tls_claim *claim, char *why, size_t size);

/* ---- tls_words.c ---- */

/* Inside.  Write a subject alternative name as text.  Returns false if it has no text form. */
bool tls_format_name(const GENERAL_NAME *name, char *text, size_t size);

/* Inside.  Write why the handshake of SSL, or later its connection, has failed. */
void tls_explain(const SSL *ssl, char *text, size_t size);

/* Inside.  Write the error in STORE, whose certificate is that of OWNER, such as "the client". */
void tls_explain_verdict(X509_STORE_CTX *store, const char *owner, char *text, size_t size);

/* Inside.  Like tls_name(), but valid UTF-8 without quotes and control characters.  Accepts NULL.
 */
void tls_printable_name(X509 *certificate, char text[TLS_NAME_SIZE]);

/* Inside.  "1 Feb 2027" */
void tls_format_time(const ASN1_TIME *time, char *text, size_t size);

/* Inside.  The addresses that CERTIFICATE is for: "a.example, 10.0.0.1"; empty: it says none. */
void tls_hosts(X509 *certificate, char *text, size_t size);

/* Inside.  Convert TIME to seconds since 1970; return OTHERWISE if it is malformed. */
int64_t tls_seconds(const ASN1_TIME *time, int64_t otherwise);

/* Inside.  Write the last, most specific common name of NAME as UTF-8; TEXT is empty if that name
 * is malformed or contains a zero byte.  Returns false if NAME has no common name. */
bool tls_common_name(const X509_NAME *name, char *text, size_t size);

/* Inside.  The name that CERTIFICATE is for: its subject's, else its first address. */
void tls_name(X509 *certificate, char *text, size_t size);

#endif
