/* Validates the files and the data directory that the configuration names: see validation.h. */
#include "server/daemon/validation.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/auth/trail.h"
#include "server/daemon/encryption.h"
#include "server/daemon/first_start.h"
#include "server/daemon/hint.h"
#include "server/daemon/port_owner.h"
#include "server/daemon/rejoin.h"
#include "server/gateway/dns/dns.h"
#include "server/member/startup/identity.h"
#include "server/member/startup/recovery.h"
#include "shared/base/error.h"
#include "shared/protocol/level.h"

#define CORRECT_SETTING "correct the setting; synod.conf(5) explains each"
#define MAKE_WRITABLE   "create its directory and make it writable by this user, or "

/* systemd creates this for the unit, as its LogsDirectory. */
#define UNIT_LOG_DIRECTORY "/var/log/synod"

bool
validation_fail(struct validation *validation, int error, const char *hint, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(validation->why, sizeof validation->why, format, arguments);
	va_end(arguments);
	validation->error = error;
	validation->status = 1;
	validation->hint =
		hint != NULL ? hint : hint_for_start(error, validation->why, validation->config);
	return false;
}

void
validation_warn(const struct validation *validation, const char *format, ...)
{
	char text[FOUNDING_TEXT_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	if (validation->warn != NULL)
		validation->warn(text);
}

/* Return 0 if PATH, which is a directory or not (IS_DIRECTORY), can be written, or else an errno.
 */
static int
probe_writing(const char *path, bool is_directory)
{
	struct stat status;

	if (stat(path, &status) != 0)
		return errno;
	if ((S_ISDIR(status.st_mode) != 0) != is_directory)
		return is_directory ? ENOTDIR : EISDIR;
	return faccessat(AT_FDCWD, path, is_directory ? W_OK | X_OK : W_OK, AT_EACCESS) == 0
	               ? 0
	               : errno;
}

/* ---- files ---- */

static bool
validate_secrets(struct validation *validation)
{
	const struct config *config = validation->config;
	uint8_t key[REJOIN_KEY_SIZE];
	char why[MEMBER_WHY_SIZE];
	int error = encryption_check(config, why);

	if (error == SYNOD_OK && rejoin_has_secret(config))
		error = rejoin_read_key(config, key, why);
	explicit_bzero(key, sizeof key);
	if (error != SYNOD_OK)
		return validation_fail(validation, error, NULL, "%s", why);
	if (validation->warn != NULL && encryption_is_out_of_date(config, why, sizeof why))
		validation_warn(validation, "%s", why);
	if (validation->warn == NULL || !encryption_is_of_another(config, why, sizeof why))
		return true;
	if (encryption_isolates_member(config))
		return validation_fail(validation, SYNOD_BAD_CONFIG,
		                       "set tls_certificate and tls_key to this member's own files",
		                       "%s", why);
	validation_warn(validation, "%s", why);
	return true;
}

static bool
validate_gateways(struct validation *validation)
{
	const struct config *config = validation->config;
	char byte;
	int file, failure;

	if (config->dns[0] != '\0' && strcmp(config->dns, "off") != 0 &&
	    !dns_is_domain(config->dns_domain))
		return validation_fail(validation, SYNOD_BAD_ARGUMENT, CORRECT_SETTING,
		                       "dns_domain \"%s\" is not a valid domain name",
		                       config->dns_domain);
	if (config->check_ca[0] == '\0')
		return true;
	file = open(config->check_ca, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	failure = file < 0 || read(file, &byte, 1) < 0 ? errno : 0;
	if (file >= 0)
		close(file);
	return failure == 0 ||
	       validation_fail(validation, SYNOD_BAD_CONFIG, CORRECT_SETTING,
	                       "check_ca: cannot read %s: %s", config->check_ca, strerror(failure));
}

static bool
validate_log_file(struct validation *validation, const char *what, const char *file,
                  const char *hint)
{
	char path[CONFIG_PATH_MAX + 1];
	const char *directory;
	int failure;

	if (strcmp(file, "/dev/stdout") == 0 || strcmp(file, "/dev/stderr") == 0)
		return true;
	snprintf(path, sizeof path, "%s", file);
	directory = dirname(path);
	failure = probe_writing(file, false);
	if (failure == ENOENT)
		failure = probe_writing(directory, true);
	if (failure == ENOENT && strcmp(directory, UNIT_LOG_DIRECTORY) == 0) {
		validation_warn(
			validation,
			"the %s needs the directory %s, which is missing: create it, unless "
			"systemd starts the member",
			what, directory);
		return true;
	}
	return failure == 0 ||
	       validation_fail(validation, SYNOD_IO, hint, "cannot write the %s to %s: %s", what,
	                       file, strerror(failure));
}

static bool
validate_logs(struct validation *validation)
{
	const struct config *config = validation->config;
	char why[TRAIL_WHY_SIZE];

	if (config->log_file[0] != '\0' &&
	    !validate_log_file(validation, "log", config->log_file, MAKE_WRITABLE "unset log_file"))
		return false;
	if (strcmp(config->audit, "syslog") == 0)
		return trail_check_syslog(TRAIL_SYSLOG, why) == SYNOD_OK ||
		       validation_fail(validation, SYNOD_IO,
		                       "start the syslog daemon, or set audit to a file", "%s",
		                       why);
	return strcmp(config->audit, "off") == 0 ||
	       validate_log_file(validation, "audit log", config->audit,
	                         MAKE_WRITABLE "set audit to off");
}

/* ---- the data directory ---- */

/* A missing directory is created with its parents.  The lock file stands for the member's files,
 * which a start as root leaves unwritable for the service. */
static bool
validate_writing(struct validation *validation)
{
	const char *data = validation->config->data;
	char path[CONFIG_PATH_MAX + sizeof "/lock"], *nearest = path;
	int failure = probe_writing(data, true);
	const char *verb = failure == ENOENT ? "create the data" : "write to the";
	struct stat status;

	snprintf(path, sizeof path, "%s", data);
	while (failure == ENOENT && strcmp(nearest, ".") != 0 && strcmp(nearest, "/") != 0) {
		nearest = dirname(nearest);
		failure = probe_writing(nearest, true);
	}
	snprintf(path, sizeof path, "%s/lock", data);
	if (failure == 0 && lstat(path, &status) == 0)
		failure = probe_writing(path, false);
	return failure == 0 ||
	       validation_fail(validation, SYNOD_IO, NULL, "%s: cannot %s directory (%s)", data,
	                       verb, strerror(failure));
}

/* With --prepare and -n, the command that joins is still to come. */
static bool
validate_new_directory(struct validation *validation)
{
	const struct member_options *options = validation->options;

	if (options->peer_count > 0 || options->join != NULL || validation->config->rejoin)
		return true;
	validation_fail(validation, SYNOD_BAD_CONFIG, NULL,
	                "%s is a new data directory: list the initial members with --peers, or "
	                "join an existing ensemble with the command that `synod member add` prints",
	                options->data);
	if (validation->config->prepares)
		validation_warn(validation, "%s", validation->why);
	return validation->config->prepares;
}

static bool
validate_identity(struct validation *validation)
{
	const struct member_options *options = validation->options;
	char why[MEMBER_WHY_SIZE], text[FOUNDING_TEXT_SIZE];
	int error = identity_look(options->disk, options->data, &validation->identity, why);

	if (error == SYNOD_NOT_FOUND)
		return validate_new_directory(validation);
	if (error != SYNOD_OK)
		return validation_fail(validation, error, NULL, "%s", why);
	validation->has_identity = true;
	if (options->restore != NULL)
		return true; /* the restore refuses it */
	validation->founding = founding_judge(&validation->identity, options, text);
	if (validation->founding == FOUNDING_FOREIGN)
		return validation_fail(validation, SYNOD_WRONG_MEMBER, NULL, "%s", text);
	if (text[0] != '\0')
		validation_warn(validation, "%s", text);
	return true;
}

/*
 * Only an earlier release runs on promise files below the floor.  Its replacement would not serve
 * beside the other members, so -n stops a rolling upgrade, which includes the Debian package's
 * restart.  The data of a stopped member passes at every level.
 */
static bool
validate_running_level(struct validation *validation)
{
	if (validation->warn == NULL || !validation->has_identity ||
	    validation->identity.level >= LEVEL_FLOOR ||
	    !port_owner_may_run(validation->config->data))
		return true;
	return validation_fail(
		validation, SYNOD_NOT_READY,
		"while all members run 0.10.0, run `synod upgrade finalize` and `synod upgrade "
		"hold` with that release's command; or stop all members and start them with this "
		"version, which is final",
		"the running member is at feature level %u, but a rolling upgrade to this version "
		"needs level %u",
		validation->identity.level, LEVEL_FLOOR);
}

/* A start makes these checks itself, when it has the lock and has resumed unfinished work. */
static bool
validate_member_files(struct validation *validation)
{
	const struct identity *identity = validation->has_identity ? &validation->identity : NULL;
	char why[MEMBER_WHY_SIZE];
	int error;

	if (validation->warn == NULL)
		return true;
	error = startup_check_files(validation->options, identity, why);
	return error == SYNOD_OK || validation_fail(validation, error, NULL, "%s", why);
}

static bool
validate_directory(struct validation *validation)
{
	char why[MEMBER_WHY_SIZE] = "";
	const char *next_step;

	if (recovery_is_interrupted(validation->options))
		return validation_fail(validation, SYNOD_CORRUPT,
		                       "run `synodd --recover` again to resume it",
		                       "a recovery was interrupted in this data directory");
	next_step = first_start_check(validation->config, validation->options, why);
	if (next_step == NULL)
		return validate_writing(validation) && validate_identity(validation) &&
		       validate_running_level(validation) && validate_member_files(validation);
	validation_fail(validation, SYNOD_BAD_CONFIG, next_step, "%s", why);
	validation->status = STATUS_BAD_CONFIG;
	return false;
}

bool
validate(struct validation *validation)
{
	return validate_secrets(validation) && validate_gateways(validation) &&
	       validate_logs(validation) && validate_directory(validation) &&
	       validate_listeners(validation);
}
