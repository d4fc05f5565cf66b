/* The text of a quota, and where it stands. */
#include "shared/protocol/quota.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "shared/protocol/access.h"
#include "shared/protocol/path.h"

/* The error texts in this file are stored in responses that feed the state hash.  Members of all
 * versions must produce the same bytes, so rewording one needs a new feature level. */

/* Up to the next line end, which is taken too. */
static struct slice
take_line(struct slice *text)
{
	const uint8_t *end = text->size > 0 ? memchr(text->bytes, '\n', text->size) : NULL;
	struct slice line = *text;

	if (end == NULL) {
		text->size = 0;
		return line;
	}
	line.size = (size_t)(end - text->bytes);
	text->bytes = end + 1;
	text->size -= line.size + 1;
	return line;
}

/* "WORD NUMBER". */
static bool
read_limit(struct slice line, const char *word, uint64_t *number)
{
	size_t size = strlen(word);

	if (line.size < size + 2 || line.size > size + 19 || memcmp(line.bytes, word, size) != 0 ||
	    line.bytes[size] != ' ')
		return false;
	*number = 0;
	for (size_t i = size + 1; i < line.size; i++) {
		if (line.bytes[i] < '0' || line.bytes[i] > '9')
			return false;
		*number = *number * 10 + (uint64_t)(line.bytes[i] - '0');
	}
	return true;
}

static const char *
problem_of(const struct quota_limits *limits)
{
	if (path_check_short(limits->path, NULL) != 0)
		return "the first line of a quota must be a path";
	if (path_is_reserved(limits->path))
		return "quotas do not apply below /synod";
	if (limits->nodes == QUOTA_NONE && limits->bytes == QUOTA_NONE)
		return "a quota must limit nodes, bytes or both";
	if (limits->soft_percent < 10 || limits->soft_percent > 100)
		return "the soft limit of a quota must be 10 to 100 percent";
	return NULL;
}

bool
quota_parse(struct slice text, struct quota_limits *limits, const char **why)
{
	const char *problem = NULL;

	*limits = (struct quota_limits){
		.nodes = QUOTA_NONE, .bytes = QUOTA_NONE, .soft_percent = QUOTA_SOFT_PERCENT};
	limits->path = take_line(&text);
	while (text.size > 0 && problem == NULL) {
		struct slice line = take_line(&text);

		if (!read_limit(line, "nodes", &limits->nodes) &&
		    !read_limit(line, "bytes", &limits->bytes) &&
		    !read_limit(line, "soft", &limits->soft_percent))
			problem =
				"a line of a quota is \"nodes N\", \"bytes N\" or \"soft PERCENT\"";
	}
	if (problem == NULL)
		problem = problem_of(limits);
	if (why != NULL)
		*why = problem;
	return problem == NULL;
}

static void
append_limit(struct buffer *out, const char *word, uint64_t number)
{
	char line[64];
	int size = snprintf(line, sizeof line, "%s %" PRIu64 "\n", word, number);

	buffer_append(out, line, (size_t)size);
}

void
quota_format(struct buffer *out, const struct quota_limits *limits)
{
	buffer_append(out, limits->path.bytes, limits->path.size);
	buffer_append(out, "\n", 1);
	if (limits->nodes != QUOTA_NONE)
		append_limit(out, "nodes", limits->nodes);
	if (limits->bytes != QUOTA_NONE)
		append_limit(out, "bytes", limits->bytes);
	if (limits->soft_percent != QUOTA_SOFT_PERCENT)
		append_limit(out, "soft", limits->soft_percent);
}

void
quota_path(struct buffer *out, struct slice path)
{
	struct buffer rules = BUFFER_EMPTY;

	access_rules_path(&rules, path);
	if (rules.failed)
		out->failed = 1;
	else
		path_join(out, slice_of(QUOTAS_PATH), path_name(buffer_slice(&rules)));
	buffer_fini(&rules);
}
