/*
 * The files that SASL logins need, as of the last reload.
 *
 * A file that cannot be used is not replaced by its earlier contents: the logins that need it fail
 * until a reload succeeds.  One thread opens, reloads, ticks and closes; any thread may read.
 */
#ifndef SERVER_AUTH_SASL_STORE_H
#define SERVER_AUTH_SASL_STORE_H

#include <stdatomic.h>

#include "server/auth/sasl/keytab.h"
#include "shared/zookeeper/principal.h"

enum sasl_file {
	SASL_FILE_KEYTAB,
	SASL_FILE_SECRETS,
	SASL_FILE_USERS,
	SASL_FILE_COUNT,
};

enum sasl_file_state {
	SASL_FILE_UNSET,
	SASL_FILE_LOADED,
	SASL_FILE_UNUSABLE,
};

/* The texts must outlive the store. */
struct sasl_store_options {
	const char *files[SASL_FILE_COUNT]; /* empty: unset */
	const char *directory;              /* for the replay cache of Kerberos */
	struct principal_shortening shortening;
};

/* The result of one load.  It never changes. */
struct sasl_files {
	atomic_uint references;
	enum sasl_file_state states[SASL_FILE_COUNT];
	struct keytab *keytab;
	struct sasl_table secrets, users;
	struct principal_shortening shortening;
};

struct sasl_store;

/* Load the files, and log those that cannot be used.  A process has one store at a time. */
struct sasl_store *sasl_store_open(const struct sasl_store_options *options);

/* These three accept NULL. */
void sasl_store_reload(struct sasl_store *store);
/* Notice a file that has become unreadable since it was loaded. */
void sasl_store_tick(struct sasl_store *store);
/* All exchanges must have been freed. */
void sasl_store_close(struct sasl_store *store);

/* Instead of opening a store: return false, and WHY, if a file cannot be used. */
bool sasl_store_check(const struct sasl_store_options *options, char *why, size_t size);

/* Return a static text that says which file needs attention, or NULL. */
const char *sasl_store_problem(const struct sasl_store *store);

bool sasl_store_maps_users(const struct sasl_store *store);

/* Return a number that grows with each reload. */
unsigned sasl_store_generation(const struct sasl_store *store);

/* Return the current files, with a reference for the caller. */
struct sasl_files *sasl_store_files(struct sasl_store *store);
void sasl_files_release(struct sasl_files *files); /* accepts NULL */

#endif
