/* Merges the recent changes with the stored versions, by revision and path. */
#include "client/json/history.h"

#include <stdlib.h>
#include <string.h>

#include "client/json/node.h"
#include "shared/base/check.h"

static int
compare_changes(const void *left, const void *right)
{
	const struct synod_change *a = left, *b = right;

	if (a->revision != b->revision)
		return a->revision < b->revision ? -1 : 1;
	return strcmp(a->path, b->path);
}

static struct history_entry
entry_of_version(const struct synod_stored_version *version)
{
	return (struct history_entry){.change = {.revision = version->revision,
	                                         .path = version->path,
	                                         .kind = version->kind,
	                                         .version = version->version,
	                                         .data = version->data,
	                                         .size = version->size},
	                              .stored = version};
}

/* Return the first revision that one of the results may not have in full. */
static uint64_t
find_end(const struct synod_result *log, const struct synod_result *versions)
{
	const struct synod_past *past = versions->past;
	uint64_t end = log->revision + 1;

	if (log->more && log->change_count > 0)
		end = log->changes[log->change_count - 1].revision;
	if (versions->more && past->version_count > 0 &&
	    past->versions[past->version_count - 1].revision < end)
		end = past->versions[past->version_count - 1].revision;
	return end;
}

/* Append the changes of LOG before END, and those of the COUNT sorted STORED that it lacks. */
static void
merge(struct history_page *page, const struct synod_result *log, struct history_entry *stored,
      size_t count, uint64_t end)
{
	static_assert(offsetof(struct history_entry, change) == 0);
	size_t next = 0;

	for (size_t i = 0; i < log->change_count; i++) {
		struct history_entry *same =
			bsearch(&log->changes[i], stored, count, sizeof *stored, compare_changes);

		if (same != nullptr)
			same->is_recent = true;
	}
	for (size_t i = 0;; i++) {
		bool is_last = i == log->change_count || log->changes[i].revision >= end;
		uint64_t until = is_last ? end : log->changes[i].revision + 1;

		for (; next < count && stored[next].change.revision < until; next++)
			if (!stored[next].is_recent)
				page->entries[page->count++] = stored[next];
		if (is_last)
			break;
		const struct history_entry *same =
			bsearch(&log->changes[i], stored, count, sizeof *stored, compare_changes);

		page->entries[page->count++] =
			(struct history_entry){.change = log->changes[i],
		                               .stored = same != nullptr ? same->stored : nullptr,
		                               .is_recent = true};
	}
}

void
history_merge(struct history_page *page, const struct synod_result *log,
              const struct synod_result *versions)
{
	size_t count = versions != nullptr && versions->past != nullptr
	                       ? versions->past->version_count
	                       : 0;
	struct history_entry *stored = check_calloc(count + 1, sizeof *stored);
	uint64_t end = count > 0 ? find_end(log, versions) : UINT64_MAX;

	for (size_t i = 0; i < count; i++)
		stored[i] = entry_of_version(&versions->past->versions[i]);
	qsort(stored, count, sizeof *stored, compare_changes);
	page->entries = check_calloc(log->change_count + count + 1, sizeof *page->entries);
	page->count = 0;
	merge(page, log, stored, count, end);
	free(stored);
	page->more = count > 0 ? end <= log->revision : log->more;
	page->next_from = end;
	page->next_ordinal = 0;
	if (count == 0 && log->change_count > 0) {
		page->next_from = log->changes[log->change_count - 1].revision;
		page->next_ordinal = log->changes[log->change_count - 1].ordinal + 1;
	}
}

static int
read_versions(struct synod *synod, const char *path, const struct synod_read_options *options,
              struct history_page *page)
{
	struct synod_past_options wanted = {.call = options->call,
	                                    .consistency = options->consistency,
	                                    .at_least = options->at_least,
	                                    .recursive = options->recursive,
	                                    .with_data = options->with_data,
	                                    .from = options->from,
	                                    .limit = options->limit};

	if (page->log->error == SYNOD_OK && options->consistency != SYNOD_LOCAL) {
		wanted.consistency = SYNOD_AT_LEAST;
		wanted.at_least = page->log->revision;
	}
	int error = synod_versions(synod, path, &wanted, &page->versions);

