/* Allowances, read from the namespace. */
#include "server/auth/allowances.h"

#include <stdlib.h>
#include <xxhash.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

/* [stat, [[name, stat or nil, data or nil]...], more] becomes [[name, data]...]. */
static void
gather(struct slice answer, struct buffer *users)
{
	struct cursor cursor;
	uint32_t count;

	cursor_init(&cursor, answer);
	cursor_array(&cursor);
	cursor_skip(&cursor, 1);
	count = cursor_array(&cursor);
	pack_array(users, count);
	for (uint32_t i = 0; i < count; i++) {
		uint32_t parts = cursor_array(&cursor);

		pack_array(users, 2);
		pack_string(users, cursor_string(&cursor));
		cursor_skip(&cursor, 1);
		pack_binary(users, cursor_nil(&cursor) ? slice_of("") : cursor_binary(&cursor));
		cursor_skip(&cursor, parts - 3);
		cursor_leave(&cursor);
	}
	CHECK(!cursor.failed);
	CHECK(!users->failed);
}

static bool
read_users(struct namespace *namespace, struct buffer *users)
{
	const struct operation operation = {
		.op = OP_LIST, .path = slice_of(LIMITS_PATH), .flags = OP_WITH_DATA};
	struct buffer answer = BUFFER_EMPTY, body = BUFFER_EMPTY;
	uint64_t revision;
	int error = SYNOD_OK, fault;

	operation_encode(&body, &operation, NULL);
	fault = namespace_read(namespace, slice_of(ACCESS_ENSEMBLE), OP_LIST, buffer_slice(&body),
	                       &error, &revision, &answer);
	if (fault == SYNOD_OK && error == SYNOD_OK)
		gather(buffer_slice(&answer), users);
	else
		pack_array(users, 0);
	buffer_fini(&body);
	buffer_fini(&answer);
	return fault == SYNOD_OK;
}

void
allowances_look(struct allowances *allowances, struct namespace *namespace, uint64_t now_ms,
                struct actor *member)
{
	uint64_t revision = namespace_revision(namespace), seen;
	struct allowances_item *item;
	struct buffer users = BUFFER_EMPTY;

	if (now_ms < allowances->looked_ms + ALLOWANCES_LOOK_MS || revision == allowances->revision)
		return;
	allowances->looked_ms = now_ms;
	if (!read_users(namespace, &users)) {
		buffer_fini(&users);
		return;
	}
	allowances->revision = revision;
	seen = users.size > 1 ? XXH3_64bits(users.bytes, users.size) : 0;
	if (seen == allowances->seen) {
		buffer_fini(&users);
		return;
	}
	allowances->seen = seen;
	item = check_calloc(1, sizeof *item);
	item->item.kind = ALLOWANCES_ITEM;
	item->users = users;
	actor_post(member, &item->item);
}

void
allowances_take(struct allowances_item *item, struct limits *limits)
{
	limits_set_users(limits, buffer_slice(&item->users));
	buffer_fini(&item->users);
	free(item);
}
