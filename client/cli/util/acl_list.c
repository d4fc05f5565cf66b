/* Converts between struct synod_acl and text. */
#include "client/cli/util/acl_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "shared/protocol/acl.h"

static char *
copy_slice(struct slice text)
{
	return must_format("%.*s", (int)text.size, text.size > 0 ? (const char *)text.bytes : "");
}

static void
append(struct synod_acl *acl, const struct acl_entry *entry)
{
	struct synod_acl_entry *entries =
		must_resize((void *)acl->entries, acl->count + 1, sizeof *entries);

	entries[acl->count++] = (struct synod_acl_entry){
		entry->permissions, copy_slice(entry->scheme), copy_slice(entry->id)};
	acl->entries = entries;
}

const char *
acl_list_add(struct synod_acl *acl, struct slice text)
{
	struct acl_entry entry;
	const char *problem = acl_entry_parse(text, &entry);

	if (problem == NULL && acl->count == ACL_ENTRIES_MAX)
		problem = "an ACL can have at most 256 entries";
	if (problem == NULL)
		append(acl, &entry);
	return problem;
}

const char *
acl_list_parse(struct synod_acl *acl, const char *text)
{
	struct buffer packed = BUFFER_EMPTY;
	const char *problem = acl_parse(&packed, slice_of(text));

	must(packed.failed ? NULL : &packed);
	if (problem == NULL)
		acl_list_unpack(acl, buffer_slice(&packed));
	buffer_fini(&packed);
	return problem;
}

void
acl_list_unpack(struct synod_acl *acl, struct slice packed)
{
	struct acl_reader reader;
	struct acl_entry entry;

	for (acl_begin(&reader, packed); acl_next(&reader, &entry);)
		append(acl, &entry);
}

void
acl_list_copy(struct synod_acl *acl, const struct synod_acl *source)
{
	for (size_t i = 0; i < source->count; i++) {
		const struct synod_acl_entry *entry = &source->entries[i];

		append(acl, &(struct acl_entry){entry->permissions, slice_of(entry->scheme),
		                                slice_of(entry->id)});
	}
}

bool
acl_list_equal(const struct synod_acl *a, const struct synod_acl *b)
{
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++)
		if (a->entries[i].permissions != b->entries[i].permissions ||
		    strcmp(a->entries[i].scheme, b->entries[i].scheme) != 0 ||
		    strcmp(a->entries[i].id, b->entries[i].id) != 0)
			return false;
	return true;
}

void
acl_list_fini(struct synod_acl *acl)
{
	for (size_t i = 0; i < acl->count; i++) {
		free((char *)acl->entries[i].scheme);
		free((char *)acl->entries[i].id);
	}
	free((void *)acl->entries);
	*acl = (struct synod_acl){0};
}

char *
acl_list_format(const struct synod_acl *acl, const char *separator)
{
	char letters[ACL_PERMISSIONS_TEXT_SIZE], *text = NULL;
	size_t size = 0;
	FILE *out = must(open_memstream(&text, &size));

	for (size_t i = 0; i < acl->count; i++) {
		const struct synod_acl_entry *entry = &acl->entries[i];

		fprintf(out, "%s%s:%s:%s", i > 0 ? separator : "", entry->scheme, entry->id,
		        acl_permissions_format(entry->permissions, letters));
	}
	fclose(out);
	return must(text);
}
