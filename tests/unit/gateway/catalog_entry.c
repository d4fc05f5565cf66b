/* What Consul's API shows as the Output of an instance that runs its own checks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/catalog/entry.h"

#define RESULT(id, source, status, output)                                                         \
	"{\"id\":\"" id "\",\"kind\":\"tcp\",\"source\":\"" source "\",\"status\":\"" status       \
	"\",\"output\":\"" output "\"}"
#define HOST(status) RESULT("_host", "probe", status, "host")
#define SLOW         RESULT("check-1", "self", "warning", "slow")
#define REFUSED      RESULT("check-2", "self", "critical", "refused")
#define RESET        RESULT("check-3", "self", "critical", "reset")
#define NO_REASON    RESULT("check-4", "self", "critical", "")

static void
assert_output(const char *state, const char *host, const char *failures, const char *expected)
{
	char text[1024];
	struct synod_node node = {.data = text};
	const struct catalog_instance *entry;

	snprintf(text, sizeof text,
	         "{\"address\":\"10.0.0.1\",\"port\":80,\"state\":\"%s\",\"checks\":[%s],"
	         "\"failed_checks\":[%s]}",
	         state, host, failures);
	node.size = strlen(text);
	entry = catalog_instance_new("web", "web-1", &node);
	assert_int_equal(entry->check_count, 1);
	assert_string_equal(entry->checks[0].output, expected);
	catalog_instance_release(entry);
}

static void
the_first_of_the_worst_checks_gives_the_reason(void **unused)
{
	static const char *const states[] = {"warning", "starting", "critical"};

	(void)unused;
	for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
		assert_output(states[i], "", REFUSED, "refused");
		assert_output(states[i], "", SLOW, "slow");
		assert_output(states[i], "", SLOW "," NO_REASON "," REFUSED "," RESET, "refused");
		assert_output(states[i], "", NO_REASON, states[i]);
	}
	assert_output("passing", "", REFUSED, "passing");
}

static void
the_host_gives_the_reason_only_for_the_state_that_it_causes(void **unused)
{
	(void)unused;
	assert_output("warning", HOST("warning"), "", "host");
	assert_output("critical", HOST("critical"), REFUSED, "host");
	assert_output("starting", HOST("warning"), "", "starting");
	assert_output("starting", HOST("warning"), REFUSED, "refused");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_first_of_the_worst_checks_gives_the_reason),
		cmocka_unit_test(the_host_gives_the_reason_only_for_the_state_that_it_causes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
