/* Certificates made here. */
#include "shared/tls/tls_issue.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "shared/base/error.h"
#include "shared/tls/tls_engine.h"

#define SERIAL_SIZE      20
#define SERIAL_MARK_SIZE 4
#define SERIAL_TIME_SIZE 6

static const uint8_t serial_mark[SERIAL_MARK_SIZE] = {'S', 'Y', 'N', '1'};

struct making {
	const struct tls_order *order;
	struct tls_files authority;
	X509 *certificate;
	EVP_PKEY *key;
	X509V3_CTX context;
};

/* ---- extensions ---- */

static bool
extend(struct making *making, int nid, const char *value)
{
	X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &making->context, nid, value);
	bool is_done = extension != NULL && X509_add_ext(making->certificate, extension, -1) == 1;

	X509_EXTENSION_free(extension);
	return is_done;
}

/* NAME of SIZE bytes; a number is one of IPv4 or IPv6, without the interface that leads there. */
static bool
add_host(GENERAL_NAMES *names, const char *host, size_t size)
{
	char text[ADDRESS_HOST_MAX + 1];
	ASN1_OCTET_STRING *number;
	GENERAL_NAME *name;
	int kind;

	if (size > 1 && host[0] == '[' && host[size - 1] == ']')
		host++, size -= 2;
	if (size == 0 || size >= sizeof text)
		return false;
	snprintf(text, sizeof text, "%.*s", (int)size, host);
	text[strcspn(text, "%")] = '\0';
	number = a2i_IPADDRESS(text);
	kind = number != NULL ? GEN_IPADD : GEN_DNS;
	ASN1_OCTET_STRING_free(number);
	ERR_clear_error();
	name = a2i_GENERAL_NAME(NULL, NULL, NULL, kind, text, 0);
	if (name != NULL && sk_GENERAL_NAME_push(names, name) > 0)
		return true;
	GENERAL_NAME_free(name);
	return false;
}

static bool
extend_hosts(struct making *making)
{
	const char *hosts = making->order->hosts;
	GENERAL_NAMES *names;
	bool is_done;

	if (hosts == NULL || hosts[0] == '\0')
		return true;
	names = sk_GENERAL_NAME_new_null();
	is_done = names != NULL;
	while (is_done && *hosts != '\0') {
		size_t size = strcspn(hosts, ",");

		is_done = add_host(names, hosts, size);
		hosts += size + strspn(hosts + size, ", "); /* tls_hosts() writes blanks */
	}
	is_done = is_done && X509_add1_ext_i2d(making->certificate, NID_subject_alt_name, names, 0,
	                                       X509V3_ADD_DEFAULT) == 1;
	GENERAL_NAMES_free(names);
	return is_done;
}

static bool
extend_all(struct making *making)
{
	X509 *issuer = making->authority.certificate;
	bool is_authority = making->order->use == TLS_USE_AUTHORITY;
	const char *purposes =
		making->order->use == TLS_USE_MEMBER ? "serverAuth,clientAuth" : "clientAuth";

	X509V3_set_ctx(&making->context, issuer != NULL ? issuer : making->certificate,
	               making->certificate, NULL, NULL, 0);
	return extend(making, NID_basic_constraints,
	              is_authority ? "critical,CA:TRUE,pathlen:0" : "critical,CA:FALSE") &&
	       extend(making, NID_key_usage,
	              is_authority ? "critical,keyCertSign,cRLSign"
	                           : "critical,digitalSignature") &&
	       extend(making, NID_subject_key_identifier, "hash") &&
	       extend(making, NID_authority_key_identifier, "keyid:always") &&
	       (is_authority || extend(making, NID_ext_key_usage, purposes)) &&
	       extend_hosts(making);
}

/* ---- the certificate ---- */

static bool
set_serial(X509 *certificate, uint64_t issued_ms)
{
	uint8_t serial[SERIAL_SIZE];
	struct timespec now;
	BIGNUM *number;
	bool is_done;

	if (RAND_bytes(serial, sizeof serial) != 1)
		return false;
	clock_gettime(CLOCK_REALTIME, &now);
	if (issued_ms == 0)
		issued_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
	memcpy(serial, serial_mark, sizeof serial_mark);
	for (unsigned i = SERIAL_TIME_SIZE; i-- > 0; issued_ms >>= 8)
		serial[SERIAL_MARK_SIZE + i] = (uint8_t)issued_ms;
	number = BN_bin2bn(serial, sizeof serial, NULL);
	is_done = number != NULL &&
	          BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != NULL;
	BN_free(number);
	return is_done;
}

