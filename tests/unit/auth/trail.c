/* The audit trail's destinations: a file, and a system's log of the test's own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/auth/trail.h"
#include "server/member/request/audit.h"
#include "shared/base/error.h"

static char directory[] = "/tmp/synod-trail-XXXXXX";
static char file[64], rotated[64], pipe_name[64], socket_name[64];
static char content[64 << 20];

static int
set_up(void **state)
{
	(void)state;
	if (mkdtemp(directory) == NULL)
		return -1;
	snprintf(file, sizeof file, "%s/audit", directory);
	snprintf(rotated, sizeof rotated, "%s/audit.1", directory);
	snprintf(pipe_name, sizeof pipe_name, "%s/pipe", directory);
	snprintf(socket_name, sizeof socket_name, "%s/log", directory);
	return 0;
}

static int
forget(void **state)
{
	(void)state;
	unlink(file);
	unlink(rotated);
	unlink(pipe_name);
	unlink(socket_name);
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	return rmdir(directory);
}

static struct trail *
open_trail(const char *name, const char *syslog)
{
	struct trail *trail = NULL;
	char why[TRAIL_WHY_SIZE];

	assert_int_equal(trail_open(name, syslog, "a", &trail, why), SYNOD_OK);
	return trail;
}

static void
put(struct trail *trail, unsigned number)
{
	char line[128];
	int size = snprintf(line, sizeof line, "{\"line\":%u}\n", number);

	trail_put(trail, line, (size_t)size);
}

static const char *
read_file(const char *name)
{
	FILE *stream = fopen(name, "r");

	assert_non_null(stream);
	content[fread(content, 1, sizeof content - 1, stream)] = '\0';
	fclose(stream);
	return content;
}

/* The whole lines from *AT on, which is moved behind them, and those that they say are missing.  A
 * line at a time: sanitizers measure whatever strstr() is given. */
static unsigned
count_from(const char **at, const char *end)
{
	static const char left_out[] = "\"left_out\",\"count\":";
	const char *line_end, *found;
	unsigned count = 0;

	while ((line_end = memchr(*at, '\n', (size_t)(end - *at))) != NULL) {
		size_t size = (size_t)(line_end - *at);

		found = memmem(*at, size, left_out, sizeof left_out - 1);
		if (found != NULL)
			count += (unsigned)strtoul(found + sizeof left_out - 1, NULL, 10);
		count += size > 7 && memcmp(*at, "{\"line\"", 7) == 0;
		*at = line_end + 1;
	}
	return count;
}

static unsigned
count_all(void)
{
	const char *at = content;

	return count_from(&at, content + strlen(content));
}

static void
only_its_owner_may_read_the_file(void **state)
{
	struct trail *trail = open_trail(file, NULL);
	struct stat facts;

	(void)state;
	put(trail, 1);
	trail_close(trail);
	assert_int_equal(stat(file, &facts), 0);
	assert_int_equal(facts.st_mode & 0777, 0600);
	read_file(file);
	assert_non_null(strstr(content, "\"member\":\"a\",\"action\":\"begin\"}\n{\"line\":1}\n{"));
	assert_non_null(strstr(content, "\"action\":\"end\"}\n"));
}

static void
a_file_that_was_moved_away_is_made_anew(void **state)
{
	struct trail *trail = open_trail(file, NULL);

	(void)state;
	put(trail, 1);
	trail_flush(trail);
	assert_int_equal(rename(file, rotated), 0);
	put(trail, 2);
	trail_reopen(trail);
	put(trail, 3);
	trail_close(trail);
	assert_non_null(strstr(read_file(rotated), "{\"line\":2}"));
	assert_null(strstr(content, "{\"line\":3}"));
	assert_non_null(strstr(read_file(file), "{\"line\":3}"));
}

