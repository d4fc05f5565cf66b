/* Certificates and keys from files: as people write them, and when they change. */
/* test: subject=tls */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "shared/base/buffer.h"
#include "shared/base/error.h"
#include "shared/tls/tls_engine.h"
#include "tests/support/certificates.h"

#define DAY_S 86400

static char why[TLS_WHY_SIZE];

/* A file of the tests with all its bytes. */
static struct buffer
content_of(const char *name)
{
	struct buffer text = BUFFER_EMPTY;
	FILE *file = fopen(certificates_path(name), "r");
	char part[4096];
	size_t got;

	assert_non_null(file);
	while ((got = fread(part, 1, sizeof part, file)) > 0)
		buffer_append(&text, part, got);
	fclose(file);
	return text;
}

static void
append_file(struct buffer *text, const char *name)
{
	struct buffer more = content_of(name);

	buffer_append(text, more.bytes, more.size);
	buffer_fini(&more);
}

static int
load(const char *certificate, const char *key, const char *authority)
{
	struct tls_options options = {
		.certificate = certificate != NULL ? certificates_path(certificate) : NULL,
		.key = key != NULL ? certificates_path(key) : NULL,
		.authority = authority != NULL ? certificates_path(authority) : NULL,
	};
	struct tls *tls;
	int error = tls_new(&options, &tls, why);

	assert_int_equal(error == SYNOD_OK, tls != NULL);
	assert_int_equal(error == SYNOD_OK, why[0] == '\0');
	tls_release(tls);
	return error;
}

/* OpenSSL's program does what people do with their files. */
__attribute__((format(printf, 1, 2))) static void
run(const char *format, ...)
{
	char command[1024];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(command, sizeof command, format, arguments);
	va_end(arguments);
	assert_int_equal(0, system(command));
}

#define assert_says(words) assert_non_null(strstr(why, words))

/* ---- tests ---- */

static void
takes_a_certificate_with_its_key_and_an_authority(void **state)
{
	(void)state;
	assert_int_equal(SYNOD_OK, load("a.crt", "a.key", "members.crt"));
	assert_int_equal(SYNOD_OK, load(NULL, NULL, "members.crt"));
	assert_int_equal(SYNOD_OK, load("a.crt", "a.key", NULL));
}

static void
takes_all_from_one_file_in_any_order(void **state)
{
	struct buffer bundle = BUFFER_EMPTY;

	(void)state;
	append_file(&bundle, "members.crt");
	append_file(&bundle, "a.key");
	buffer_append(&bundle, "words between\n", 14);
	append_file(&bundle, "a.crt");
	certificates_write("bundle.pem", bundle.bytes, bundle.size);
	assert_int_equal(SYNOD_OK, load("bundle.pem", NULL, "bundle.pem"));
	buffer_fini(&bundle);
}

static void
takes_files_with_the_line_ends_and_marks_of_windows(void **state)
{
	struct buffer before = content_of("a.crt"), after = BUFFER_EMPTY;

	(void)state;
	buffer_append(&after, "\xef\xbb\xbf", 3);
	for (size_t i = 0; i < before.size; i++) {
		if (before.bytes[i] == '\n')
			buffer_append(&after, "\r", 1);
		buffer_append(&after, &before.bytes[i], 1);
	}
	certificates_write("windows.crt", after.bytes, after.size);
	assert_int_equal(SYNOD_OK, load("windows.crt", "a.key", NULL));
	buffer_fini(&before);
	buffer_fini(&after);
}

static void
refuses_a_key_that_others_can_read_and_says_what_mends_it(void **state)
{
	char command[512];

	(void)state;
	assert_int_equal(0, chmod(certificates_path("b.key"), 0644));
	assert_int_equal(SYNOD_BAD_CONFIG, load("b.crt", "b.key", NULL));
	assert_says("readable by other users");
	snprintf(command, sizeof command, "%s", strstr(why, "chmod 600 "));
	assert_int_equal(0, system(command));
	assert_int_equal(SYNOD_OK, load("b.crt", "b.key", NULL));
}