static bool
set_times(struct making *making)
{
	X509 *authority = making->authority.certificate;
	X509 *certificate = making->certificate;
	time_t end = making->order->end_s;

	if (ASN1_TIME_set(X509_getm_notBefore(certificate), making->order->begin_s) == NULL)
		return false;
	if (authority != NULL && tls_seconds(X509_get0_notAfter(authority), 0) < end)
		return X509_set1_notAfter(certificate, X509_get0_notAfter(authority)) == 1;
	return ASN1_TIME_set(X509_getm_notAfter(certificate), end) != NULL;
}

/* OpenSSL 4 does not let a certificate's name be changed in place. */
static bool
set_subject(X509 *certificate, const char *name)
{
	X509_NAME *subject = X509_NAME_new();
	bool is_done = subject != NULL &&
	               X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
	                                          (const unsigned char *)name, -1, -1, 0) == 1 &&
	               X509_set_subject_name(certificate, subject) == 1;

	X509_NAME_free(subject);
	return is_done;
}

static bool
compose(struct making *making)
{
	X509 *authority = making->authority.certificate;
	X509 *issuer = authority != NULL ? authority : making->certificate;
	EVP_PKEY *signer = authority != NULL ? making->authority.key : making->key;

	return X509_set_version(making->certificate, X509_VERSION_3) == 1 &&
	       set_serial(making->certificate, making->order->issued_ms) &&
	       set_subject(making->certificate, making->order->name) &&
	       X509_set_issuer_name(making->certificate, X509_get_subject_name(issuer)) == 1 &&
	       set_times(making) && X509_set_pubkey(making->certificate, making->key) == 1 &&
	       extend_all(making) &&
	       X509_sign(making->certificate, signer,
	                 EVP_PKEY_is_a(signer, "ED25519") || EVP_PKEY_is_a(signer, "ED448")
	                         ? NULL
	                         : EVP_sha256()) > 0;
}

static bool
take_text(BIO *bio, struct buffer *text)
{
	char *bytes;
	long size = BIO_get_mem_data(bio, &bytes);

	if (size > 0)
		buffer_append(text, bytes, (size_t)size);
	return size > 0 && !text->failed;
}

static bool
write_out(struct making *making, struct buffer *certificate, struct buffer *key)
{
	BIO *first = BIO_new(BIO_s_mem()), *second = BIO_new(BIO_s_mem());
	bool is_done = first != NULL && second != NULL &&
	               PEM_write_bio_X509(first, making->certificate) == 1 &&
	               take_text(first, certificate);

	if (is_done && making->order->key == NULL)
		is_done = PEM_write_bio_PrivateKey(second, making->key, NULL, NULL, 0, NULL,
		                                   NULL) == 1 &&
		          take_text(second, key);
	BIO_free(first);
	BIO_free(second);
	return is_done;
}

/* Inside. */
static int
make(struct making *making, struct buffer *certificate, struct buffer *key, char *why)
{
	const struct tls_order *order = making->order;
	const struct tls_options authority = {.certificate = order->authority,
	                                      .key = order->authority_key};
	int error = SYNOD_OK;

	if (order->authority != NULL)
		error = tls_files_read(&authority, &making->authority, why);
	if (error != SYNOD_OK)
		return error;
	if (order->key != NULL)
		error = tls_key_read(order->key, &making->key, why);
	else
		making->key = EVP_EC_gen("P-256");
	if (error != SYNOD_OK)
		return error;
	making->certificate = X509_new();
	if (making->key != NULL && making->certificate != NULL && compose(making) &&
	    write_out(making, certificate, key))
		return SYNOD_OK;
	snprintf(why, TLS_WHY_SIZE, "cannot create a certificate for %.100s: %s", order->name,
	         ERR_peek_last_error() != 0 ? ERR_reason_error_string(ERR_peek_last_error())
	                                    : "invalid host name");
	return SYNOD_BAD_ARGUMENT;
}

int
tls_issue(const struct tls_order *order, struct buffer *certificate, struct buffer *key, char *why)
{
	struct making making = {.order = order};
	int error;

	if (!tls_enter())
		return SYNOD_CLOSED;
	ERR_clear_error();
	error = make(&making, certificate, key, why);
	tls_files_fini(&making.authority);
	X509_free(making.certificate);
	EVP_PKEY_free(making.key);
	ERR_clear_error();
	tls_leave();
	return error;
}