static void
a_full_disk_costs_lines_that_are_counted(void **state)
{
	struct trail *trail;

	(void)state;
	assert_int_equal(symlink("/dev/full", file), 0);
	trail = open_trail(file, NULL);
	put(trail, 1);
	trail_put(trail, NULL, 0); /* whoever writes them may leave one out, too */
	put(trail, 2);
	while (trail_flush(trail), unlink(file) != 0)
		;
	trail_reopen(trail);
	put(trail, 3);
	trail_close(trail);
	read_file(file);
	assert_int_equal(count_all(), 3 + 1 + 1); /* "begin" was lost as well */
	assert_non_null(strstr(content, "\"reason\":\"No space left on device\"}\n"));
}

/* More than the queue holds, to a reader who looks at it only afterwards. */
static void
nobody_waits_for_a_reader_who_is_away(void **state)
{
	const unsigned count = 500000;
	const char *counted = content;
	struct trail *trail;
	unsigned found = 0;
	size_t size = 0;
	int reader;

	(void)state;
	assert_int_equal(mkfifo(pipe_name, 0600), 0);
	reader = open(pipe_name, O_RDONLY | O_NONBLOCK);
	trail = open_trail(pipe_name, NULL);
	for (unsigned i = 0; i < count; i++)
		put(trail, i);
	fcntl(reader, F_SETFL, 0);
	do {
		ssize_t got = read(reader, content + size, sizeof content - 1 - size);

		assert_true(got > 0);
		size += (size_t)got;
		content[size] = '\0';
		found += count_from(&counted, content + size);
	} while (found < count);
	assert_int_equal(found, count);
	assert_non_null(strstr(content, "\"reason\":\"the audit log queue was full\""));
	trail_close(trail);
	close(reader);
}

/* ---- the system's log ---- */

static int
serve(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int server = socket(AF_UNIX, SOCK_DGRAM, 0);

	unlink(socket_name);
	snprintf(address.sun_path, sizeof address.sun_path, "%s", socket_name);
	assert_int_equal(bind(server, (const struct sockaddr *)&address, sizeof address), 0);
	return server;
}

static const char *
receive(int server)
{
	struct pollfd ready = {.fd = server, .events = POLLIN};
	ssize_t size;

	assert_int_equal(poll(&ready, 1, 60000), 1);
	size = recv(server, content, sizeof content - 1, 0);
	assert_true(size > 0);
	content[size] = '\0';
	return content;
}

static void
each_line_is_a_message_to_the_systems_log(void **state)
{
	int server = serve();
	struct trail *trail = open_trail(NULL, socket_name);
	char expected[64];

	(void)state;
	snprintf(expected, sizeof expected, "<86>synodd[%d]: {\"line\":1}", (int)getpid());
	put(trail, 1);
	assert_non_null(strstr(receive(server), "\"begin\""));
	assert_string_equal(receive(server), expected);

	/* It is started anew; what came meanwhile is counted. */
	close(server);
	put(trail, 2);
	trail_flush(trail);
	server = serve();
	put(trail, 3);
	assert_non_null(strstr(receive(server), "\"left_out\",\"count\":1"));
	assert_non_null(strstr(receive(server), "{\"line\":3}"));
	trail_close(trail);
	close(server);
}

static void
a_place_that_cannot_be_written_is_refused_with_the_reason(void **state)
{
	char why[TRAIL_WHY_SIZE];
	struct trail *trail;

	(void)state;
	assert_int_equal(trail_open(directory, NULL, "a", &trail, why), SYNOD_IO);
	assert_non_null(strstr(why, ": Is a directory"));
	assert_int_equal(trail_open(NULL, socket_name, "a", &trail, why), SYNOD_IO);
	assert_non_null(strstr(why, ": No such file or directory"));
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, forget)
	const struct CMUnitTest tests[] = {
		TEST(only_its_owner_may_read_the_file),
		TEST(a_file_that_was_moved_away_is_made_anew),
		TEST(a_full_disk_costs_lines_that_are_counted),
		TEST(nobody_waits_for_a_reader_who_is_away),
		TEST(each_line_is_a_message_to_the_systems_log),
		TEST(a_place_that_cannot_be_written_is_refused_with_the_reason),
	};
#undef TEST

	alarm(120);
	return cmocka_run_group_tests(tests, set_up, tear_down);
}
