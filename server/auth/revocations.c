/* Revocations, read from the namespace. */
#include "server/auth/revocations.h"

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/protocol.h"

static int
read_node(struct namespace *namespace, uint8_t op, struct slice after, struct buffer *answer)
{
	const struct operation operation = {
		.op = op,
		.path = slice_of(REVOCATIONS_PATH),
		.flags = op == OP_LIST ? OP_WITH_DATA : 0,
		.after = after,
	};
	struct buffer body = BUFFER_EMPTY;
	uint64_t revision;
	int error = SYNOD_OK, fault;

	buffer_clear(answer);
	operation_encode(&body, &operation, NULL);
	fault = namespace_read(namespace, slice_of(ACCESS_ENSEMBLE), op, buffer_slice(&body),
	                       &error, &revision, answer);
	buffer_fini(&body);
	return fault != SYNOD_OK ? fault : error;
}

/* One page: [stat, [[name, stat, data]...], more].  LAST is its last name, in ANSWER. */
static bool
take_page(struct slice answer, struct buffer *list, struct slice *last)
{
	struct cursor cursor;
	uint32_t count;
	bool more;

	cursor_init(&cursor, answer);
	cursor_array(&cursor);
	cursor_skip(&cursor, 1);
	count = cursor_array(&cursor);
	for (uint32_t i = 0; i < count && !cursor.failed; i++) {
		uint32_t parts = cursor_array(&cursor);
		struct revocation revocation;
		struct slice data;

		*last = cursor_string(&cursor);
		cursor_skip(&cursor, 1);
		data = cursor_nil(&cursor) ? slice_of("") : cursor_binary(&cursor);
		cursor_skip(&cursor, parts - 3);
		cursor_leave(&cursor);
		if (revocation_parse(*last, data, &revocation))
			buffer_append(list, &revocation, sizeof revocation);
	}
	cursor_leave(&cursor);
	more = cursor_bool(&cursor);
	return !cursor.failed && more && count > 0;
}

static int
read_all(struct namespace *namespace, struct buffer *list)
{
	struct buffer answers[2] = {BUFFER_EMPTY, BUFFER_EMPTY}; /* `last` points into one */
	struct slice last = {NULL, 0};
	unsigned page = 0;
	int error;

	do
		error = read_node(namespace, OP_LIST, last, &answers[++page % 2]);
	while (error == SYNOD_OK && take_page(buffer_slice(&answers[page % 2]), list, &last));
	buffer_fini(&answers[0]);
	buffer_fini(&answers[1]);
	return error;
}

/* Find the revision in which a child last came or went; it is 0 if there is no such node. */
static int
read_last_change(struct namespace *namespace, uint64_t *changed)
{
	struct buffer answer = BUFFER_EMPTY;
	struct node_stat stat = {0};
	int error = read_node(namespace, OP_STAT, (struct slice){NULL, 0}, &answer);

	if (error == SYNOD_OK) {
		struct cursor cursor;

		cursor_init(&cursor, buffer_slice(&answer));
		cursor_array(&cursor);
		stat_decode(&cursor, &stat);
	}
	buffer_fini(&answer);
	*changed = stat.children_modified;
	return error == SYNOD_NOT_FOUND ? SYNOD_OK : error;
}

static bool
is_due(const struct revocations *revocations, const struct namespace *namespace, uint64_t now_ms)
{
	return namespace_applied(namespace) >= revocations->applied &&
	       (namespace_logins_changed(namespace) != revocations->logins_changed ||
	        now_ms >= revocations->looked_ms + REVOCATIONS_LOOK_MS);
}

/* If the namespace cannot be read, the last list stays in force. */
void
revocations_look(struct revocations *revocations, struct namespace *namespace, uint64_t now_ms,
                 revocations_handler *tell, void *context)
{
	struct buffer list = BUFFER_EMPTY;
	uint64_t changed;

	if (!is_due(revocations, namespace, now_ms))
		return;
	revocations->looked_ms = now_ms;
	revocations->logins_changed = namespace_logins_changed(namespace);
	revocations->applied = namespace_applied(namespace);
	if (read_last_change(namespace, &changed) != SYNOD_OK || changed == revocations->seen)
		return;
	if (changed == 0 || read_all(namespace, &list) == SYNOD_OK) {
		struct revocation *all = (struct revocation *)list.bytes;

		CHECK(!list.failed);
		revocations->seen = changed;
		tell(context, all, revocations_prepare(all, list.size / sizeof *all));
	}
	buffer_fini(&list);
}
