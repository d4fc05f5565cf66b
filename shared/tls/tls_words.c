/* What OpenSSL says, in words that help: of certificates, and why one was not believed. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "shared/tls/tls_engine.h"

void
tls_format_time(const ASN1_TIME *time, char *text, size_t size)
{
	struct tm parts;

	if (ASN1_TIME_to_tm(time, &parts) != 1 ||
	    strftime(text, size, "%Y-%m-%d %H:%M UTC", &parts) == 0)
		snprintf(text, size, "?");
}

int64_t
tls_seconds(const ASN1_TIME *time, int64_t otherwise)
{
	struct tm parts;

	return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : otherwise;
}

/* A name with a zero byte must not pass for the part before it. */
static bool
copy_name(const unsigned char *bytes, int length, char *text, size_t size)
{
	text[0] = '\0';
	if (length <= 0 || memchr(bytes, '\0', (size_t)length) != NULL)
		return false;
	snprintf(text, size, "%.*s", length, (const char *)bytes);
	return true;
}

/* RFC 2818, 3.1: "the (most specific) Common Name field", which is the last one. */
bool
tls_common_name(const X509_NAME *name, char *text, size_t size)
{
	unsigned char *utf8 = NULL;
	int last = -1, length;

	text[0] = '\0';
	for (int at = -1; (at = X509_NAME_get_index_by_NID(name, NID_commonName, at)) >= 0;)
		last = at;
	if (last < 0)
		return false;
	length = ASN1_STRING_to_UTF8(&utf8,
	                             X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, last)));
	copy_name(utf8, length, text, size);
	OPENSSL_free(utf8);
	return true;
}

/* One of the names that CERTIFICATE is for. */
bool
tls_format_name(const GENERAL_NAME *name, char *text, size_t size)
{
	const ASN1_STRING *value;

	if (name->type == GEN_DNS || name->type == GEN_URI || name->type == GEN_EMAIL) {
		value = name->d.ia5;
		return copy_name(ASN1_STRING_get0_data(value), ASN1_STRING_length(value), text,
		                 size);
	}
	if (name->type != GEN_IPADD)
		return false;
	value = name->d.iPAddress;
	if (ASN1_STRING_length(value) != 4 && ASN1_STRING_length(value) != 16)
		return false;
	return inet_ntop(ASN1_STRING_length(value) == 4 ? AF_INET : AF_INET6,
	                 ASN1_STRING_get0_data(value), text, (socklen_t)size) != NULL;
}

void
tls_hosts(X509 *certificate, char *text, size_t size)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	size_t used = 0;

	text[0] = '\0';
	for (int i = 0; i < sk_GENERAL_NAME_num(names) && used < size; i++) {
		char name[ADDRESS_HOST_MAX + 1];

		if (tls_format_name(sk_GENERAL_NAME_value(names, i), name, sizeof name))
			used += (size_t)snprintf(text + used, size - used, "%s%s",
			                         used > 0 ? ", " : "", name);
	}
	GENERAL_NAMES_free(names);
}

void
tls_name(X509 *certificate, char *text, size_t size)
{
	GENERAL_NAMES *names;

	if (tls_common_name(X509_get_subject_name(certificate), text, size))
		return;
	names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	for (int i = 0; i < sk_GENERAL_NAME_num(names) && text[0] == '\0'; i++)
		tls_format_name(sk_GENERAL_NAME_value(names, i), text, size);
	GENERAL_NAMES_free(names);
}

void
tls_explain_verdict(int error, X509 *certificate, char *text, size_t size)
{
	char words[200] = "", issuer[100] = "";

	switch (error) {
	case X509_V_ERR_CERT_HAS_EXPIRED:
		if (certificate != NULL)
			tls_format_time(X509_get0_notAfter(certificate), words, sizeof words);
		snprintf(text, size, "the peer's certificate expired on %s", words);
		return;
	case X509_V_ERR_CERT_NOT_YET_VALID:
		if (certificate != NULL)
			tls_format_time(X509_get0_notBefore(certificate), words, sizeof words);
		snprintf(text, size,
		         "the peer's certificate is not valid before %s: check the clocks of both "
		         "hosts",
		         words);
		return;
	case X509_V_ERR_CERT_REVOKED:
		snprintf(text, size, "the peer's certificate is revoked");
		return;
	case X509_V_ERR_HOSTNAME_MISMATCH:
	case X509_V_ERR_IP_ADDRESS_MISMATCH:
		if (certificate != NULL)
			tls_hosts(certificate, words, sizeof words);
		if (certificate != NULL && words[0] == '\0')
			tls_name(certificate, words, sizeof words);
		snprintf(text, size, "the peer's certificate is for %s, not for this address",
		         words);
		return;
	case X509_V_ERR_INVALID_PURPOSE:
		snprintf(text, size, "the peer's certificate has the wrong key usage");
		return;
	case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
	case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
	case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
	case X509_V_ERR_CERT_SIGNATURE_FAILURE:
		if (certificate != NULL)
			tls_common_name(X509_get_issuer_name(certificate), issuer, sizeof issuer);
		snprintf(text, size,
		         "the peer's certificate is issued by \"%s\", which is not a trusted CA",
		         issuer);
		return;
	default:
		snprintf(text, size, "the peer's certificate was rejected: %s",
		         X509_verify_cert_error_string(error));
	}
}

/* The other side has said why it ends the connection. */
static void
explain_alert(int alert, char *text, size_t size)
{
	static const struct {
		int alert;
		const char *words;
	} rows[] = {
		{SSL3_AD_BAD_CERTIFICATE, "the peer does not accept the local certificate"},
		{SSL3_AD_UNSUPPORTED_CERTIFICATE, "the local certificate has the wrong key usage"},
		{SSL3_AD_CERTIFICATE_REVOKED, TLS_OWN_IS_REVOKED},
		{SSL3_AD_CERTIFICATE_EXPIRED,
	         "the local certificate has expired or is not yet valid"},
		{SSL3_AD_CERTIFICATE_UNKNOWN, "the peer does not accept the local certificate"},
		{TLS1_AD_UNKNOWN_CA, "the peer does not trust the CA of the local certificate"},
		{TLS1_AD_ACCESS_DENIED, "the peer denied access to the local certificate"},
		{TLS1_AD_PROTOCOL_VERSION, "no common TLS version"},
		{SSL3_AD_HANDSHAKE_FAILURE,
	         "no common cipher suite, or the peer requires a client certificate"},
		{TLS13_AD_CERTIFICATE_REQUIRED,
	         "the peer requires a client certificate, and none is configured"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		if (rows[i].alert == alert) {
			snprintf(text, size, "%s", rows[i].words);
			return;
		}
	}
	snprintf(text, size, "the peer closed the TLS connection: %s",
	         SSL_alert_desc_string_long(alert));
}

void
tls_explain(char *text, size_t size)
{
	unsigned long error = ERR_peek_error();
	int reason = ERR_GET_REASON(error);
	const char *words = ERR_reason_error_string(error);

	if (ERR_GET_LIB(error) == ERR_LIB_SSL && reason >= SSL_AD_REASON_OFFSET)
		explain_alert(reason - SSL_AD_REASON_OFFSET, text, size);
	else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
		snprintf(text, size, "the peer sent no certificate");
	else
		snprintf(text, size, "TLS error: %s", words != NULL ? words : "invalid TLS data");
}
