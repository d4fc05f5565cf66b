/* Consul's filter expressions and their regular expressions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/filter/filter.h"
#include "server/gateway/consul/filter/pattern.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static const char entry[] =
	"{\"Node\": {\"Meta\": null}, \"Service\": {\"Service\": \"say \\\"hi\\\"\", \"Port\": 80, "
	"\"Tags\": [\"a\", \"b\"], \"EnableTagOverride\": true, \"Meta\": {\"team\": \"x y\", "
	"\"a.b\": \"1\"}, "
	"\"TaggedAddresses\": {\"lan\": {\"Port\": 2}}}, "
	"\"Checks\": [{\"Status\": \"passing\", \"ServiceTags\": []}, "
	"{\"Status\": \"warning\", \"ServiceTags\": [\"a\"]}]}";

static bool
selects(const char *text)
{
	char reason[FILTER_ERROR_SIZE];
	struct consul_filter *filter = consul_filter_new(text, FILTER_HEALTH, reason);
	bool result;

	if (filter == NULL)
		fail_msg("%s: %s", text, reason);
	result = consul_filter_matches(filter, slice_of(entry));
	consul_filter_free(filter);
	return result;
}

static void
selects_entries(void **state)
{
	static const char *const matching[] = {
		"Service.Port == 80",
		"Service.Port == 0x50",
		"Service.Port!=81 and Service.Port==80",
		"\"a\" in Service.Tags",
		"a in Service.Tags and b in Service.Tags",
		"c not in Service.Tags",
		"Service.Tags contains b",
		"Service.Tags is not empty",
		"Service.Meta.none is empty",
		"Service.Meta.none != \"\"",
		"Service.Meta.team == `x y`",
		"Service.Meta[\"a.b\"] == \"1\"",
		"team in Service.Meta",
		"Node.Meta is empty and Node.Meta.rack not matches `.*`",
		"not Service.Port == 81",
		"not not Service.Port == 80",
		"not (Service.Port == 80 and c in Service.Tags)",
		"Service.Port == 81 or Service.Port == 80 and a in Service.Tags",
		"(Service.Port == 81 or Service.Port == 80) and Service.Meta.none != x",
		"Service.Service == \"say \\\"hi\\\"\"",
		"Service.Service matches `^s\\w+ \"`",
		"Service.EnableTagOverride == T",
		"Service.Kind == \"\" and Service.Connect.Native == false",
		"Service.TaggedAddresses.lan.Port == 2",
		"Checks.Status == passing and Checks.Status != passing",
		"a in Checks.ServiceTags and a not in Checks.ServiceTags",
		"not Checks.Status == critical",
	};
	char negated[200];

	(void)state;
	for (size_t i = 0; i < COUNT(matching); i++) {
		snprintf(negated, sizeof negated, "not (%s)", matching[i]);
		if (!selects(matching[i]) || selects(negated))
			fail_msg("%s: wrong result", matching[i]);
	}
}

static void
refuses_invalid_filters_without_an_entry(void **state)
{
	static const char *const invalid[][2] = {
		{"", "expected a selector"},
		{"Service.Port", "expected an operator"},
		{"Service.Port ==", "expected a value"},
		{"== 80", "expected a selector"},
		{"Service.Port == 80 80", "syntax error"},
		{"Service.Port == 80 and", "expected a selector"},
		{"(Service.Port == 80", "missing ')'"},
		{"Service.Port == 80)", "syntax error"},
		{"Service.Port == 80 or Service.Nix == 80",
	         "Selector \"Service.Nix\" is not valid"},
		{"Service.Meta.a.b == 1", "is not valid"},
		{"Service.Tags.a == 1", "is not valid"},
		{"Service.Port == x", "Failed to coerce"},
		{"Service.Port matches 80", "Invalid match operator \"Matches\""},
		{"Service.Tags != a", "Invalid match operator \"Not Equal\""},
		{"Service.ID matches `(`", "missing closing )"},
		{"Service.ID matches `a{1000}` or Service.ID matches `b{1000}c`", "too large"},
		{"a in", "expected a selector"},
		{"Service.Tags is full", "expected an operator"},
		{"Service.ID == \"open", "unterminated"},
		{"Service.Meta[\"a == 1", "missing ']'"},
	};
	char reason[FILTER_ERROR_SIZE], deep[400] = "";

	(void)state;
	for (size_t i = 0; i < COUNT(invalid); i++)
		if (consul_filter_new(invalid[i][0], FILTER_HEALTH, reason) != NULL ||
		    strstr(reason, invalid[i][1]) == NULL)
			fail_msg("'%s': %s", invalid[i][0], reason);
	memset(deep, '(', sizeof deep - 1);
	assert_null(consul_filter_new(deep, FILTER_HEALTH, reason));
	assert_non_null(strstr(reason, "deep"));
}

/* Return -1 if the pattern is invalid. */
static int
search(const char *source, const char *text)
{
	size_t budget = PATTERN_SIZE_MAX;
	const char *why;
	struct pattern *pattern = pattern_new(source, &budget, &why);
	int result = pattern != NULL ? pattern_matches(pattern, text) : -1;

	pattern_free(pattern);
	return result;
}