	page->failure = page->versions;
	return error == SYNOD_COMPACTED || error == SYNOD_UNSUPPORTED || error == SYNOD_DENIED
	               ? SYNOD_OK
	               : error;
}

static int
read_both(struct synod *synod, const char *path, struct synod_read_options options,
          struct history_page *page)
{
	int error = synod_log(synod, path, &options, &page->log);

	page->failure = page->log;
	if (page->log == nullptr || (error != SYNOD_OK && error != SYNOD_COMPACTED))
		return error;
	int versions_error = read_versions(synod, path, &options, page);

	if (versions_error != SYNOD_OK)
		return versions_error;
	if (error == SYNOD_COMPACTED && page->versions != nullptr &&
	    page->versions->past != nullptr) {
		struct synod_read_options all = options;

		all.from = all.from_ordinal = 0;
		history_page_fini(page);
		error = synod_log(synod, path, &all, &page->log);
		if (error == SYNOD_OK &&
		    (versions_error = read_versions(synod, path, &options, page)) != SYNOD_OK)
			return versions_error;
	}
	page->failure = error != SYNOD_OK ? page->log : nullptr;
	return error;
}

/* The page before one that begins inside a revision has had that revision's stored versions. */
static void
drop_repeated(struct history_page *page, const struct synod_read_options *options)
{
	size_t total = page->count;

	page->count = 0;
	for (size_t i = 0; i < total; i++)
		if (page->entries[i].is_recent || page->entries[i].change.revision > options->from)
			page->entries[page->count++] = page->entries[i];
}

int
history_read(struct synod *synod, const char *path, const struct synod_read_options *options,
             struct history_page *page)
{
	struct synod_read_options wanted = *options;

	*page = (struct history_page){};
	for (;; wanted.limit *= 4) {
		int error = read_both(synod, path, wanted, page);

		if (error != SYNOD_OK)
			return error;
		history_merge(page, page->log, page->versions);
		if (options->from_ordinal > 0)
			drop_repeated(page, options);
		if (page->count > 0 || !page->more || wanted.limit == 0)
			return SYNOD_OK;
		history_page_fini(page);
	}
}

void
history_page_fini(struct history_page *page)
{
	free(page->entries);
	synod_result_free(page->log);
	synod_result_free(page->versions);
	*page = (struct history_page){};
}

bool
history_lacks_path(struct synod *synod, const char *path)
{
	struct synod_past_options options = {.recursive = true, .limit = 1};
	struct synod_result *page = nullptr;
	bool is_empty;

	if (synod_stat(synod, path, nullptr, nullptr) != SYNOD_NOT_FOUND)
		return false;
	do {
		struct synod_result *previous = page;

		options.after = previous != nullptr ? previous->past->next : nullptr;
		is_empty = synod_versions(synod, path, &options, &page) == SYNOD_OK &&
		           page->past->version_count == 0;
		synod_result_free(previous);
	} while (is_empty && page->more);
	synod_result_free(page);
	return is_empty;
}

void
json_history_entry(struct json_writer *json, const struct history_entry *entry)
{
	const struct synod_stored_version *stored = entry->stored;

	json_change(json, &entry->change);
	if (stored == nullptr)
		return;
	json_number(json, "time_ms", stored->time_ms);
	json_string(json, "user", stored->user);
	if (stored->client_name != nullptr)
		json_string(json, "client_name", stored->client_name);
	if (stored->address != nullptr)
		json_string(json, "address", stored->address);
	json_number(json, "previous", stored->previous);
	json_bool(json, "data_gone", stored->is_gone && entry->change.data == nullptr);
}

void
json_version_scope(struct json_writer *json, const struct synod_version_scope *scope)
{
	json_open(json, nullptr, '{');
	json_string(json, "path", scope->path);
	json_number(json, "versions", scope->versions);
	json_number(json, "bytes", scope->bytes);
	json_number(json, "bytes_max", scope->bytes_max);
	json_number(json, "oldest_revision", scope->oldest_revision);
	json_number(json, "oldest_ms", scope->oldest_ms);
	json_close(json, '}');
}
