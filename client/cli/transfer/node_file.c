/* Writes and reads the file .synod-node. */
#include "client/cli/transfer/node_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/acl_list.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/record/usable.h"
#include "shared/base/number.h"
#include "shared/base/text.h"

#define FORMAT_WITH_ACL   "format 2"
#define FORMAT_WITH_FLAGS "format 3"

static const enum synod_node_kind kinds[] = {
	SYNOD_PERSISTENT,
	SYNOD_CONTAINER,
	SYNOD_TTL,
	SYNOD_SERVICE,
};

static bool
has_content(const struct synod_stat *stat)
{
	return stat->has_data || stat->acl_summary != 0;
}

bool
node_file_goes_when_empty(const struct synod_stat *stat)
{
	return stat->sequence > 0 && (stat->kind == SYNOD_CONTAINER ||
	                              (stat->kind == SYNOD_SERVICE && !has_content(stat)));
}

bool
node_file_is_living(const struct synod_stat *stat)
{
	switch (stat->kind) {
	case SYNOD_LOCK: return !has_content(stat);
	case SYNOD_EPHEMERAL:
	case SYNOD_LEASED:
	case SYNOD_CONTENDER:
	case SYNOD_SUSPECT: return true;
	case SYNOD_PERSISTENT:
	case SYNOD_CONTAINER:
	case SYNOD_TTL:
	case SYNOD_SERVICE: break;
	}
	return stat->owner != 0;
}

bool
node_file_counter_is_unused(const struct synod_stat *stat)
{
	return stat->children_version == 0 && stat->sequence % NODE_FILE_UNUSED_STEP == 0;
}

char *
node_file_format(const struct synod_stat *stat, uint64_t children, const char *acl, uint64_t flags)
{
	enum synod_node_kind kind = stat->kind == SYNOD_LOCK ? SYNOD_PERSISTENT : stat->kind;
	char *text = NULL;
	size_t size = 0;
	FILE *out;

	/* A node without data and children needs a file, because Git drops empty directories. */
	if (kind == SYNOD_PERSISTENT && acl == NULL && flags == 0 &&
	    (stat->has_data || children > 0) &&
	    (stat->sequence <= children ||
	     (stat->data_size > 0 && node_file_counter_is_unused(stat))))
		return NULL;
	out = must(open_memstream(&text, &size));
	fprintf(out, "kind: %s\n", node_kind_name(kind));
	if (stat->kind == SYNOD_TTL)
		fprintf(out, "ttl_ms: %" PRIu64 "\n", stat->ttl_ms);
	if (brake_setting_of(stat).is_explicit)
		fprintf(out, "brake_percent: %" PRIu64 "\n", stat->mode);
	if (stat->sequence > children)
		fprintf(out, "sequence: %" PRIu64 "\n", stat->sequence);
	if (flags != 0)
		fprintf(out, FORMAT_WITH_FLAGS "\nflags: %" PRIu64 "\n", flags);
	else if (acl != NULL)
		fputs(FORMAT_WITH_ACL "\n", out);
	if (acl != NULL)
		fprintf(out, NODE_FILE_ACL_KEY "%s\n", acl);
	fclose(out);
	return must(text);
}

static const char *
take_kind(const char *value, struct synod_stat *stat)
{
	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
		if (strcmp(value, node_kind_name(kinds[i])) == 0) {
			stat->kind = kinds[i];
			return NULL;
		}
	}
	return "kind must be persistent, container, ttl or service";
}

static const char *
take_line(char *line, struct synod_stat *stat, struct synod_acl *acl, uint64_t *flags)
{
	const char *start = line + strspn(line, " \t");
	char *value = strchr(line, ':');
	uint64_t *number;

	if (*start == '\0' || *start == '#' || strcmp(line, FORMAT_WITH_ACL) == 0 ||
	    strcmp(line, FORMAT_WITH_FLAGS) == 0)
		return NULL;
	if (start != line)
		return "the line is indented";
	if (strncmp(line, "format ", strlen("format ")) == 0)
		return "unknown format: a newer release may have written the file";
	if (!value)
		return "the line is not of the form 'key: value'";
	*value++ = '\0';
	value += strspn(value, " \t");
	if (strcmp(line, "acl") == 0)
		return acl_list_add(acl, slice_of(value));
	if (strcmp(line, "kind") == 0)
		return take_kind(value, stat);
	if (strcmp(line, "ttl_ms") == 0)
		number = &stat->ttl_ms;
	else if (strcmp(line, "sequence") == 0)
		number = &stat->sequence;
	else if (strcmp(line, "brake_percent") == 0)
		number = &stat->mode;
	else if (strcmp(line, "flags") == 0)
		number = flags;
	else
		return "the key must be kind, ttl_ms, brake_percent, sequence, flags or acl, "
		       "followed by ':'; a comment starts with '#'";
	return number_parse(value, number) ? NULL : "invalid number";
}

char *
node_file_parse(struct slice text, struct synod_stat *stat, struct synod_acl *acl, uint64_t *flags)
{
	const char *problem = text_check(text);
	char *copy, *rest, *line;
	size_t number = 0;
	bool has_setting = false;

	if (problem != NULL)
		return must_copy(problem);
	text = text_without_mark(text);
	rest = copy = must_format("%.*s", (int)text.size, (const char *)text.bytes);
	while (problem == NULL && (line = strsep(&rest, "\n")) != NULL) {
		for (size_t end = strlen(line); end > 0 && strchr("\r \t", line[end - 1]); end--)
			line[end - 1] = '\0';
		number++;
		has_setting |= strchr(line, ':') != nullptr && line[strspn(line, " \t")] != '#';
		problem = take_line(line, stat, acl, flags);
	}
	free(copy);
	if (problem == nullptr && !has_setting)
		return must_copy("the file has no setting: restore its content, or delete it if "
		                 "the node needs no ACL");
	return problem != NULL ? must_format("line %zu: %s", number, problem) : NULL;
}
