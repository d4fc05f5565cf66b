/* Finds out whether the directory of a joining member is missing or left from a former member. */
#include "client/cli/auth/new_member.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/auth/authority.h"
#include "client/cli/auth/revoke.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/net/address.h"

/* Return true if the configuration in FILE creates an ensemble, as that of a first member does. */
static bool
has_peers(const char *file)
{
	FILE *lines = fopen(file, "re");
	char line[4096], equals;
	bool is_found = false;

	while (lines != NULL && !is_found && fgets(line, sizeof line, lines) != NULL)
		is_found = sscanf(line, " peers %c", &equals) == 1 && equals == '=';
	if (lines != NULL)
		fclose(lines);
	return is_found;
}

static bool
is_revoked(const struct cli *cli, const struct tls_facts *facts)
{
	struct revoke_list list;
	bool is_covered =
		revoke_list_read(cli->synod, &list) == SYNOD_OK && revoke_list_covers(&list, facts);

	revoke_list_fini(&list);
	return is_covered;
}

/* Return why the certificate of NAME does not suit a new member at ADDRESS, or NULL.  Only those
 * from `synod cert` are judged. */
static const char *
find_certificate_problem(const struct cli *cli, const char *name, const char *address)
{
	char *file = authority_certificate(".", name);
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;
	struct address peer;
	int error = tls_look(file, &facts, why);

	free(file);
	if (error != SYNOD_OK || authority_role_of(facts.issuer) == NULL)
		return NULL;
	if (facts.end_s <= time(NULL))
		return "its certificate has expired";
	if (is_revoked(cli, &facts))
		return "its certificate is revoked";
	if (authority_is_from_former_ca(".", &facts))
		return "its certificate is from a former CA";
	facts.hosts[strcspn(facts.hosts, ",")] = '\0'; /* the others are those of --san */
	if (address_parse(address, &peer) == SYNOD_OK && strcasecmp(peer.host, facts.hosts) != 0)
		return "its certificate is for another host";
	return NULL;
}

void
new_member_advise(const struct cli *cli, const char *name, const char *address)
{
	int host_size = (int)(strrchr(address, ':') - address);
	const char *problem;
	char *file;

	if (cli->quiet)
		return;
	file = must_format("%s/synod.conf", name);
	problem = has_peers(file) ? "it has a peers setting"
	                          : find_certificate_problem(cli, name, address);
	if (access(file, F_OK) != 0)
		cli_warn(
			name,
			"the new member needs a certificate: run `synod cert issue --member "
			"%s=%.*s:7400` in the directory that `synod init` created, unless you have "
			"done so, and copy the new directory %s to its machine",
			name, host_size, address, name);
	else if (problem != NULL)
		cli_warn(name,
		         "%s seems to be that of a former member, because %s: replace it with "
		         "`synod "
		         "cert issue --member %s=%.*s:7400`, and use an empty data directory",
		         file, problem, name, host_size, address);
	free(file);
}