/* ---- looking ---- */

static uint64_t
issued_ms_of(X509 *certificate)
{
	const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
	const uint8_t *bytes = ASN1_STRING_get0_data(serial);
	int64_t begin_s = tls_seconds(X509_get0_notBefore(certificate), 0);
	uint64_t issued_ms = 0;

	if (ASN1_STRING_length(serial) != SERIAL_SIZE ||
	    memcmp(bytes, serial_mark, sizeof serial_mark) != 0)
		return begin_s > 0 ? (uint64_t)begin_s * 1000 : 0;
	for (unsigned i = 0; i < SERIAL_TIME_SIZE; i++)
		issued_ms = issued_ms << 8 | bytes[SERIAL_MARK_SIZE + i];
	return issued_ms;
}

bool
tls_identify(X509 *certificate, struct certificate_id *id)
{
	id->issued_ms = issued_ms_of(certificate);
	return X509_digest(certificate, EVP_sha256(), id->fingerprint, NULL) == 1;
}

static enum tls_use
use_of(X509 *certificate)
{
	if (X509_check_ca(certificate) > 0)
		return TLS_USE_AUTHORITY;
	return X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1 ? TLS_USE_MEMBER
	                                                                        : TLS_USE_CLIENT;
}

static bool
hash_key(const EVP_PKEY *key, uint8_t key_id[TLS_FINGERPRINT_SIZE])
{
	uint8_t *bytes = NULL;
	int size = i2d_PUBKEY(key, &bytes);
	bool is_done =
		size > 0 && EVP_Digest(bytes, (size_t)size, key_id, NULL, EVP_sha256(), NULL) == 1;

	OPENSSL_free(bytes);
	return is_done;
}

int
tls_key_id(const char *file, uint8_t key_id[TLS_FINGERPRINT_SIZE], char *why)
{
	EVP_PKEY *key = NULL;
	int error;

	if (!tls_enter())
		return SYNOD_CLOSED;
	error = tls_key_read(file, &key, why);
	if (error == SYNOD_OK && !hash_key(key, key_id)) {
		snprintf(why, TLS_WHY_SIZE, "cannot derive the public key of %.100s", file);
		error = SYNOD_BAD_CONFIG;
	}
	EVP_PKEY_free(key);
	ERR_clear_error();
	tls_leave();
	return error;
}

int
tls_look(const char *file, struct tls_facts *facts, char *why)
{
	STACK_OF(X509) *certificates = NULL;
	int error;

	*facts = (struct tls_facts){0};
	if (!tls_enter())
		return SYNOD_CLOSED;
	error = tls_certificates_read(file, &certificates, why);
	if (error == SYNOD_OK) {
		X509 *first = sk_X509_value(certificates, 0);

		tls_name(first, facts->name, sizeof facts->name);
		tls_common_name(X509_get_issuer_name(first), facts->issuer, sizeof facts->issuer);
		tls_hosts(first, facts->hosts, sizeof facts->hosts);
		facts->use = use_of(first);
		facts->begin_s = tls_seconds(X509_get0_notBefore(first), 0);
		facts->end_s = tls_seconds(X509_get0_notAfter(first), 0);
		facts->is_own_root = X509_self_signed(first, 1) == 1 &&
		                     X509_NAME_entry_count(X509_get_subject_name(first)) == 1;
		facts->issued_ms = issued_ms_of(first);
		X509_digest(first, EVP_sha256(), facts->fingerprint, NULL);
		hash_key(X509_get0_pubkey(first), facts->key_id);
	}
	sk_X509_pop_free(certificates, X509_free);
	ERR_clear_error();
	tls_leave();
	return error;
}

bool
tls_file_contains(const char *file, const uint8_t fingerprint[TLS_FINGERPRINT_SIZE])
{
	STACK_OF(X509) *certificates = NULL;
	char why[TLS_WHY_SIZE];
	struct certificate_id id;
	bool is_found = false;

	if (!tls_enter())
		return false;
	if (tls_certificates_read(file, &certificates, why) == SYNOD_OK)
		for (int i = 0; i < sk_X509_num(certificates) && !is_found; i++)
			is_found = tls_identify(sk_X509_value(certificates, i), &id) &&
			           memcmp(id.fingerprint, fingerprint, sizeof id.fingerprint) == 0;
	sk_X509_pop_free(certificates, X509_free);
	ERR_clear_error();
	tls_leave();
	return is_found;
}