static void
refuses_an_encrypted_key_without_asking_for_the_password(void **state)
{
	const char *encrypted = certificates_path("encrypted.key");

	(void)state;
	run("openssl pkey -in %s -aes256 -passout pass:secret -out %s", certificates_path("a.key"),
	    encrypted);
	assert_int_equal(SYNOD_BAD_CONFIG, load("a.crt", "encrypted.key", NULL));
	assert_says("the key is encrypted");
	assert_says("openssl pkey -in ");
}

static void
says_what_else_is_wrong_with_a_file(void **state)
{
	struct buffer text = content_of("a.crt");

	(void)state;
	assert_int_equal(SYNOD_IO, load("missing.crt", "a.key", NULL));
	assert_says("missing.crt: No such file");
	assert_int_equal(SYNOD_BAD_CONFIG, load("a.crt", "b.key", NULL));
	assert_says("does not match the key in ");
	assert_int_equal(SYNOD_BAD_CONFIG, load("a.key", "a.key", NULL));
	assert_says("the file contains no certificate");
	assert_int_equal(SYNOD_BAD_CONFIG, load("a.crt", "a.crt", NULL));
	assert_says("the file contains no private key");
	run("openssl x509 -in %s -outform DER -out %s", certificates_path("a.crt"),
	    certificates_path("a.der"));
	assert_int_equal(SYNOD_BAD_CONFIG, load("a.der", "a.key", NULL));
	assert_says("DER, not PEM");
	text.bytes[text.size / 2] = '!'; /* not base64; a flipped bit may leave it parseable */
	certificates_write("damaged.crt", text.bytes, text.size);
	assert_int_equal(SYNOD_BAD_CONFIG, load("damaged.crt", "a.key", NULL));
	certificates_write("empty.crt", "", 0);
	assert_int_equal(SYNOD_BAD_CONFIG, load("a.crt", "a.key", "empty.crt"));
	assert_says("the file contains no certificate");
	assert_int_equal(SYNOD_BAD_CONFIG, load("a.crt", "a.key", "."));
	assert_says("not a regular file");
	buffer_fini(&text);
}

static struct tls_order
order_of(const char *name, int64_t begin_s, int64_t end_s)
{
	int64_t now_s = time(NULL);

	return (struct tls_order){.use = TLS_USE_MEMBER,
	                          .name = name,
	                          .hosts = "localhost",
	                          .begin_s = now_s + begin_s,
	                          .end_s = now_s + end_s};
}

static void
reads_files_that_have_changed_and_keeps_the_old_ones_if_they_are_wrong(void **state)
{
	struct tls *tls;
	struct tls_order longer;

	(void)state;
	certificates_make("c", order_of("c", 0, DAY_S / 4), "members");
	tls = certificates_use("c", "members", NULL);
	assert_false(tls_is_outdated(tls));
	longer = order_of("c", 0, DAY_S / 2);
	certificates_make("c", longer, "members");
	assert_true(tls_is_outdated(tls));
	assert_int_equal(SYNOD_OK, tls_reload(tls, why));
	assert_false(tls_is_outdated(tls));
	assert_int_equal(longer.end_s, tls_end_s(tls));

	certificates_write("c.crt", "half a fi", 9);
	assert_true(tls_is_outdated(tls));
	assert_int_equal(SYNOD_BAD_CONFIG, tls_reload(tls, why));
	assert_false(tls_is_outdated(tls)); /* told once */
	certificates_make("c", order_of("c", -2 * DAY_S, -DAY_S), "members");
	assert_int_equal(SYNOD_BAD_CONFIG, tls_reload(tls, why));
	assert_says("this certificate expired on ");
	assert_int_equal(longer.end_s, tls_end_s(tls));
	tls_release(tls);
}

