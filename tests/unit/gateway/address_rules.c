/* The address rules of health checks, as pure functions: nothing here opens a socket. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "server/base/checker_metrics.h"
#include "server/health/address_rules.h"
#include "server/health/admission.h"

static const struct address_rules remote = {.origin = "10.1.2.3"};
static const struct address_rules local = {.origin = "10.9.9.9", .is_origin_local = true};

/* Return the address that a check would connect to, or the reason for the refusal. */
static const char *
apply(const struct address_rules *rules, const char *host)
{
	static char text[IP_ADDRESS_TEXT_SIZE];
	struct ip_address address;
	const char *why;

	assert_true(ip_address_parse(host, &address));
	why = address_rules_apply(rules, &address);
	assert_ptr_equal(address_rules_refuse_host(rules, host), why);
	ip_address_format(&address, text);
	return why != NULL ? why : text;
}

static void
assert_refused(const struct address_rules *rules, const char *host, const char *word)
{
	if (strstr(apply(rules, host), word) == NULL)
		fail_msg("%s: expected \"%s\", got \"%s\"", host, word, apply(rules, host));
}

static void
forbidden_addresses_are_refused_in_every_spelling(void **state)
{
	static const char *const cases[][2] = {
		{"169.254.0.0", "link-local"},
		{"169.254.169.254", "link-local"},
		{"169.254.255.255", "link-local"},
		{"2852039166", "link-local"},
		{"0xa9fea9fe", "link-local"},
		{"0251.0376.0251.0376", "link-local"},
		{"169.254.43518", "link-local"},
		{"::ffff:169.254.169.254", "link-local"},
		{"::ffff:a9fe:a9fe", "link-local"},
		{"::ffff:0:169.254.169.254", "link-local"},
		{"::169.254.169.254", "link-local"},
		{"64:ff9b::169.254.169.254", "link-local"},
		{"64:ff9b:1::a9fe:a9fe", "link-local"},
		{"2002:a9fe:a9fe::1", "link-local"},
		{"fe80::1", "link-local"},
		{"FE80::1%eth0", "link-local"},
		{"febf::1", "link-local"},
		{"100.100.100.200", "metadata"},
		{"64:ff9b::100.100.100.200", "metadata"},
		{"168.63.129.16", "metadata"},
		{"192.0.0.192", "metadata"},
		{"fd00:ec2::254", "metadata"},
		{"fd00:ec2::23", "metadata"},
		{"fd20:ce::254", "metadata"},
		{"fd00:c1::a9fe:a9fe", "metadata"},
		{"fd00:a9fe:a9fe::1", "metadata"},
		{"fd00:100::100:200", "metadata"},
		{"fd00:42::42", "metadata"},
		{"224.0.0.1", "multicast"},
		{"239.255.255.255", "multicast"},
		{"255.255.255.255", "broadcast"},
		{"ff02::1", "multicast"},
		{"0.0.0.1", "reserved"},
		{"::2", "reserved"},
		{"64:ff9b::127.0.0.1", "reserved"},
		{"::127.0.0.1", "reserved"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		assert_refused(&remote, cases[i][0], cases[i][1]);
		assert_refused(&local, cases[i][0], cases[i][1]);
	}
}

static void
neighbours_of_forbidden_addresses_are_allowed(void **state)
{
	static const char *const hosts[] = {
		"169.253.255.255", "169.255.0.0",    "100.100.100.201", "168.63.129.17",
		"223.255.255.255", "240.0.0.1",      "126.255.255.255", "128.0.0.0",
		"10.0.0.1",        "fec0::1",        "fd00:ec3::254",   "2001:db8::1",
		"fd20:ce::255",    "64:ff9b::a00:1",
	};

	(void)state;
	for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++)
		assert_string_equal(apply(&remote, hosts[i]), hosts[i]);
}

static void
loopback_means_the_host_that_registered(void **state)
{
	static const char *const hosts[] = {
		"127.0.0.1", "127.255.0.9", "127.1", "2130706433",       "0x7f.1",        "0",
		"0.0.0.0",   "::",          "::1",   "::ffff:127.0.0.1", "::ffff:0.0.0.0"};

	(void)state;
	for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++) {
		assert_true(address_rules_means_origin(hosts[i]));
		assert_string_equal(apply(&remote, hosts[i]), "10.1.2.3");
		assert_string_equal(address_rules_host(&local, hosts[i]), hosts[i]);
	}
	assert_string_equal(apply(&local, "127.1"), "127.0.0.1");
	assert_string_equal(apply(&local, "::1"), "::1");
	assert_string_equal(address_rules_host(&remote, "LocalHost."), "10.1.2.3");
	assert_string_equal(address_rules_host(&remote, "web.localhost"), "10.1.2.3");
	assert_string_equal(address_rules_host(&local, "web.localhost"), "localhost");
	assert_string_equal(address_rules_host(&remote, "notlocalhost"), "notlocalhost");
	assert_string_equal(address_rules_host(&remote, "localhost.org"), "localhost.org");
}

