/* The question who may do what: to one member after the other, until one answers. */
#include <stdlib.h>

#include "client/api/query.h"
#include "client/base/arena.h"
#include "client/session/request.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/fields.h"

_Static_assert((int)SYNOD_MAY_READ == ACCESS_READ && (int)SYNOD_MAY_WRITE == ACCESS_WRITE &&
                       (int)SYNOD_MAY_CREATE == ACCESS_CREATE &&
                       (int)SYNOD_MAY_DELETE == ACCESS_DELETE &&
                       (int)SYNOD_MAY_LOCK == ACCESS_LOCK && (int)SYNOD_MAY_WATCH == ACCESS_WATCH &&
                       (int)SYNOD_MAY_ADMINISTER == ACCESS_ADMIN &&
                       (int)SYNOD_MAY_READ_HISTORY == ACCESS_HISTORY,
               "the public names of rights");

struct block {
	struct synod_access access; /* first: it is what the caller has */
	struct arena arena;
};

static void
read_rules(struct block *block, struct cursor *cursor)
{
	uint32_t count = cursor_array(cursor);
	struct synod_rule *rules;

	if (count > (size_t)(cursor->end - cursor->at)) {
		cursor_fail(cursor);
		return;
	}
	rules = arena_alloc(&block->arena, (count + 1) * sizeof *rules);
	for (uint32_t i = 0; rules != NULL && i < count && !cursor->failed; i++) {
		struct fields fields = fields_enter(cursor, 3);

		rules[i].path = arena_copy(&block->arena, field_string(&fields));
		rules[i].subject = arena_copy(&block->arena, field_string(&fields));
		rules[i].rights = field_u64(&fields);
		fields_leave(&fields);
		block->access.rule_count = i + 1;
	}
	block->access.rules = rules;
	cursor_leave(cursor);
}

static int
read_answer(struct slice result, struct synod_access **access)
{
	struct block *block = calloc(1, sizeof *block);
	struct fields fields;
	struct cursor cursor;
	struct slice user;

	if (block == NULL)
		return SYNOD_NO_MEMORY;
	cursor_init(&cursor, result);
	fields = fields_enter(&cursor, 3);
	block->access.closed = fields_next(&fields) && cursor_bool(&cursor);
	block->access.rights = field_u64(&fields);
	if (fields_next(&fields))
		read_rules(block, &cursor);
	user = field_string(&fields);
	if (user.size > 0 && !slice_equal(user, slice_of(ACCESS_ANONYMOUS)) &&
	    !slice_equal(user, slice_of(ACCESS_ENSEMBLE)))
		block->access.user = arena_copy(&block->arena, user);
	fields_leave(&fields);
	*access = &block->access;
	if (cursor_finish(&cursor) == SYNOD_OK && !block->arena.has_failed)
		return SYNOD_OK;
	synod_access_free(*access);
	*access = NULL;
	return cursor.failed ? SYNOD_BAD_MESSAGE : SYNOD_NO_MEMORY;
}

/* Try the members in turn, until one responds and can serve the request. */
static int
ask(struct synod *synod, struct slice body, unsigned timeout_ms, struct synod_access **access)
{
	unsigned count, asked = 0;
	struct answer *answers = answers_new(synod, &count);
	int error = answers == NULL ? SYNOD_NO_MEMORY : SYNOD_OK;

	while (error == SYNOD_OK && asked < count) {
		struct answer *answer = &answers[asked++];

		error = query(synod, answer, 1, OP_ACCESS, body, timeout_ms);
		if (answer->frame.size > 0 && answer->error != SYNOD_RETRY)
			break;
	}
	if (error == SYNOD_OK && answers[asked - 1].frame.size > 0 &&
	    answers[asked - 1].error == SYNOD_OK)
		error = read_answer(answers[asked - 1].result, access);
	else if (error == SYNOD_OK)
		error = query_error(synod, answers, asked);
	answers_free(answers, count);
	return error;
}

int
synod_access(struct synod *synod, const char *path, const char *user, unsigned timeout_ms,
             struct synod_access **access)
{
	const struct operation operation = {
		.op = OP_ACCESS,
		.path = slice_of(path != NULL ? path : ""),
		.user = user != NULL ? slice_of(user) : (struct slice){NULL, 0},
	};
	struct buffer body = BUFFER_EMPTY;
	const char *why = NULL;
	int error = query_begin(synod, access);

	if (error != SYNOD_OK)
		return error;
	*access = NULL;
	error = request_read(&body, &operation, &why);
	if (error == SYNOD_OK)
		error = ask(synod, buffer_slice(&body), timeout_ms, access);
	buffer_fini(&body);
	query_end(synod);
	return error;
}

void
synod_access_free(struct synod_access *access)
{
	struct block *block = (struct block *)access;

	if (block == NULL)
		return;
	arena_fini(&block->arena);
	free(block);
}
