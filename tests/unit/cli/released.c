/* What release 0.1.0 took as an abbreviation of an option means the same today, in every command.
 */
/* test: subject=upgrade */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/cli.h"

static const struct {
	const char *word;
	const char *argument;
} rows[] = {
#define OPTION(name, letter, word, kind, argument, help) {word, argument},
#include "client/cli/options.def"
#undef OPTION
};

/* The option of the SET that getopt_long takes WORD for; -1 if it takes it for none. */
static int
meaning(option_set set, char *word)
{
	struct option words[OPTION_COUNT + 1] = {{0}};
	char *arguments[] = {(char *)"synod", word, NULL};
	int count = 0;
	int value;

	for (int i = 0; i < OPTION_COUNT; i++) {
		if (set >> i & 1)
			words[count++] =
				(struct option){rows[i].word, optional_argument, NULL, i + 1};
	}
	opterr = 0;
	optind = 0;
	value = getopt_long(2, arguments, ":", words, NULL);
	return value == '?' || value == ':' ? -1 : value - 1;
}

static void
assert_means(const struct command *command, char *word, int option)
{
	char text[80];
	char *arguments[] = {(char *)command->name, text, NULL};
	static struct options options;

	memset(&options, 0, sizeof options);
	snprintf(text, sizeof text, "%s%s", word, rows[option].argument ? "=1" : "");
	if (options_parse(&options, 2, arguments, command_options(command) | OPTIONS_GLOBAL,
	                  command_released(command->name), false) != 2 ||
	    !options.given[option])
		fail_msg("synod %s %s: was --%s; %s", command->name, text, rows[option].word,
		         options.problem);
}

static unsigned
check_abbreviations(const struct command *command, int option)
{
	option_set released = command_released(command->name);
	char word[64];
	unsigned count = 0;

	for (int size = 1; size <= (int)strlen(rows[option].word); size++) {
		snprintf(word, sizeof word, "--%.*s", size, rows[option].word);
		if (meaning(released, word) != option)
			continue;
		assert_means(command, word, option);
		count++;
	}
	return count;
}

static void
abbreviations_keep_their_meaning(void **state)
{
	unsigned count = 0;

	(void)state;
	for (const struct command *command = commands; command->name; command++) {
		for (int i = 0; i < OPTION_COUNT; i++) {
			if (command_released(command->name) >> i & 1)
				count += check_abbreviations(command, i);
		}
	}
	assert_true(count > 1000);
}

/* `synod backup --ver FILE` that prints a version would pass for a check of the file. */
static void
new_commands_guess_nothing(void **state)
{
	char *arguments[] = {(char *)"backup", (char *)"--ver", (char *)"file", NULL};
	static struct options options;

	(void)state;
	assert_int_equal(command_released("backup"), 0);
	assert_int_equal(options_parse(&options, 3, arguments, OPTIONS_GLOBAL | OPTION_BIT(VERIFY),
	                               command_released("backup"), false),
	                 -1);
}

static void
service_keeps_the_abbreviation_of_access_key(void **state)
{
	const struct command *command = commands;

	(void)state;
	while (strcmp(command->name, "service") != 0)
		command++;
	assert_means(command, (char *)"--a", OPTION_ACCESS_KEY);
}

static void
site_and_moves_make_no_abbreviation_ambiguous(void **state)
{
	const struct command *command = commands;

	(void)state;
	while (strcmp(command->name, "quota") != 0)
		command++;
	assert_means(command, (char *)"--s", OPTION_SOFT);
	assert_means(command, (char *)"--si", OPTION_SITE);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(abbreviations_keep_their_meaning),
		cmocka_unit_test(new_commands_guess_nothing),
		cmocka_unit_test(service_keeps_the_abbreviation_of_access_key),
		cmocka_unit_test(site_and_moves_make_no_abbreviation_ambiguous),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
