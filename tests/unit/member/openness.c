/* An ensemble that others can reach, and change as they like, says so in its log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

static char path[] = "/tmp/synod-openness-XXXXXX";

/* Is there a warning that names ADDRESS, of a member that listens there for CLIENTS and HTTP? */
static bool
warns_of(const char *clients, const char *http, const char *address)
{
	struct stage *stage = stage_new(1);
	struct stage_member *row = &stage->members[0];
	char text[4096] = "", wanted[100];
	int fd;

	stage_stop(stage, 0);
	CHECK(truncate(path, 0) == 0);
	snprintf(row->clients, sizeof row->clients, "%s", clients);
	row->http = http;
	assert_int_equal(stage_start(stage, 0), SYNOD_OK);
	stage_run(stage, 10000);
	stage_free(stage);
	fd = open(path, O_RDONLY);
	CHECK(fd >= 0 && read(fd, text, sizeof text - 1) >= 0);
	close(fd);
	snprintf(wanted, sizeof wanted,
	         "disabled: any client that can connect to %s has full access", address);
	return strstr(text, wanted) != NULL;
}

static void
whoever_can_reach_an_open_ensemble_is_warned_of(void **state)
{
	(void)state;
	assert_false(warns_of("127.0.0.1:7501", NULL, ""));
	assert_false(warns_of("127.0.0.1:7501", "127.0.0.1:7480", ""));
	assert_true(warns_of("10.0.0.1:7501", NULL, "10.0.0.1:7501"));
	assert_true(warns_of("127.0.0.1:7501", "0.0.0.0:7480", "0.0.0.0:7480"));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(whoever_can_reach_an_open_ensemble_is_warned_of),
	};
	int failed;

	alarm(120);
	close(mkstemp(path));
	log_open(path, "stage", LOG_LEVEL_WARNING);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	unlink(path);
	return failed;
}
