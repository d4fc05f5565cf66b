/* The group of the key exchange, between Synod and peers with other preferences. */
/* test: subject=tls */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "shared/tls/tls_engine.h"
#include "tests/support/certificates.h"

#define HYBRID "X25519MLKEM768"

/* One side of a handshake.  Without groups it is Synod, and else plain OpenSSL, whose client sends
 * a key share only for its first group. */
struct side {
	const char *groups;
	const char *certificate; /* NULL: "a" for a server, and "ann" for a client */
	int max_version;         /* 0: the newest */
};

static bool
has_hybrid(void)
{
	return OpenSSL_version_num() >= 0x30500000;
}

static const char *
file_of(const char *name, const char *ending)
{
	char file[64];

	(void)snprintf(file, sizeof file, "%s.%s", name, ending);
	return certificates_path(file);
}

/* Issue NAME.crt, for a key on the curve NAME. */
static void
issue_on_curve(const char *name)
{
	struct tls_order order = {.name = "ann",
	                          .use = TLS_USE_CLIENT,
	                          .begin_s = time(nullptr) - 3600,
	                          .end_s = time(nullptr) + 3600};
	EVP_PKEY *key = EVP_EC_gen(name);
	BIO *text = BIO_new(BIO_s_mem());
	char file[64], *bytes;
	long size;

	assert_int_equal(PEM_write_bio_PrivateKey(text, key, nullptr, nullptr, 0, nullptr, nullptr),
	                 1);
	size = BIO_get_mem_data(text, &bytes);
	(void)snprintf(file, sizeof file, "%s.key", name);
	certificates_write(file, bytes, (size_t)size);
	order.key = certificates_path(file);
	certificates_make(name, order, "clients");
	BIO_free(text);
	EVP_PKEY_free(key);
}

static SSL *
plain_engine(struct side side, const char *name, bool is_client)
{
	SSL_CTX *context = SSL_CTX_new(is_client ? TLS_client_method() : TLS_server_method());
	SSL *engine = SSL_new(context);

	SSL_CTX_free(context);
	assert_int_equal(SSL_set1_groups_list(engine, side.groups), 1);
	assert_int_equal(SSL_use_certificate_chain_file(engine, file_of(name, "crt")), 1);
	assert_int_equal(SSL_use_PrivateKey_file(engine, file_of(name, "key"), SSL_FILETYPE_PEM),
	                 1);
	if (is_client)
		SSL_set_connect_state(engine);
	else
		SSL_set_accept_state(engine);
	return engine;
}

static void
count_hellos(int, int, int type, const void *bytes, size_t size, SSL *, void *count)
{
	if (type == SSL3_RT_HANDSHAKE && size > 0 &&
	    *(const uint8_t *)bytes == SSL3_MT_CLIENT_HELLO)
		++*(unsigned *)count;
}

/* Complete a handshake, and check its group and the number of its ClientHello messages. */
static void
expect(struct side client, struct side server, const char *group, unsigned hellos)
{
	const struct side sides[] = {client, server};
	struct tls *files[] = {certificates_use("ann", "members", nullptr),
	                       certificates_use("a", "clients", "members")};
	struct tls_verdict verdicts[2] = {};
	unsigned hello_count = 0;
	SSL *engines[2];
	BIO *ends[2];

	assert_int_equal(BIO_new_bio_pair(&ends[0], 0, &ends[1], 0), 1);
	for (unsigned i = 0; i < 2; i++) {
		const char *name = i == 0 ? "ann" : "a";

		if (sides[i].certificate != nullptr)
			name = sides[i].certificate;
		engines[i] = sides[i].groups != nullptr
		                     ? plain_engine(sides[i], name, i == 0)
		                     : tls_engine_new(files[i], i == 0, nullptr, &verdicts[i]);
		SSL_set_max_proto_version(engines[i], sides[i].max_version);
		SSL_set_bio(engines[i], ends[i], ends[i]);
	}
	SSL_set_msg_callback(engines[0], count_hellos);
	SSL_set_msg_callback_arg(engines[0], &hello_count);
	for (unsigned flight = 0; flight < 8; flight++)
		SSL_do_handshake(engines[flight % 2]);
	ERR_print_errors_fp(stderr);
	assert_true(SSL_is_init_finished(engines[0]) && SSL_is_init_finished(engines[1]));
	assert_string_equal(
		SSL_group_to_name(engines[1], (int)SSL_get_negotiated_group(engines[1])), group);
	assert_int_equal(hello_count, hellos);
	for (unsigned i = 0; i < 2; i++) {
		SSL_free(engines[i]);
		tls_release(files[i]);
	}
}

static const struct side synod = {};

static struct side
with(const char *groups)
{
	return (struct side){.groups = groups};
}

static void
synod_uses_the_hybrid_or_else_x25519(void **)
{
	expect(synod, synod, has_hybrid() ? HYBRID : "x25519", 1);
}

static void
a_member_without_the_hybrid_costs_no_round_trip(void **)
{
	expect(synod, with("X25519:P-256:P-384:P-521"), "x25519", 1);
}

static void
a_client_that_supports_the_hybrid_gets_it(void **)
{
	if (!has_hybrid())
		skip();
	expect(with(HYBRID), synod, HYBRID, 1);
	expect(with("*" HYBRID ":*P-384:X25519"), synod, HYBRID, 1); /* as Go 1.27 */
	expect(with("X25519:" HYBRID), synod, HYBRID, 2);
}

static void
an_expensive_key_share_is_replaced(void **)
{
	expect(with("P-384:P-521:X25519:P-256"), synod, "x25519", 2);
	expect(with("P-521:X25519"), synod, "x25519", 2);
	expect(with("P-384:P-256"), synod, "secp256r1", 2);
}

static void
a_cheap_key_share_is_taken(void **)
{
	expect(with("X25519:P-384"), synod, "x25519", 1);
	expect(with("P-256:X25519"), synod, "secp256r1", 1);
}

static void
a_peer_with_only_an_expensive_group_connects(void **)
{
	expect(with("P-384"), synod, "secp384r1", 1);
	expect(with("P-521"), synod, "secp521r1", 1);
	expect(synod, with("P-384"), "secp384r1", 2);
}

/* With TLS 1.2, whichever side insists on it, the groups must include the certificate's curve. */
static void
certificates_may_be_on_any_curve(void **)
{
	static const char *const curves[] = {"P-256", "P-384", "P-521"};

	for (unsigned i = 0; i < 3; i++) {
		struct side client = {.groups = "P-384:X25519:P-256:P-521",
		                      .certificate = curves[i]};

		issue_on_curve(curves[i]);
		expect(client, synod, "x25519", 2);
		expect(client, (struct side){.max_version = TLS1_2_VERSION}, "x25519", 1);
		client.max_version = TLS1_2_VERSION;
		expect(client, synod, "x25519", 1);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(synod_uses_the_hybrid_or_else_x25519),
		cmocka_unit_test(a_member_without_the_hybrid_costs_no_round_trip),
		cmocka_unit_test(a_client_that_supports_the_hybrid_gets_it),
		cmocka_unit_test(an_expensive_key_share_is_replaced),
		cmocka_unit_test(a_cheap_key_share_is_taken),
		cmocka_unit_test(a_peer_with_only_an_expensive_group_connects),
		cmocka_unit_test(certificates_may_be_on_any_curve),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
