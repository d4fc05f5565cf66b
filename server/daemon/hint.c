/* What helps a member that could not be started, or that nobody will find. */
#include "server/daemon/hint.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/config/config.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/naming.h"

/* The system's error that WHY ends with in words, or 0. */
static int
system_error_in(const char *why)
{
	static const int known[] = {EACCES, EPERM, ENOTDIR, EROFS, ENOSPC, EDQUOT, EMFILE};

	for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
		if (strstr(why, strerror(known[i])) != NULL)
			return known[i];
	return 0;
}

/* Started once as root, or on a volume that others made: some files are not this user's. */
static const char *
hint_for_owner(const char *data)
{
	static char text[sizeof((struct config *)NULL)->data + 128];
	unsigned user = (unsigned)geteuid();

	if (access(data, F_OK) == 0)
		snprintf(text, sizeof text,
		         "the data directory and its contents must belong to user %u, which runs "
		         "synodd: chown -R %u %s",
		         user, user, data);
	else if (errno == EACCES)
		snprintf(text, sizeof text,
		         "user %u, which runs synodd, cannot enter a parent of the data directory: "
		         "grant access (chmod o+x), or choose another --data",
		         user);
	else
		snprintf(text, sizeof text,
		         "create the data directory for user %u, which runs synodd, or choose "
		         "another --data: install -d -m 700 -o %u %s",
		         user, user, data);
	return text;
}

static const char *
hint_for_system(const char *why, const struct config *config)
{
	int system_error = system_error_in(why);

	if (system_error == EACCES && strstr(why, config->data) != NULL)
		return hint_for_owner(config->data);
	if (system_error == EMFILE)
		return "raise the limit of open files: ulimit -n, or LimitNOFILE= in the systemd "
		       "unit";
	if (system_error == 0 && strstr(why, "cannot listen for ") != NULL)
		return "use an address of this machine, or 0.0.0.0 for all interfaces; --listen "
		       "sets the address for member connections";
	return error_hint_system(system_error);
}

/* A parent that is not there is made, unless the system makes none, as in /proc. */
static const char *
hint_for_missing(const char *why)
{
	return strstr(why, "mkdir ") != NULL
	               ? "directories cannot be created there: choose another --data"
	               : error_hint_system(ENOENT);
}

/* What is wrong with a backup has the next step in its reason. */
const char *
hint_for_start(int error, const char *why, const struct config *config)
{
	const char *hint = NULL;

	if (error == SYNOD_BAD_ARGUMENT && config->restore)
		return "no member was started";
	if (error == SYNOD_BAD_ARGUMENT)
		return "correct the setting; synod.conf(5) explains each";
	if (error == SYNOD_RETRY && config->join)
		return "check with `synod status` that a majority of the ensemble is running and "
		       "that --join lists its client addresses, then run the same command again";
	if (error == SYNOD_NOT_FOUND)
		return hint_for_missing(why);
	if (error == SYNOD_IO || error == SYNOD_NO_SPACE)
		hint = hint_for_system(why, config);
	return hint != NULL ? hint : error_hint(error);
}

void
hint_at_loopback(const char *address, const char *setting)
{
	struct address parsed;
	struct address_number number;
	unsigned count;

	if (naming_host_is_loopback(address) || address_parse(address, &parsed) != SYNOD_OK ||
	    parsed.is_number || address_resolve(&parsed, &number, 1, &count) != SYNOD_OK ||
	    !naming_host_is_loopback(number.text))
		return;
	log_warning("%s resolves to the loopback address %s, which other machines cannot reach: "
	            "correct /etc/hosts, or set %s to a network address",
	            address, number.text, setting);
}
