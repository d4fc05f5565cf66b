/* Certificates that were found to be good: for how long, and until when they are forgotten. */
/* test: subject=tls */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/tls/tls_known.h"

static const struct tls_known_row ann = {
	.key = {1, 2, 3}, .begin_s = 1000, .end_s = 2000, .is_member = true};

static void
knows_a_certificate_while_it_is_in_its_time(void **state)
{
	static struct tls_known known;
	const uint8_t other[TLS_KNOWN_KEY_SIZE] = {1, 2, 4}, nobody[TLS_KNOWN_KEY_SIZE] = {0};
	bool is_member;

	(void)state;
	assert_false(tls_known_find(&known, nobody, 0, &is_member));
	assert_false(tls_known_find(&known, nobody, 1500, &is_member));
	tls_known_add(&known, 0, &ann);
	assert_true(tls_known_find(&known, ann.key, 1500, &is_member));
	assert_true(is_member);
	assert_false(tls_known_find(&known, other, 1500, &is_member));
	assert_false(tls_known_find(&known, ann.key, 999, &is_member));
	assert_false(tls_known_find(&known, ann.key, 2000, &is_member));
}

static void
forgets_all_when_what_is_believed_changes(void **state)
{
	static struct tls_known known;
	bool is_member;

	(void)state;
	tls_known_add(&known, 0, &ann);
	tls_known_clear(&known);
	assert_false(tls_known_find(&known, ann.key, 1500, &is_member));
	/* It was judged before. */
	tls_known_add(&known, 0, &ann);
	assert_false(tls_known_find(&known, ann.key, 1500, &is_member));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(knows_a_certificate_while_it_is_in_its_time),
		cmocka_unit_test(forgets_all_when_what_is_believed_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
