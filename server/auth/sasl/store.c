/* Loads, replaces and monitors the keytab, the secrets and the users of principals. */
#include "server/auth/sasl/store.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/auth/sasl/exchange.h"
#include "server/base/log.h"
#include "shared/base/check.h"

#define REPLAY_CACHE "kerberos.rcache"

#define FILE_ROW(setting, logins)                                                                  \
	{                                                                                          \
		setting, logins,                                                                   \
			logins " fail because " setting " is missing, unreadable or invalid; "     \
			       "correct the file as the member's log says, and reload the member", \
			logins " will fail after a reload or restart because " setting             \
			       " is missing or unreadable; restore the file"                       \
	}

static const struct file_row {
	const char *setting, *logins;
	const char *unusable, *vanished;
} rows[SASL_FILE_COUNT] = {
	[SASL_FILE_KEYTAB] = FILE_ROW("zookeeper_sasl_keytab", "SASL logins with Kerberos"),
	[SASL_FILE_SECRETS] = FILE_ROW("zookeeper_sasl_secrets", "SASL logins with DIGEST-MD5"),
	[SASL_FILE_USERS] = FILE_ROW("zookeeper_sasl_users", "SASL logins"),
};

struct sasl_store {
	struct sasl_store_options options;
	_Atomic(const char *) problem;
	atomic_uint generation;
	pthread_mutex_t mutex; /* for replacing and retaining `files` */
	struct sasl_files *files;
};

/* ---- loading ---- */

static bool
load_file(struct sasl_files *files, const struct sasl_store_options *options, enum sasl_file file,
          char *why)
{
	const char *path = options->files[file];
	char cache[PATH_MAX];

	switch (file) {
	case SASL_FILE_KEYTAB:
		snprintf(cache, sizeof cache, "%s/" REPLAY_CACHE, options->directory);
		files->keytab = keytab_read(path, cache, why);
		return files->keytab != NULL && sasl_library_offers(SASL_KERBEROS, why);
	case SASL_FILE_SECRETS:
		return sasl_table_read(&files->secrets, SASL_TABLE_SECRETS, path, why) &&
		       sasl_library_offers(SASL_DIGEST, why);
	default: return sasl_table_read(&files->users, SASL_TABLE_USERS, path, why);
	}
}

static struct sasl_files *
load(const struct sasl_store_options *options, char reasons[SASL_FILE_COUNT][SASL_WHY_SIZE])
{
	struct sasl_files *files = check_calloc(1, sizeof *files);

	files->references = 1;
	files->shortening = options->shortening;
	for (enum sasl_file file = 0; file < SASL_FILE_COUNT; file++)
		if (options->files[file][0] != '\0')
			files->states[file] = load_file(files, options, file, reasons[file])
			                              ? SASL_FILE_LOADED
			                              : SASL_FILE_UNUSABLE;
	return files;
}

void
sasl_files_release(struct sasl_files *files)
{
	if (files == NULL || atomic_fetch_sub(&files->references, 1) > 1)
		return;
	keytab_free(files->keytab);
	sasl_table_fini(&files->secrets);
	sasl_table_fini(&files->users);
	free(files);
}

bool
sasl_store_check(const struct sasl_store_options *options, char *why, size_t size)
{
	char reasons[SASL_FILE_COUNT][SASL_WHY_SIZE];
	struct sasl_files *files;
	enum sasl_file file = 0;

	sasl_library_open();
	files = load(options, reasons);
	while (file < SASL_FILE_COUNT && files->states[file] != SASL_FILE_UNUSABLE)
		file++;
	if (file < SASL_FILE_COUNT)
		snprintf(why, size, "%s: cannot use %s: %s", rows[file].setting,
		         options->files[file], reasons[file]);
	sasl_files_release(files);
	sasl_library_close();
	return file == SASL_FILE_COUNT;
}

/* ---- the store ---- */

static const char *
find_problem(const struct sasl_store *store)
{
	for (enum sasl_file file = 0; file < SASL_FILE_COUNT; file++)
		if (store->files->states[file] == SASL_FILE_UNUSABLE)
			return rows[file].unusable;
	for (enum sasl_file file = 0; file < SASL_FILE_COUNT; file++)
		if (store->files->states[file] == SASL_FILE_LOADED &&
		    access(store->options.files[file], R_OK) != 0)
			return rows[file].vanished;
	return NULL;
}

void
sasl_store_reload(struct sasl_store *store)
{
	char reasons[SASL_FILE_COUNT][SASL_WHY_SIZE];
	struct sasl_files *files, *earlier;

	if (store == NULL)
		return;
	files = load(&store->options, reasons);
	pthread_mutex_lock(&store->mutex);
	earlier = store->files;
	store->files = files;
	pthread_mutex_unlock(&store->mutex);
	sasl_files_release(earlier);
	store->generation++;
	store->problem = find_problem(store);
	for (enum sasl_file file = 0; file < SASL_FILE_COUNT; file++) {
		const char *setting = rows[file].setting, *path = store->options.files[file];

		if (files->states[file] == SASL_FILE_UNUSABLE)
			log_error("%s: cannot use %s: %s; %s fail until a reload succeeds", setting,
			          path, reasons[file], rows[file].logins);
		else if (files->states[file] == SASL_FILE_LOADED)
			log_info("%s: loaded %s", setting, path);
	}
}

void
sasl_store_tick(struct sasl_store *store)
{
	const char *problem;

	if (store == NULL)
		return;
	problem = find_problem(store);
	if (atomic_exchange(&store->problem, problem) != problem && problem != NULL)
		log_warning("%s", problem);
}

struct sasl_store *
sasl_store_open(const struct sasl_store_options *options)
{
	struct sasl_store *store = check_calloc(1, sizeof *store);

	store->options = *options;
	pthread_mutex_init(&store->mutex, NULL);
	sasl_library_open();
	sasl_store_reload(store);
	return store;
}

void
sasl_store_close(struct sasl_store *store)
{
	if (store == NULL)
		return;
	sasl_files_release(store->files);
	sasl_library_close();
	pthread_mutex_destroy(&store->mutex);
	free(store);
}

const char *
sasl_store_problem(const struct sasl_store *store)
{
	return store->problem;
}

bool
sasl_store_maps_users(const struct sasl_store *store)
{
	return store->options.files[SASL_FILE_USERS][0] != '\0';
}

unsigned
sasl_store_generation(const struct sasl_store *store)
{
	return store->generation;
}

struct sasl_files *
sasl_store_files(struct sasl_store *store)
{
	struct sasl_files *files;

	pthread_mutex_lock(&store->mutex);
	files = store->files;
	files->references++;
	pthread_mutex_unlock(&store->mutex);
	return files;
}
