/* The origin that a member stamps on a REGISTER, by the kind of client and what it claims. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/member/request/origin.h"
#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"

#define OWN     "10.0.0.1 m1"
#define REFUSED ""

enum kind {
	REMOTE,
	REMOTE_WITHOUT_ACCESS_CONTROL,
	REMOTE_GATEWAY,
	IN_PROCESS,
	IN_PROCESS_WITH_MARKER /* the others define a probe */
};

static const struct example {
	enum kind kind;
	const char *peer, *supplied, *origin;
} examples[] = {
	{REMOTE, "10.0.0.7:4000", NULL, "10.0.0.7"},
	{REMOTE, "[2001:db8:0::7]:4000", NULL, "2001:db8::7"},
	{REMOTE, "[::ffff:10.0.0.7]:4000", NULL, "10.0.0.7"},
	{REMOTE, "[fe80::7%eth0]:4000", NULL, "fe80::7"},
	{REMOTE, "127.0.0.9:4000", NULL, OWN},
	{REMOTE, "[::1]:4000", NULL, OWN},
	{REMOTE, "[::ffff:127.0.0.1]:4000", NULL, OWN},
	{REMOTE, "10.0.0.1:4000", NULL, OWN},
	{REMOTE, "192.168.0.1:4000", NULL, OWN},
	{REMOTE, "10.0.0.7:4000", "10.0.0.8", REFUSED},
	{REMOTE, "10.0.0.7:4000", "127.0.0.1", REFUSED},
	{REMOTE_WITHOUT_ACCESS_CONTROL, "10.0.0.7:4000", "10.0.0.8", "10.0.0.8"},
	{REMOTE_WITHOUT_ACCESS_CONTROL, "10.0.0.7:4000", "127.0.0.1", "10.0.0.7"},
	{REMOTE_WITHOUT_ACCESS_CONTROL, "10.0.0.7:4000", "in-process", "10.0.0.7"},
	{REMOTE_GATEWAY, "10.0.0.2:4000", "10.0.0.8", "10.0.0.8"},
	{REMOTE_GATEWAY, "10.0.0.2:4000", "::1", "10.0.0.2"},
	{REMOTE_GATEWAY, "10.0.0.2:4000", "10.0.0.1", "10.0.0.1"},
	{IN_PROCESS, "in-process", NULL, REFUSED},
	{IN_PROCESS, "127.0.0.1:4000", NULL, REFUSED},
	{IN_PROCESS_WITH_MARKER, "in-process", NULL, OWN},
	{IN_PROCESS, "10.0.0.7:4000", "10.0.0.8:5000", "10.0.0.8"},
	{IN_PROCESS, "10.0.0.7:4000", "2001:db8::8", "2001:db8::8"},
	{IN_PROCESS, "10.0.0.7:4000", "127.0.0.1", OWN},
	{IN_PROCESS, "127.0.0.1:4000", "example.com", REFUSED},
};

static const struct example *current;

static void
peer_address(struct stream *stream, char *text, size_t size)
{
	(void)stream;
	snprintf(text, size, "%s", current->peer);
}

/* Stamp a request that has a condition and names a member, as no honest client does. */
static void
assert_origin(struct member *member, const struct example *example)
{
	const struct condition sent = {
		.kind = CONDITION_MODIFIED, .relation = RELATION_EQUAL, .number = 7};
	const struct transport_ops ops = {.peer_address = peer_address,
	                                  .is_in_process = example->kind >= IN_PROCESS};
	const struct check_node_change change = {
		.name = slice_of("check"),
		.content = slice_of("{}"),
		.lease = example->kind == IN_PROCESS_WITH_MARKER ? 5 : 0};
	struct stream stream = {.ops = &ops};
	struct connection connection = {.stream = &stream};
	struct client client = {.connection = &connection,
	                        .is_gateway = example->kind == REMOTE_GATEWAY};
	struct operation operation = {.op = OP_REGISTER,
	                              .path = slice_of("/services/web/a"),
	                              .condition_count = 1,
	                              .member = slice_of("forged")};
	struct request request = {.op = OP_REGISTER};
	struct buffer body = BUFFER_EMPTY, checks = BUFFER_EMPTY;
	struct condition kept;
	char origin[128];

	current = example;
	member->access.is_enabled = example->kind != REMOTE_WITHOUT_ACCESS_CONTROL;
	if (example->supplied != NULL)
		operation.address = slice_of(example->supplied);
	check_changes_encode(&checks, &change, 1);
	operation.checks = buffer_slice(&checks);
	operation_encode(&body, &operation, &sent);
	request.body = buffer_slice(&body);
	origin_stamp(member, &client, &request);
	assert_int_equal(operation_decode(OP_REGISTER, request.body, &operation, NULL), SYNOD_OK);
	snprintf(origin, sizeof origin, "%.*s%s%.*s", (int)operation.address.size,
	         (const char *)operation.address.bytes, operation.member.size > 0 ? " " : "",
	         (int)operation.member.size,
	         operation.member.size > 0 ? (const char *)operation.member.bytes : "");
	assert_string_equal(origin, example->origin);
	condition_next(&operation.conditions, &kept);
	assert_int_equal(kept.number, sent.number);
	buffer_fini(&body);
	buffer_fini(&checks);
}

static void
only_the_member_and_its_gateways_decide_the_origin(void **state)
{
	struct member *member = check_calloc(1, sizeof *member);

	(void)state;
	snprintf(member->name, sizeof member->name, "m1");
	member->options.advertise = "192.168.0.1:7400";
	member->identity.self = 1;
	member->identity.member_count = 1;
	member->identity.members[0] = (struct member_identity){.id = 1, .address = "10.0.0.1:7401"};
	for (size_t i = 0; i < sizeof examples / sizeof *examples; i++)
		assert_origin(member, &examples[i]);
	buffer_fini(&member->body);
	free(member);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_member_and_its_gateways_decide_the_origin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
