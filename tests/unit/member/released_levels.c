/*
 * A released feature level admits only the operations that its release can apply.  With any other,
 * members of that release would diverge.  See docs/internals/feature-levels.md.
 */
/* test: subject=upgrade */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/levels.h"
#include "server/member/request/admission.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

enum op_use {
	AS_REQUEST,
	IN_TRANSACTION,
};

/* What each level added, with a space around each name.  Append a row at a release; change none. */
static const char *const added[][2] = {
	{" CREATE SET PUT DELETE TXN ACQUIRE RELEASE SESSION_OPEN SESSION_CLOSE LEASE_GRANT "
         "REVOKE ",
         " GET STAT LIST CHECK CREATE SET PUT DELETE ACQUIRE RELEASE "},
	{" MEMBER_ADD MEMBER_CHANGE JOIN ", ""},
	{" CREATE_ONCE REGISTER KV_WRITE SET_ACL SESSION_RESUME SESSION_LOCATE REJOIN"
         " REVISION_RAISE ",
         " GET_ACL SET_ACL "},
	{"", " SET_STAT "},
	{"", ""},
	{"", ""},
	{"", ""},
	{"", ""},
	{" ADD TAKE CLAIM ", ""},
	{" ACK NACK KEEP FORGET ", " ACK NACK UNCHANGED "},
};

#define RELEASED_LEVELS (sizeof added / sizeof added[0])

static void
check_admission(unsigned level, enum op_use use, uint8_t op, bool is_admitted)
{
	bool is_released = false;
	char name[64];

	snprintf(name, sizeof name, " %s ", op_name(op));
	for (unsigned i = 0; i <= level; i++)
		is_released |= strstr(added[i][use], name) != NULL;
	if (is_admitted != is_released)
		fail_msg("level %u %s %s, unlike its release: see feature-levels.md", level,
		         is_admitted ? "admits" : "refuses", op_name(op));
}

static bool
leader_admits(struct member *leader, uint8_t op)
{
	const struct op_row *row = op_row(op);
	const struct request request = {.op = op, .body = slice_of("\x90")}; /* an empty array */

	return op_is_logged(op) && (row->word == NULL || (row->traits & OP_ALONE) != 0) &&
	       admit_write(leader, &request, &(int){0}) == SYNOD_OK;
}

static void
a_leader_admits_only_the_requests_of_its_level(void **state)
{
	struct stage *stage = stage_new(1);
	struct member *leader = stage->members[0].member;

	(void)state;
	stage_run(stage, 10000);
	levels_on_hold(leader, true);
	for (unsigned level = LEVEL_FLOOR; level < RELEASED_LEVELS; level++) {
		leader->level = level;
		for (unsigned op = 0; op <= UINT8_MAX; op++)
			check_admission(level, AS_REQUEST, (uint8_t)op,
			                leader_admits(leader, (uint8_t)op));
	}
	stage_free(stage);
}

static void
a_claim_is_admitted_only_at_the_level_that_it_needs(void **)
{
	static const struct {
		uint64_t needed;
		const char *why;
	} cases[] = {
		{0, nullptr}, {8, nullptr}, {9, "feature level 9"}, {UINT64_MAX, "later release"}};
	struct stage *stage = stage_new(1);
	struct member *leader = stage->members[0].member;
	char text[ADMISSION_TEXT_SIZE];

	stage_run(stage, 10000);
	levels_on_hold(leader, true);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const struct operation claim = {
			.op = OP_CLAIM, .path = slice_of("/q"), .level = cases[i].needed};
		struct buffer body = BUFFER_EMPTY;

		operation_encode(&body, &claim, nullptr);
		const struct request request = {.op = OP_CLAIM, .body = buffer_slice(&body)};

		for (leader->level = 8; leader->level <= 9; leader->level++)
			assert_int_equal(admit_write(leader, &request, &(int){}),
			                 leader->level < claim.level ? SYNOD_UNSUPPORTED
			                                             : SYNOD_OK);
		if (cases[i].why != nullptr)
			assert_non_null(strstr(admission_explain(&request, text), cases[i].why));
		buffer_fini(&body);
	}
	leader->level = 9;
	stage_free(stage);
}

/* Only UNSUPPORTED is a refusal: after another error, other arguments might pass. */
static bool
transaction_admits(unsigned level, uint8_t op)
{
	const struct operation operation = {.op = op, .path = slice_of("/a")};
	struct buffer body = BUFFER_EMPTY;
	struct transaction transaction;
	int error;

	if ((op_row(op)->traits & OP_INSIDE) == 0)
		return false;
	pack_array(&body, 2); /* [no conditions, [[op, operation]]] */
	pack_array(&body, 0);
	pack_array(&body, 1);
	pack_array(&body, 2);
	pack_u64(&body, op);
	operation_encode(&body, &operation, NULL);
	error = transaction_decode_at(level, buffer_slice(&body), &transaction, NULL);
	buffer_fini(&body);
	return error != SYNOD_UNSUPPORTED;
}

static void
a_transaction_admits_only_the_operations_of_its_level(void **state)
{
	(void)state;
	for (unsigned level = 0; level < RELEASED_LEVELS; level++)
		for (unsigned op = 0; op <= UINT8_MAX; op++)
			check_admission(level, IN_TRANSACTION, (uint8_t)op,
			                transaction_admits(level, (uint8_t)op));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_leader_admits_only_the_requests_of_its_level),
		cmocka_unit_test(a_claim_is_admitted_only_at_the_level_that_it_needs),
		cmocka_unit_test(a_transaction_admits_only_the_operations_of_its_level),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
