/* Which member a certificate belongs to. */
/* test: subject=tls */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>
#include <time.h>

#include "shared/tls/tls_member.h"
#include "tests/support/certificates.h"

#define LONG_HOST                                                                                  \
	"a-host-with-a-long-name.a-headless-service-with-a-long-name.a-long-namespace.svc.local"

static const struct tls_member members[] = {
	{"a", "one.example:7401"},     {"b", "two.example:7401"},  {"c", "shared.example:7401"},
	{"d", "Shared.example.:7402"}, {"e", "10.0.0.5:7401"},     {"f", "seat.example:7401"},
	{"g", "seat.example:7401"},    {"A", "big.example.:7401"}, {"h", LONG_HOST ":7401"},
	{"i", "[fd00::9]:7401"},
};

#define MEMBER_COUNT (sizeof members / sizeof *members)

static void
issue(const char *authority, const char *name, const char *hosts)
{
	const struct tls_order order = {.use = TLS_USE_MEMBER,
	                                .name = name,
	                                .hosts = hosts,
	                                .begin_s = time(NULL) - 60,
	                                .end_s = time(NULL) + 3600};

	(void)certificates_path("");
	certificates_make("tried", order, authority);
}

static bool
passes_for(struct tls_member member)
{
	const struct tls_claim claim = {member, members, MEMBER_COUNT};

	return tls_member_check_file(certificates_path("tried.crt"), &claim);
}

/* Return the one-letter names of the members that the last certificate passes for. */
static const char *
matches(void)
{
	static char names[MEMBER_COUNT + 1];
	size_t count = 0;

	for (size_t i = 0; i < MEMBER_COUNT; i++)
		if (passes_for(members[i]))
			names[count++] = members[i].name[0];
	names[count] = '\0';
	return names;
}

static const char *
owners_of(const char *name, const char *hosts)
{
	issue("members", name, hosts);
	return matches();
}

static void
a_name_counts_at_any_address(void **state)
{
	(void)state;
	assert_string_equal("b", owners_of("b", "elsewhere.example"));
	assert_string_equal("b", owners_of("pod", "b"));
	assert_string_equal("b", owners_of("pod", "B"));
	assert_string_equal("b", owners_of("b", "one.example"));
	assert_string_equal("bc", owners_of("b", "b,c,two.example,shared.example"));
}

static void
names_that_differ_in_case_are_different_members(void **state)
{
	(void)state;
	assert_string_equal("a", owners_of("pod", "a"));
	assert_string_equal("A", owners_of("pod", "A"));
}

static void
a_host_name_counts_for_its_member_only(void **state)
{
	(void)state;
	assert_string_equal("a", owners_of("pod", "one.example"));
	assert_string_equal("a", owners_of("pod", "ONE.Example"));
	assert_string_equal("A", owners_of("pod", "big.example"));
	assert_string_equal("h", owners_of("pod", LONG_HOST));
	assert_string_equal("", owners_of("pod", "one.example.org,b.example,example"));
}

static void
the_common_name_is_a_host_only_without_dns_names(void **state)
{
	(void)state;
	assert_string_equal("a", owners_of("one.example", NULL));
	assert_string_equal("b", owners_of("one.example", "two.example"));
}

static void
shared_names_are_ignored(void **state)
{
	(void)state;
	assert_string_equal("b",
	                    owners_of("service", "all.example,*.example,two.example,10.0.0.5"));
	assert_string_equal("", owners_of("service", "all.example,*.example"));
}

static void
a_service_with_the_name_of_a_member_does_not_identify_it(void **state)
{
	(void)state;
	assert_string_equal("", owners_of("pod", "b,one.example"));
}

static void
ip_addresses_identify_no_member(void **state)
{
	(void)state;
	assert_string_equal("", owners_of("10.0.0.5", "10.0.0.5,fd00::9"));
}

static void
a_certificate_for_several_hosts_needs_a_name(void **state)
{
	(void)state;
	assert_string_equal("", owners_of("pod", "one.example,two.example"));
	assert_string_equal("a", owners_of("a", "one.example,two.example"));
}

static void
members_on_one_host_need_names_unless_one_replaces_the_other(void **state)
{
	(void)state;
	assert_string_equal("", owners_of("pod", "shared.example"));
	assert_string_equal("d", owners_of("d", "shared.example"));
	assert_string_equal("fg", owners_of("pod", "seat.example"));
	assert_string_equal("f", owners_of("f", "seat.example"));
}

static void
a_member_of_a_later_epoch_cannot_use_a_known_members_certificate(void **state)
{
	const struct tls_member later = {"new", ""};

	(void)state;
	issue("members", "pod", "new.example,all.example");
	assert_true(passes_for(later));
	assert_false(passes_for((struct tls_member){"", ""}));
	assert_false(passes_for((struct tls_member){"new", "other.example:7401"}));
	issue("members", "pod", "one.example,all.example");
	assert_false(passes_for(later));
	issue("members", "pod", "*.example");
	assert_false(passes_for(later));
}

static void
synods_own_certificates_count_by_name_only(void **state)
{
	const struct tls_order ca = {.use = TLS_USE_AUTHORITY,
	                             .name = TLS_MEMBERS_CA_PREFIX "0a1b2c",
	                             .begin_s = time(NULL) - 60,
	                             .end_s = time(NULL) + 3600};

	(void)state;
	(void)certificates_path("");
	certificates_make("own", ca, NULL);
	issue("own", "removed", "one.example");
	assert_string_equal("", matches());
	assert_false(passes_for((struct tls_member){"new", ""}));
	issue("own", "a", "one.example");
	assert_string_equal("a", matches());
	issue("own", "a", "b"); /* on a host that is named like another member */
	assert_string_equal("a", matches());
	issue("own", "removed", "B");
	assert_string_equal("", matches());
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_name_counts_at_any_address),
		cmocka_unit_test(names_that_differ_in_case_are_different_members),
		cmocka_unit_test(a_host_name_counts_for_its_member_only),
		cmocka_unit_test(the_common_name_is_a_host_only_without_dns_names),
		cmocka_unit_test(shared_names_are_ignored),
		cmocka_unit_test(a_service_with_the_name_of_a_member_does_not_identify_it),
		cmocka_unit_test(ip_addresses_identify_no_member),
		cmocka_unit_test(a_certificate_for_several_hosts_needs_a_name),
		cmocka_unit_test(members_on_one_host_need_names_unless_one_replaces_the_other),
		cmocka_unit_test(a_member_of_a_later_epoch_cannot_use_a_known_members_certificate),
		cmocka_unit_test(synods_own_certificates_count_by_name_only),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
