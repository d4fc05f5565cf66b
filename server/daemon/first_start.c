/* The markers that tell a first start from a start without the expected data. */
#include "server/daemon/first_start.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/base/owner.h"
#include "server/member/startup/startup.h"
#include "shared/base/error.h"

#define PENDING "first-start-pending"

#define NEXT_STEPS                                                                                 \
	"mount its disk, or run `synodd -f FILE --prepare` with --restore or --join; without "     \
	"either, that command prepares a member of a new, empty ensemble"

static const char *
marker_path(void)
{
	const char *path = getenv("SYNODD_START_MARKER");

	return path != NULL && path[0] != '\0' ? path : NULL;
}

static bool
may_exist(const char *path)
{
	return access(path, F_OK) == 0 || errno != ENOENT;
}

static bool
is_new(const struct member_options *options)
{
	char why[MEMBER_WHY_SIZE];
	struct identity identity;

	return identity_look(options->disk, options->data, &identity, why) == SYNOD_NOT_FOUND;
}

static bool
names_another_directory(const struct config *config)
{
	struct stat named, used;

	if (config->data_in_file[0] == '\0' || strcmp(config->data_in_file, config->data) == 0)
		return false;
	return stat(config->data_in_file, &named) != 0 || stat(config->data, &used) != 0 ||
	       named.st_dev != used.st_dev || named.st_ino != used.st_ino;
}

bool
first_start_has_history(const struct member_options *options)
{
	char pending[STARTUP_PATH_SIZE];

	startup_path(options, PENDING, pending);
	return may_exist(pending) || (marker_path() != NULL && may_exist(marker_path()));
}

const char *
first_start_check(const struct config *config, const struct member_options *options, char *why)
{
	char pending[STARTUP_PATH_SIZE];

	if (marker_path() == NULL)
		return NULL;
	bool founds = options->restore == NULL && options->join == NULL && !config->prepares &&
	              is_new(options);
	if (names_another_directory(config)) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "the service uses the data directory %.400s, but the configuration file "
		         "names %.400s",
		         config->data, config->data_in_file);
		if (founds)
			return "set data to the service's directory, and move any data there";
		log_warning("%s: correct it, or --restore and --recover will use the wrong one",
		            why);
		why[0] = '\0';
	}
	if (!founds || options->rejoin != NULL || !first_start_has_history(options))
		return NULL;
	startup_path(options, PENDING, pending);
	snprintf(why, MEMBER_WHY_SIZE,
	         "refusing to create an empty ensemble: %.600s contains no member, but %s",
	         options->data,
	         may_exist(pending) ? "a --restore or --join into it did not finish"
	                            : "this service has run one before");
	return NEXT_STEPS;
}

static bool
create_durably(struct disk *disk, const char *path)
{
	int file = owner_open(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW, 0600);

	if (file < 0)
		return false;
	close(file);
	return startup_sync_parent(disk, path) == SYNOD_OK;
}

/* If the directory cannot be written, member_new() reports why. */
void
first_start_begin(const struct member_options *options)
{
	char pending[STARTUP_PATH_SIZE];

	if ((options->restore == NULL && options->join == NULL) || !is_new(options))
		return;
	owner_make_directory(options->data, 0700);
	startup_path(options, PENDING, pending);
	create_durably(options->disk, pending);
}

bool
first_start_finish(const struct member_options *options, char *why)
{
	const char *marker = marker_path();
	char pending[STARTUP_PATH_SIZE];

	startup_path(options, PENDING, pending);
	unlink(pending);
	if (marker == NULL || access(marker, F_OK) == 0 || create_durably(options->disk, marker))
		return true;
	snprintf(why, MEMBER_WHY_SIZE, "cannot create %.600s, which SYNODD_START_MARKER names: %s",
	         marker, strerror(errno));
	return false;
}
