/* What release 0.1.0 took as an abbreviation of an option of synodd means the same today. */
/* test: subject=upgrade */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/config/config.h"
#include "shared/base/error.h"

/* With a value that tells them apart: a wrong one is refused with the option's name. */
static const char *const released[] = {
	"name=?",
	"data=",
	"peers=?",
	"clients=?",
	"advertise=?",
	"listen=?",
	"log-file=/log",
	"log-level=?",
	"heartbeat-ms=?",
	"election-timeout-min-ms=?",
	"election-timeout-max-ms=?",
	"link-silence-ms=?",
	"connections-max=?",
	"connection-idle-ms=?",
	"segment-bytes=?",
	"space-reserve-bytes=?",
	"cache-nodes=?",
	"cache-bytes=?",
	"history-changes=?",
	"history-bytes=?",
	"history-age-ms=?",
	"config=/nowhere/synod.conf",
	"check",
	"foreground",
	"help",
	"version",
};
#define RELEASED (sizeof released / sizeof released[0])

struct outcome {
	struct config config;
	char why[CONFIG_WHY_SIZE];
	int error;
};

static void
run(struct outcome *outcome, char *word)
{
	char *arguments[] = {(char *)"synodd", word, NULL};

	memset(outcome, 0, sizeof *outcome);
	outcome->error = config_parse_arguments(&outcome->config, 2, arguments, outcome->why);
}

static bool
is_clear(size_t option, int size)
{
	for (size_t i = 0; i < RELEASED; i++) {
		if (i != option && strncmp(released[i], released[option], (size_t)size) == 0)
			return false;
	}
	return true;
}

static void
abbreviations_keep_their_meaning(void **state)
{
	static struct outcome whole, shorter;
	char word[80];

	(void)state;
	for (size_t i = 0; i < RELEASED; i++) {
		const char *value = strchr(released[i], '=');
		int length = (int)strcspn(released[i], "=");

		snprintf(word, sizeof word, "--%s", released[i]);
		run(&whole, word);
		assert_int_not_equal(whole.error, SYNOD_BAD_ARGUMENT);
		for (int size = 1; size < length; size++) {
			if (!is_clear(i, size))
				continue;
			snprintf(word, sizeof word, "--%.*s%s", size, released[i],
			         value ? value : "");
			run(&shorter, word);
			if (memcmp(&whole, &shorter, sizeof whole) != 0)
				fail_msg("%s was --%s; %s", word, released[i], shorter.why);
		}
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(abbreviations_keep_their_meaning),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
