/* Maps the path of a node that describes another node to the path of that node. */
#include "server/namespace/acl/subject.h"

#include "server/namespace/kv/key.h"
#include "server/namespace/state.h"
#include "shared/protocol/check_nodes.h"

/* Return the position of the slash or the end that follows the component at AT. */
static size_t
component_end(struct slice path, size_t at)
{
	for (at++; at < path.size && path.bytes[at] != '/';)
		at++;
	return at;
}

static size_t
find_for_check(struct slice path, struct acl_subjects *subjects)
{
	const size_t prefix = sizeof CHECK_NODES_PATH;
	struct slice record;
	size_t count = 0;

	kv_text_set(&subjects->text, slice_of(SERVICES_PATH));
	if (path.size > prefix)
		kv_text_join(&subjects->text,
		             (struct slice){path.bytes + prefix, path.size - prefix});
	record = kv_slice(&subjects->text);
	for (size_t end = 0; end < record.size && count < ACL_SUBJECTS_MAX; count++) {
		end = component_end(record, end);
		subjects->paths[count] = (struct slice){record.bytes, end};
	}
	return count;
}

/* The first segment of a key may itself have the name of a metadata node. */
static size_t
find_for_key(struct slice path, struct acl_subjects *subjects)
{
	const size_t prefix = sizeof KV_METADATA_PATH - 1;
	size_t end = component_end(path, prefix);

	for (size_t next; end < path.size; end = next) {
		next = component_end(path, end);
		if (kv_is_metadata_name((struct slice){path.bytes + end + 1, next - end - 1}))
			break;
	}
	subjects->paths[0] = path.size > prefix ? (struct slice){path.bytes + prefix, end - prefix}
	                                        : slice_of("/");
	return 1;
}

size_t
acl_subjects_find(const struct namespace *namespace, struct slice path,
                  struct acl_subjects *subjects)
{
	if (!level_has(namespace->level, RULE_ACLS_COVER_METADATA))
		return 0;
	if (path_is_within(path, slice_of(CHECK_NODES_PATH)))
		return find_for_check(path, subjects);
	return path_is_within(path, slice_of(KV_METADATA_PATH)) ? find_for_key(path, subjects) : 0;
}