static void
patterns_have_the_syntax_of_go(void **state)
{
	static const struct {
		const char *pattern, *text;
		int result;
	} cases[] = {
		{"", "", 1},
		{"^\\d+\\.\\D$", "12.x", 1},
		{"\\bweb\\b", "a web-1", 1},
		{"\\bweb\\b", "webs", 0},
		{"(?i)WEB", "a web", 1},
		{"(?i)[[:^lower:]]", "aB", 0},
		{"[[:^lower:]]", "aB", 1},
		{"((?i)w)eb", "WEB", 0},
		{"(?i:[^a])", "A", 0},
		{"^.$", "\xc3\xa9", 1},
		{"^[\\x{e0}-\\xff]$", "\xc3\xa9", 1},
		{"a.b", "a\nb", 0},
		{"(?s)a.b", "a\nb", 1},
		{"^b$", "a\nb", 0},
		{"(?m)^b$", "a\nb", 1},
		{"^[]a-]+$", "]-a", 1},
		{"^[[:upper:]\\s]+$", "A B", 1},
		{"[^\\W\\d]", "1 ", 0},
		{"^a{,2}$", "a{,2}", 1},
		{"^(?P<x>a+?)b$", "aab", 1},
		{"a**", "", -1},
		{"(a)\\1", "", -1},
		{"a{2,1}", "", -1},
		{"a{1001}", "", -1},
		{"[b-a]", "", -1},
		{"[a", "", -1},
		{"a)", "", -1},
		{"(?=a)", "", -1},
		{"a\\", "", -1},
		{"((a{100}){100}){100}", "", -1},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++)
		if (search(cases[i].pattern, cases[i].text) != cases[i].result)
			fail_msg("'%s' on '%s'", cases[i].pattern, cases[i].text);
}

/* A backtracking search would never end. */
static void
nested_repetitions_take_linear_time(void **state)
{
	char text[5001] = "";

	(void)state;
	memset(text, 'a', sizeof text - 1);
	assert_int_equal(search("^(a*)*(a|aa)+b", text), 0);
}

static void
write_random_pattern(FILE *out, unsigned *seed, unsigned depth)
{
	static const char *const atoms[] = {"a", "b", "c", ".", "[ab]", "[^a]"};
	static const char *const repetitions[] = {"",  "",    "",      "*",   "+",
	                                          "?", "{2}", "{0,2}", "{2,}"};

	for (int count = 1 + rand_r(seed) % 3; count > 0; count--) {
		if (depth > 0 && rand_r(seed) % 3 == 0) {
			fputc('(', out);
			write_random_pattern(out, seed, depth - 1);
			fputc(')', out);
		} else {
			fputs(atoms[(size_t)rand_r(seed) % COUNT(atoms)], out);
		}
		fputs(repetitions[(size_t)rand_r(seed) % COUNT(repetitions)], out);
		if (count > 1 && rand_r(seed) % 3 == 0)
			fputc('|', out);
	}
}

static void
patterns_agree_with_the_c_library(void **state)
{
	(void)state;
	for (unsigned round = 1; round <= 300; round++) {
		char source[1000];
		FILE *out = fmemopen(source, sizeof source, "w");
		unsigned seed = round;
		regex_t reference;

		fputs("^(", out);
		write_random_pattern(out, &seed, 1);
		fputs(")$", out);
		fclose(out);
		assert_int_equal(regcomp(&reference, source, REG_EXTENDED | REG_NOSUB), 0);
		for (unsigned i = 0; i < 30; i++) {
			char text[8] = "";

			for (int size = rand_r(&seed) % 7; size > 0; size--)
				text[size - 1] = "abc"[rand_r(&seed) % 3];
			if (search(source, text) != (regexec(&reference, text, 0, NULL, 0) == 0))
				fail_msg("'%s' on '%s'", source, text);
		}
		regfree(&reference);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(selects_entries),
		cmocka_unit_test(refuses_invalid_filters_without_an_entry),
		cmocka_unit_test(patterns_have_the_syntax_of_go),
		cmocka_unit_test(nested_repetitions_take_linear_time),
		cmocka_unit_test(patterns_agree_with_the_c_library),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
