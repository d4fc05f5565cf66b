/* Finds a client's preferences in its options, its environment and its credentials file. */
#include "client/base/preferences.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "shared/net/naming.h"

_Static_assert(PLACEMENT_SITE_MAX == MEMBER_NAME_MAX, "a site is named like a member");

enum synod_moves
preferences_parse_moves(const char *word)
{
	static const char *const words[] = {
		[SYNOD_MOVES_OFF] = "off",
		[SYNOD_MOVES_NAMED] = "named",
		[SYNOD_MOVES_ANY] = "any",
	};

	for (unsigned i = SYNOD_MOVES_OFF; i <= SYNOD_MOVES_ANY; i++)
		if (strcmp(word, words[i]) == 0)
			return (enum synod_moves)i;
	return SYNOD_MOVES_DEFAULT;
}

static const char *
variable_or(const char *name, const char *otherwise)
{
	const char *value = getenv(name);

	return value != NULL && value[0] != '\0' ? value : otherwise;
}

static int
find_site(const char *given, const struct credentials *credentials, char *site, char *why)
{
	const char *text = given != NULL ? given : variable_or("SYNOD_SITE", credentials->site);
	const char *wrong = text[0] != '\0' ? naming_check_name(text) : NULL;

	if (wrong != NULL) {
		snprintf(why, CREDENTIALS_WHY_SIZE, "invalid site '%.80s': %s", text, wrong);
		return SYNOD_BAD_CONFIG;
	}
	memcpy(site, text, strlen(text) + 1);
	return SYNOD_OK;
}

static int
find_moves(uint64_t given, const struct credentials *credentials, enum synod_moves *moves,
           char *why)
{
	const char *word = variable_or("SYNOD_MOVES", credentials->moves);

	if (given > SYNOD_MOVES_ANY) {
		snprintf(why, CREDENTIALS_WHY_SIZE, "invalid moves: expected an enum synod_moves");
		return SYNOD_BAD_CONFIG;
	}
	*moves = (enum synod_moves)given;
	if (given != SYNOD_MOVES_DEFAULT || word[0] == '\0')
		return SYNOD_OK;
	*moves = preferences_parse_moves(word);
	if (*moves != SYNOD_MOVES_DEFAULT)
		return SYNOD_OK;
	snprintf(why, CREDENTIALS_WHY_SIZE, "invalid moves '%.80s': expected off, named or any",
	         word);
	return SYNOD_BAD_CONFIG;
}

int
preferences_find(const struct synod_extra_options *options, const struct credentials *credentials,
                 struct preferences *preferences, char *why)
{
	static const struct synod_extra_options defaults;
	int error;

	if (options == NULL)
		options = &defaults;
	error = find_site(options->site, credentials, preferences->site, why);
	if (error == SYNOD_OK)
		error = find_moves(options->moves, credentials, &preferences->moves, why);
	if (error == SYNOD_OK && preferences->moves == SYNOD_MOVES_DEFAULT)
		preferences->moves =
			preferences->site[0] != '\0' ? SYNOD_MOVES_ANY : SYNOD_MOVES_NAMED;
	return error;
}

void
preferences_default_name(const char *program, char name[CLIENT_NAME_MAX + 1])
{
	struct utsname system = {0};
	char text[2 * CLIENT_NAME_MAX];

	uname(&system);
	snprintf(text, sizeof text, "%.48s[%ld]@%.64s", program, (long)getpid(), system.nodename);
	client_name_clean(slice_of(text), name);
}

int
preferences_find_name(const struct synod_extra_options *options, const char *otherwise,
                      char name[CLIENT_NAME_MAX + 1], char *why)
{
	const char *text = options != NULL && options->client_name != NULL
	                           ? options->client_name
	                           : variable_or("SYNOD_CLIENT_NAME", otherwise);

	if (text == NULL)
		text = "";
	if (!client_name_is_valid(slice_of(text))) {
		snprintf(why, CREDENTIALS_WHY_SIZE,
		         "invalid client name: it must be at most %d bytes of printable UTF-8",
		         CLIENT_NAME_MAX);
		return SYNOD_BAD_CONFIG;
	}
	memcpy(name, text, strlen(text) + 1);
	return SYNOD_OK;
}
