/* Parses and prints the list of a sync.  sync_list.h has the format. */
#include "client/cli/transfer/sync_list.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/base/number.h"
#include "shared/protocol/path.h"

#define HEAD       "synod import --sync, format 1, read at revision "
#define FLAGS_MARK "flags"

static struct sync_line *
add_line(struct sync_list *list, char *path)
{
	MUST_RESERVE(list->lines, list->capacity, list->count + 1);
	list->lines[list->count] = (struct sync_line){.path = path};
	return &list->lines[list->count++];
}

static bool
parse_line(struct sync_list *list, const char *top, char *text)
{
	const char *relative = strsep(&text, "\t");
	const char *version = strsep(&text, "\t");
	struct sync_line *line =
		relative[0] == '\0' ? list->lines : add_line(list, files_join(top, relative));
	bool has_acl = version != nullptr && version[0] != '\0';

	line->has_acl |= has_acl;
	line->has_flags |= text != nullptr;
	return path_check(slice_of(line->path), nullptr) == SYNOD_OK &&
	       (!has_acl || number_parse(version, &line->access_version)) &&
	       (text == nullptr || strcmp(text, FLAGS_MARK) == 0);
}

bool
sync_list_parse(struct sync_list *list, const char *top, struct slice text)
{
	char *copy =
		must_format("%.*s", (int)text.size, text.size > 0 ? (const char *)text.bytes : "");
	char *rest = copy, *line = strsep(&rest, "\n");
	bool is_valid;

	*list = (struct sync_list){};
	add_line(list, must_copy(top));
	is_valid = strncmp(line, HEAD, strlen(HEAD)) == 0 &&
	           number_parse(line + strlen(HEAD), &list->read_at);
	while (is_valid && (line = strsep(&rest, "\n")) != nullptr)
		is_valid = parse_line(list, top, line);
	free(copy);
	return is_valid;
}

void
sync_list_fini(struct sync_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		free(list->lines[i].path);
	free(list->lines);
}

void
sync_list_print_head(FILE *out, uint64_t read_at)
{
	fprintf(out, HEAD "%" PRIu64 "\n", read_at);
}

void
sync_list_print_line(FILE *out, const char *relative, const struct sync_line *line)
{
	if (!line->has_acl && !line->has_flags) {
		if (relative[0] != '\0')
			fprintf(out, "%s\n", relative);
		return;
	}
	fprintf(out, "%s\t", relative);
	if (line->has_acl)
		fprintf(out, "%" PRIu64, line->access_version);
	fputs(line->has_flags ? "\t" FLAGS_MARK "\n" : "\n", out);
}
