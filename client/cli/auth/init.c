/* `synod init`: a closed ensemble from nothing. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/auth/authority.h"
#include "client/cli/auth/rejoin_config.h"
#include "client/cli/auth/unit_config.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"

#define ADMINISTRATOR "admin"

struct founding {
	struct place_of_member members[AUTHORITY_MEMBERS_MAX];
	unsigned count;
	char *peers, *endpoints;
	bool is_for_systemd;
	bool rejoins;
};

static char *
list(const struct founding *founding, bool is_of_peers)
{
	char *text = must_copy("");

	for (unsigned i = 0; i < founding->count; i++) {
		const struct place_of_member *member = &founding->members[i];
		char *longer =
			must_format("%s%s%s%s%s:%u", text, i > 0 ? "," : "",
		                    is_of_peers ? member->name : "", is_of_peers ? "=" : "",
		                    member->host, is_of_peers ? member->peer_port : member->port);

		free(text);
		text = longer;
	}
	return text;
}

static int
write_all(const struct founding *founding, const char *directory, unsigned days)
{
	int code = authority_found(directory);

	if (code == 0 && founding->rejoins)
		code = rejoin_config_enable(directory, founding->endpoints);
	for (unsigned i = 0; i < founding->count && code == 0; i++)
		code = authority_add_member(directory, &founding->members[i], founding->peers,
		                            days);
	for (unsigned i = 0; i < founding->count && code == 0 && founding->is_for_systemd; i++)
		code = unit_config_convert(directory, founding->members[i].name);
	if (code == 0)
		code = authority_add_client(directory, ADMINISTRATOR, founding->endpoints, days);
	return code;
}

static struct json_writer
describe(const struct founding *founding, const char *directory)
{
	struct json_writer json = json_begin('{');
	char *credentials = must_format("%s/%s/credentials", directory, ADMINISTRATOR);

	json_open(&json, "members", '[');
	for (unsigned i = 0; i < founding->count; i++) {
		const struct place_of_member *member = &founding->members[i];
		char *file = must_format("%s/%s/synod.conf", directory, member->name);

		json_open(&json, NULL, '{');

		json_string(&json, "name", member->name);
		json_string(&json, "config", file);
		json_close(&json, '}');
		free(file);
	}
	json_close(&json, ']');
	json_string(&json, "credentials", credentials);
	json_string(&json, "endpoints", founding->endpoints);
	free(credentials);
	return json;
}

static void
print_setup(const struct founding *founding, const char *place)
{
	printf("# Install the packages on each member's machine.  Then set it up and start it:\n");
	for (unsigned i = 0; i < founding->count; i++) {
		const char *host = founding->members[i].host;
		bool has_brackets = host[0] == '[';

		printf("tar -C %s/%s -cf - . | ssh root@%.*s synodd-setup --start -\n", place,
		       founding->members[i].name, (int)strlen(host) - 2 * has_brackets,
		       host + has_brackets);
	}
}

static void
print_steps(const struct founding *founding, const char *directory)
{
	char *place = authority_quote(directory);

	if (founding->is_for_systemd) {
		print_setup(founding, place);
	} else {
		printf("# Start each member; its directory can be copied to another machine:\n");
		for (unsigned i = 0; i < founding->count; i++)
			printf("synodd -f %s/%s/synod.conf\n", place, founding->members[i].name);
	}
	printf("# Then, as the administrator:\n"
	       "export SYNOD_CREDENTIALS=%s/%s/credentials\n"
	       "synod status\n"
	       "# Keep %s/authority secret: its keys can issue a certificate for any user or "
	       "member.\n",
	       place, ADMINISTRATOR, place);
	free(place);
}

int
command_init(struct cli *cli)
{
	unsigned days = cli->options.given[OPTION_DAYS] ? (unsigned)cli->options.number[OPTION_DAYS]
	                                                : AUTHORITY_DAYS;
	struct founding founding = {.is_for_systemd = cli->options.given[OPTION_SYSTEMD],
	                            .rejoins = cli->options.given[OPTION_REJOIN]};
	int code;

	if (!cli->options.given[OPTION_MEMBER])
		return cli_usage(cli, "--member is required, for example: --member "
		                      "a=10.0.0.1:7400,b=10.0.0.2:7400,c=10.0.0.3:7400");
	founding.count = authority_read_members(cli, founding.members);
	if (founding.count == 0)
		return EXIT_USAGE;
	for (unsigned i = 0; i < founding.count; i++)
		if (strcmp(founding.members[i].name, ADMINISTRATOR) == 0)
			return cli_usage(
				cli, "--member: '" ADMINISTRATOR
				     "' is reserved for the administrator: choose another name");
	founding.peers = list(&founding, true);
	founding.endpoints = list(&founding, false);
	code = write_all(&founding, cli->words[0], days);
	if (code == 0) {
		char *directory = must(realpath(cli->words[0], NULL));
		struct json_writer json = describe(&founding, directory);

		if (confirm_result(cli, &json, NULL))
			print_steps(&founding, directory);
		free(directory);
	}
	free(founding.peers);
	free(founding.endpoints);
	return code;
}
