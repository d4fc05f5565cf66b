/* One history of a path: the members' recent changes, merged with the stored versions. */
#ifndef CLIENT_JSON_HISTORY_H
#define CLIENT_JSON_HISTORY_H

#include "client/synod.h"
#include "shared/base/json_writer.h"

struct history_entry {
	struct synod_change change;                /* the ordinal is 0 unless is_recent */
	const struct synod_stored_version *stored; /* its time and author; or NULL */
	bool is_recent;                            /* synod_log() has it */
};

struct history_page {
	struct history_entry *entries; /* oldest first */
	size_t count;
	bool more;
	uint64_t next_from, next_ordinal; /* with `more`: where the next page begins */

	/* Set by history_read(). */
	struct synod_result *log;      /* of synod_log() */
	struct synod_result *versions; /* of synod_versions(); its `past` is NULL if it failed */
	const struct synod_result *failure; /* the one of these that has the error; may be NULL */
};

/*
 * Set the entries of PAGE from the results of synod_log() and of a later synod_versions(), both
 * oldest first and from the same revision.  VERSIONS may be NULL.  The entries point into both.
 *
 * With stored versions a page has only whole revisions, so it can be empty although `more` is set:
 * read again with a larger limit.
 */
void history_merge(struct history_page *page, const struct synod_result *log,
                   const struct synod_result *versions);

/*
 * Read one page, and block meanwhile.  OPTIONS are those of synod_log(), but the page can have more
 * or fewer entries than their limit.  Where no versions are stored, or the user may not read them,
 * the page has only recent changes.  Otherwise, a FROM that the recent changes no longer reach is
 * no error: see the oldest_revision of both results.
 *
 * Call history_page_fini() also after an error.
 */
[[nodiscard]] int history_read(struct synod *synod, const char *path,
                               const struct synod_read_options *options, struct history_page *page);
void history_page_fini(struct history_page *page);

#define HISTORY_NO_SUCH_PATH "there is no such node, and no versions at or below it"

/* Return true if that is certainly so for PATH, which is then probably mistyped.  This blocks. */
bool history_lacks_path(struct synod *synod, const char *path);

/* Write the fields of json_change() into the open object.  A stored version adds time_ms, user,
 * previous and data_gone, and client_name and address if the user may see them. */
void json_history_entry(struct json_writer *json, const struct history_entry *entry);

/* Write SCOPE as an element of an array. */
void json_version_scope(struct json_writer *json, const struct synod_version_scope *scope);

#endif
