/* Writes and reads the file .synod-node. */
#include "client/cli/transfer/node_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/util/acl_list.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/record/usable.h"
#include "shared/base/number.h"
#include "shared/base/text.h"

#define LINE_SIZE_MAX 80
#define FORMAT_LINE   "format 2"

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
node_file_format(const struct synod_stat *stat, uint64_t children, const char *acl)
{
	enum synod_node_kind kind = stat->kind == SYNOD_LOCK ? SYNOD_PERSISTENT : stat->kind;
	char *text = NULL;
	size_t size = 0;
	FILE *out;

	if (kind == SYNOD_PERSISTENT && acl == NULL &&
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
	if (acl != NULL)
		fprintf(out, FORMAT_LINE "\n" NODE_FILE_ACL_KEY "%s\n", acl);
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
take_line(char *line, struct synod_stat *stat)
{
	char *value = strchr(line, ':');
	uint64_t *number = NULL;

	if (!value)
		return line[0] && strcmp(line, FORMAT_LINE) != 0
		               ? "a line is not of the form 'key: value'"
		               : NULL;
	*value++ = '\0';
	value += strspn(value, " ");
	if (strcmp(line, "kind") == 0)
		return take_kind(value, stat);
	if (strcmp(line, "ttl_ms") == 0)
		number = &stat->ttl_ms;
	else if (strcmp(line, "sequence") == 0)
		number = &stat->sequence;
	else if (strcmp(line, "brake_percent") == 0)
		number = &stat->mode;
	return number && !number_parse(value, number) ? "invalid number" : NULL;
}

static const char *
take_text(const char *text, size_t size, struct synod_stat *stat, struct synod_acl *acl)
{
	char line[LINE_SIZE_MAX];
	size_t start = sizeof "acl:" - 1;
	const char *problem = text_check((struct slice){(const uint8_t *)text, size});

	if (size >= start && memcmp(text, "acl:", start) == 0) {
		while (start < size && text[start] == ' ')
			start++;
		return acl_list_add(acl,
		                    (struct slice){(const uint8_t *)text + start, size - start});
	}
	if (problem != NULL)
		return problem;
	if (size >= sizeof line)
		return "a line is too long";
	memcpy(line, text, size);
	line[size] = '\0';
	return take_line(line, stat);
}

const char *
node_file_parse(const char *text, size_t size, struct synod_stat *stat, struct synod_acl *acl)
{
	struct slice rest = text_without_mark((struct slice){(const uint8_t *)text, size});
	const char *problem = NULL;

	text = (const char *)rest.bytes;
	size = rest.size;
	*stat = (struct synod_stat){0};
	while (size > 0 && !problem) {
		const char *end = memchr(text, '\n', size);
		size_t length = end ? (size_t)(end - text) : size;
		size_t kept = length;

		while (kept > 0 && (text[kept - 1] == '\r' || text[kept - 1] == ' '))
			kept--;
		problem = take_text(text, kept, stat, acl);
		length += end != NULL;
		text += length;
		size -= length;
	}
	return problem;
}