static void
makes_certificates_that_other_programs_accept(void **state)
{
	struct tls_facts facts;

	(void)state;
	run("openssl verify -x509_strict -purpose sslserver -verify_ip 127.0.0.1 -CAfile %s %s "
	    ">/dev/null",
	    certificates_path("members.crt"), certificates_path("a.crt"));
	run("openssl verify -x509_strict -purpose sslclient -CAfile %s %s >/dev/null",
	    certificates_path("clients.crt"), certificates_path("ann.crt"));
	assert_int_equal(SYNOD_OK, tls_look(certificates_path("a.crt"), &facts, why));
	assert_string_equal("a", facts.name);
	assert_string_equal("members of a test", facts.issuer);
	assert_string_equal("localhost, 127.0.0.1, ::1", facts.hosts);
	assert_int_equal(TLS_USE_MEMBER, facts.use);
	struct tls_order order = order_of("link", 0, DAY_S);
	order.hosts = "[fe80::1%eth0]";
	certificates_make("link", order, "members");
	assert_int_equal(SYNOD_OK, tls_look(certificates_path("link.crt"), &facts, why));
	assert_string_equal("fe80::1", facts.hosts);
	assert_int_equal(SYNOD_OK, tls_look(certificates_path("ann.crt"), &facts, why));
	assert_int_equal(TLS_USE_CLIENT, facts.use);
}

static void
a_certificate_ends_no_later_than_its_authority(void **state)
{
	struct tls_facts facts, authority;

	(void)state;
	certificates_make("long", order_of("long", 0, 1000 * DAY_S), "members");
	assert_int_equal(SYNOD_OK, tls_look(certificates_path("long.crt"), &facts, why));
	assert_int_equal(SYNOD_OK, tls_look(certificates_path("members.crt"), &authority, why));
	assert_int_equal(authority.end_s, facts.end_s);
}

static void
what_is_revoked_is_known_by_its_fingerprint(void **state)
{
	struct tls *tls = certificates_use("a", "members", NULL);
	STACK_OF(X509) *certificates = NULL;
	struct revocation revoked[2] = {0};
	struct tls_facts facts;

	(void)state;
	assert_int_equal(SYNOD_OK, tls_look(certificates_path("b.crt"), &facts, why));
	memcpy(revoked[1].id.fingerprint, facts.fingerprint, sizeof facts.fingerprint);
	tls_revoke(tls, revoked, 2);
	assert_true(tls_enter());
	assert_int_equal(SYNOD_OK,
	                 tls_certificates_read(certificates_path("b.crt"), &certificates, why));
	assert_true(tls_is_revoked(tls, sk_X509_value(certificates, 0), true));
	tls_revoke(tls, revoked, 1);
	assert_false(tls_is_revoked(tls, sk_X509_value(certificates, 0), true));
	sk_X509_pop_free(certificates, X509_free);
	tls_leave();
	tls_release(tls);
}

static void
a_renewed_certificate_is_for_the_same_key(void **state)
{
	struct tls_order order = order_of("a", 0, DAY_S);

	(void)state;
	order.key = certificates_path("a.key");
	certificates_make("again", order, "members");
	assert_int_equal(SYNOD_OK, load("again.crt", "a.key", NULL));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takes_a_certificate_with_its_key_and_an_authority),
		cmocka_unit_test(takes_all_from_one_file_in_any_order),
		cmocka_unit_test(takes_files_with_the_line_ends_and_marks_of_windows),
		cmocka_unit_test(refuses_a_key_that_others_can_read_and_says_what_mends_it),
		cmocka_unit_test(refuses_an_encrypted_key_without_asking_for_the_password),
		cmocka_unit_test(says_what_else_is_wrong_with_a_file),
		cmocka_unit_test(
			reads_files_that_have_changed_and_keeps_the_old_ones_if_they_are_wrong),
		cmocka_unit_test(makes_certificates_that_other_programs_accept),
		cmocka_unit_test(a_certificate_ends_no_later_than_its_authority),
		cmocka_unit_test(what_is_revoked_is_known_by_its_fingerprint),
		cmocka_unit_test(a_renewed_certificate_is_for_the_same_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
