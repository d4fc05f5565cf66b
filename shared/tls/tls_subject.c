/*
 * Formats a subject like Java's X500Principal.getName(), which follows RFC 2253.
 *
 * OpenSSL's XN_FLAG_RFC2253 differs: it knows more keywords, such as emailAddress, escapes other
 * characters, and reverses the attributes that are joined by a plus sign.
 */
#include "shared/tls/tls_subject.h"

#include <openssl/err.h>
#include <string.h>

#include "shared/base/utf8.h"
#include "shared/tls/tls_stream.h"

#define OID_TEXT_SIZE 256
#define TEXT_TYPES                                                                                 \
	(B_ASN1_PRINTABLESTRING | B_ASN1_T61STRING | B_ASN1_IA5STRING | B_ASN1_BMPSTRING |         \
	 B_ASN1_UTF8STRING)

static const char *
keyword_of(const ASN1_OBJECT *type)
{
	switch (OBJ_obj2nid(type)) {
	case NID_commonName: return "CN";
	case NID_countryName: return "C";
	case NID_localityName: return "L";
	case NID_stateOrProvinceName: return "ST";
	case NID_organizationName: return "O";
	case NID_organizationalUnitName: return "OU";
	case NID_streetAddress: return "STREET";
	case NID_domainComponent: return "DC";
	case NID_userId: return "UID";
	default: return NULL;
	}
}

static void
append_oid(struct buffer *out, const ASN1_OBJECT *type)
{
	char text[OID_TEXT_SIZE];
	int size = OBJ_obj2txt(text, sizeof text, type, 1);

	if (size > 0 && size < OID_TEXT_SIZE)
		buffer_append(out, text, (size_t)size);
	else
		out->failed = 1;
}

static void
append_der(struct buffer *out, const ASN1_STRING *value)
{
	static const char digits[] = "0123456789abcdef";
	unsigned char *der = NULL;
	int size = i2d_ASN1_PRINTABLE(value, &der);

	out->failed |= size <= 0;
	buffer_append(out, "#", 1);
	for (int i = 0; i < size; i++) {
		buffer_append(out, &digits[der[i] >> 4], 1);
		buffer_append(out, &digits[der[i] & 15], 1);
	}
	OPENSSL_free(der);
}

static bool
is_blank(unsigned char byte)
{
	return byte == ' ' || byte == '\r';
}

static void
append_escaped(struct buffer *out, const ASN1_STRING *value)
{
	unsigned char *text = NULL;
	int size = ASN1_STRING_to_UTF8(&text, value), first = 0, end = size;

	out->failed |= size < 0;
	while (first < end && is_blank(text[first]))
		first++;
	while (first < end && is_blank(text[end - 1]))
		end--;
	for (int i = 0; i < size; i++) {
		if (text[i] == '\0') {
			buffer_append(out, "\\00", 3);
			continue;
		}
		if (i < first || i >= end || strchr("\"#+,;<=>\\", text[i]) != NULL)
			buffer_append(out, "\\", 1);
		buffer_append(out, &text[i], 1);
	}
	OPENSSL_free(text);
}

static void
append_attribute(struct buffer *out, const X509_NAME_ENTRY *entry)
{
	const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
	const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
	const char *keyword = keyword_of(type);

	if (keyword != NULL)
		buffer_append(out, keyword, strlen(keyword));
	else
		append_oid(out, type);
	buffer_append(out, "=", 1);
	if (keyword != NULL && (ASN1_tag2bit(ASN1_STRING_type(value)) & TEXT_TYPES) != 0)
		append_escaped(out, value);
	else
		append_der(out, value);
}

static int
set_of(const X509_NAME *name, int index)
{
	return X509_NAME_ENTRY_set(X509_NAME_get_entry(name, index));
}

/* A name is a sequence of sets of attributes.  The last set comes first. */
static void
append_name(struct buffer *out, const X509_NAME *name)
{
	for (int end = X509_NAME_entry_count(name), first; end > 0; end = first) {
		first = end - 1;
		while (first > 0 && set_of(name, first - 1) == set_of(name, first))
			first--;
		for (int i = first; i < end; i++) {
			if (out->size > 0)
				buffer_append(out, i == first ? "," : "+", 1);
			append_attribute(out, X509_NAME_get_entry(name, i));
		}
	}
}

bool
tls_client_subject(struct stream *stream, struct buffer *out)
{
	struct tls_stream *tls = tls_stream_of(stream);

	if (tls == NULL)
		return false;
	pthread_mutex_lock(&tls->mutex);
	if (tls->state == TLS_OPEN && !tls->verdict.is_member && tls_enter()) {
		const X509 *certificate = tls_stream_certificate(tls);

		if (certificate != NULL)
			append_name(out, X509_get_subject_name(certificate));
		ERR_clear_error();
		tls_leave();
	}
	pthread_mutex_unlock(&tls->mutex);
	return out->size > 0 && !out->failed && utf8_is_valid(buffer_slice(out));
}