static void
the_origin_is_subject_to_the_rules(void **state)
{
	struct ip_address address;

	(void)state;
	assert_refused(&(struct address_rules){.origin = "169.254.169.254"}, "::1", "link-local");
	assert_refused(&(struct address_rules){.origin = "127.0.0.1"}, "127.0.0.1", "loopback");
	assert_true(ip_address_parse("127.0.1.1", &address));
	assert_non_null(address_rules_apply(&(struct address_rules){.origin = "host"}, &address));
	assert_non_null(address_rules_apply(&(struct address_rules){.origin = ""}, &address));
}

static void
allowed_networks_only_restrict(void **state)
{
	struct ip_networks networks;
	struct address_rules rules = {.allowed = &networks, .origin = "10.1.2.3"};

	(void)state;
	assert_null(ip_networks_parse("10.0.0.0/9, 192.168.1.7,169.254.0.0/16,::/0", &networks));
	assert_string_equal(apply(&rules, "10.127.255.255"), "10.127.255.255");
	assert_string_equal(apply(&rules, "::ffff:192.168.1.7"), "192.168.1.7");
	assert_string_equal(apply(&rules, "2001:db8::1"), "2001:db8::1");
	assert_string_equal(apply(&rules, "127.0.0.1"), "10.1.2.3");
	assert_refused(&rules, "10.128.0.0", "check_networks");
	assert_refused(&rules, "192.168.1.6", "check_networks");
	assert_refused(&rules, "169.254.169.254", "link-local");
	rules.origin = "172.16.0.1";
	assert_refused(&rules, "127.0.0.1", "check_networks");
	rules.is_origin_local = true;
	assert_refused(&rules, "127.0.0.1", "check_networks");
	assert_null(address_rules_refuse_host(&rules, "web.example.com"));
	assert_null(ip_networks_parse("any", &networks));
	assert_string_equal(apply(&rules, "127.0.0.1"), "127.0.0.1");
}

static void
malformed_network_lists_are_refused(void **state)
{
	static const char *const texts[] = {
		"",       ",",    "10.0.0.0/8,",     "10.0.0.0/33", "10.0.0.0/", "10.1/8",
		"::/129", "host", "10.0.0.0/8 ::/0", "10.0.0.0/-1", "any,::",    "::/0000008"};
	char many[4 * (IP_NETWORKS_MAX + 1)];
	struct ip_networks networks;

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		assert_non_null(ip_networks_parse(texts[i], &networks));
	for (size_t i = 0; i <= IP_NETWORKS_MAX; i++)
		snprintf(many + 4 * i, sizeof many - 4 * i, "::1,");
	assert_non_null(ip_networks_parse(many, &networks));
	assert_null(ip_networks_parse(many + 4, &networks));
}

static int
admit(enum synod_check_kind kind, const char *target, const char *caller)
{
	char why[INSTANCE_WHY_SIZE];

	return admission_check_target(
		&(struct synod_check_definition){.kind = kind, .target = target}, caller, why);
}

static void
registrations_are_refused_early(void **state)
{
	static struct ip_networks networks;
	char why[INSTANCE_WHY_SIZE];

	(void)state;
	assert_null(ip_networks_parse("10.0.0.0/8,fe80::/10", &networks));
	admission_configure(&networks, 3);
	assert_int_equal(admit(SYNOD_CHECK_TTL, NULL, NULL), SYNOD_OK);
	assert_int_equal(admit(SYNOD_CHECK_HTTP, "http://localhost/", "10.0.0.7"), SYNOD_OK);
	assert_int_equal(admit(SYNOD_CHECK_GRPC, "10.0.0.7:1/a/b", NULL), SYNOD_OK);
	assert_int_equal(admit(SYNOD_CHECK_HTTP, "http://localhost/", "11.0.0.7"),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(admit(SYNOD_CHECK_TCP, "127.0.0.1:1", "::1"), SYNOD_BAD_ARGUMENT);
	assert_int_equal(admit(SYNOD_CHECK_GRPC, "[fe80::1]:1/a", NULL), SYNOD_BAD_ARGUMENT);
	checker_metrics.defined = 2;
	assert_int_equal(admission_check_count(1, why), SYNOD_OK);
	assert_int_equal(admission_check_count(2, why), SYNOD_LIMIT);
	checker_metrics.defined = 4;
	assert_int_equal(admission_check_count(0, why), SYNOD_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(forbidden_addresses_are_refused_in_every_spelling),
		cmocka_unit_test(neighbours_of_forbidden_addresses_are_allowed),
		cmocka_unit_test(loopback_means_the_host_that_registered),
		cmocka_unit_test(the_origin_is_subject_to_the_rules),
		cmocka_unit_test(allowed_networks_only_restrict),
		cmocka_unit_test(registrations_are_refused_early),
		cmocka_unit_test(malformed_network_lists_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
