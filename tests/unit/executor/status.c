/* STATUS and MEMBERS: the member's half and the namespace's in one answer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/executor/status.h"
#include "server/namespace/counts.h"
#include "server/storage/database/database.h"
#include "shared/base/error.h"

struct fixture {
	struct database *database;
	struct namespace *namespace;
	struct status_half half;
	struct buffer out;
};

static void
fixture_init(struct fixture *fixture)
{
	static const struct namespace_options options = {0};
	const struct command level = level_command(LEVEL_NEWEST);
	char why[512] = "";

	memset(fixture, 0, sizeof *fixture);
	assert_int_equal(database_open(":memory:", NULL, &fixture->database, why), SYNOD_OK);
	assert_int_equal(namespace_open(&fixture->namespace, database_handle(fixture->database),
	                                &options, why),
	                 SYNOD_OK);
	assert_int_equal(level_apply(fixture->namespace, &level), SYNOD_OK);
}

static void
fixture_fini(struct fixture *fixture)
{
	namespace_close(fixture->namespace);
	database_close(fixture->database);
	buffer_fini(&fixture->out);
}

static void
record_member(struct fixture *fixture, uint64_t id, const char *address)
{
	uint8_t disk_id[DISK_ID_SIZE] = {1};
	struct command command = {
		.type = COMMAND_MEMBER,
		.member = id,
		.name = slice_of("recorded"),
		.peer_address = slice_of("10.0.0.9:7401"),
		.client_address = slice_of(address),
		.disk_id = {disk_id, sizeof disk_id},
	};
	struct buffer value = BUFFER_EMPTY, result = BUFFER_EMPTY;
	struct applied applied;

	command_encode(&value, &command);
	assert_int_equal(namespace_apply(fixture->namespace,
	                                 namespace_applied(fixture->namespace) + 1,
	                                 buffer_slice(&value), &applied, &result),
	                 SYNOD_OK);
	buffer_fini(&value);
	buffer_fini(&result);
}

static void
status_has_both_halves(void **state)
{
	struct fixture fixture;
	struct status_half *half = &fixture.half;
	struct member_status status;
	struct state_hash hash;
	char text[33];

	(void)state;
	fixture_init(&fixture);
	record_member(&fixture, 1, "10.0.0.1:7400");
	half->view = (struct paxos_view){
		.role = ROLE_LEADER, .ballot = {1, 7, 2}, .chosen = 30, .length = 40};
	snprintf(half->name, sizeof half->name, "bob");
	snprintf(half->leader, sizeof half->leader, "alice");
	snprintf(half->problem, sizeof half->problem, "disk nearly full");
	snprintf(half->software, sizeof half->software, "synod 9");
	snprintf(half->outside, sizeof half->outside, "0.0.0.0:7480");
	half->self = 2;
	half->clients = 3;
	half->pending = 4;
	half->journal_bytes = 5;
	half->sync_p99_us = 6;
	half->uptime_ms = 7;
	half->tolerates = 1;
	half->epoch = 1;
	half->leader_changes = 9;
	half->member_count = 2;
	half->members[0] = (struct status_member){.id = 2, .name = "bob"};
	half->members[1] = (struct status_member){.id = 3, .name = "carol", .round_trip_us = 250};
	half->voters = 5;
	half->role = ROLE_LEADER;
	memset(half->cluster_id, 0xab, sizeof half->cluster_id);
	status_encode(&fixture.out, half, fixture.namespace, slice_of(""), 8192, 7);
	assert_int_equal(member_status_decode(buffer_slice(&fixture.out), &status), SYNOD_OK);
	assert_true(slice_equal(status.name, slice_of("bob")));
	assert_true(slice_equal(status.leader, slice_of("alice")));
	assert_true(slice_equal(status.problem, slice_of("disk nearly full")));
	assert_true(slice_equal(status.software, slice_of("synod 9")));
	assert_true(slice_equal(status.outside, slice_of("0.0.0.0:7480")));
	assert_true(slice_equal(status.ballot, slice_of("1.7.2")));
	assert_true(slice_equal(status.cluster_id, slice_of("abababababababababababababababab")));
	assert_int_equal(status.role, ROLE_LEADER);
	assert_int_equal(status.member_id, 2);
	assert_int_equal(status.chosen, 30);
	assert_int_equal(status.length, 40);
	assert_int_equal(status.clients, 3);
	assert_int_equal(status.pending, 4);
	assert_int_equal(status.journal_bytes, 5);
	assert_int_equal(status.sync_p99_us, 6);
	assert_int_equal(status.uptime_ms, 7);
	assert_int_equal(status.tolerates, 1);
	assert_int_equal(status.voters, 5);
	assert_int_equal(status.database_bytes, 8192);
	assert_int_equal(status.leader_changes, 9);
	assert_int_equal(status.watches, 7);
	assert_int_equal(status.round_trip_us.count, 1);
	assert_true(slice_equal(status.round_trip_us.rows[0].name, slice_of("carol")));
	assert_int_equal(status.round_trip_us.rows[0].number, 250);
	assert_true(status.cache_lookups > 0);
	assert_in_range(status.cache_hits, 0, status.cache_lookups);
	/* What is applied is what the namespace applied, and not what the core knows of. */
	assert_int_equal(status.applied, 1);
	assert_int_equal(status.revision, namespace_revision(fixture.namespace));
	assert_int_equal(status.nodes, namespace_nodes(fixture.namespace));
	hash = namespace_hash(fixture.namespace);
	snprintf(text, sizeof text, "%016llx%016llx", (unsigned long long)hash.high,
	         (unsigned long long)hash.low);
	assert_true(slice_equal(status.state_hash, slice_of(text)));
	fixture_fini(&fixture);
}

static void
suspect(struct fixture *fixture, const char *service, unsigned count)
{
	const struct node_stat stat = {.kind = NODE_SUSPECT};
	char path[80];

	for (unsigned i = 0; i < count; i++) {
		snprintf(path, sizeof path, "%s/%u", service, i);
		counts_add(fixture->namespace, slice_of(path), &stat, 1);
	}
}

static void
status_names_the_services_with_the_most_suspects(void **state)
{
	struct fixture fixture;
	struct member_status status;
	char service[64];

	(void)state;
	fixture_init(&fixture);
	for (unsigned i = 0; i < 2 * STATUS_FIGURES_MAX; i++) {
		snprintf(service, sizeof service, "/services/%03u", i);
		suspect(&fixture, service, i == 70 ? 9 : 1 + i % 2);
	}
	status_encode(&fixture.out, &fixture.half, fixture.namespace, slice_of(""), 0, 0);
	assert_int_equal(member_status_decode(buffer_slice(&fixture.out), &status), SYNOD_OK);
	assert_int_equal(status.suspects.count, STATUS_FIGURES_MAX);
	assert_true(slice_equal(status.suspects.rows[0].name, slice_of("/services/070")));
	assert_int_equal(status.suspects.rows[0].number, 9);
	for (unsigned i = 1; i < STATUS_FIGURES_MAX - 1; i++) {
		snprintf(service, sizeof service, "/services/%03u", 2 * i - 1);
		assert_true(slice_equal(status.suspects.rows[i].name, slice_of(service)));
		assert_int_equal(status.suspects.rows[i].number, 2);
	}
	/* Two more with two suspects, and 63 with one. */
	assert_true(slice_equal(status.suspects.rows[STATUS_FIGURES_MAX - 1].name,
	                        slice_of(STATUS_OTHERS)));
	assert_int_equal(status.suspects.rows[STATUS_FIGURES_MAX - 1].number, 2 * 2 + 63);
	fixture_fini(&fixture);
}

struct told {
	uint64_t id, role, matched, lag;
	char name[64], peer[64], client[64];
	bool is_reachable;
};

static void
copy(char *to, size_t size, struct slice from)
{
	snprintf(to, size, "%.*s", (int)from.size, (const char *)from.bytes);
}

static struct told
read_row(struct cursor *cursor)
{
	struct told row;

	assert_int_equal(cursor_array(cursor), 11);
	row.id = cursor_u64(cursor);
	copy(row.name, sizeof row.name, cursor_string(cursor));
	copy(row.peer, sizeof row.peer, cursor_string(cursor));
	copy(row.client, sizeof row.client, cursor_string(cursor));
	row.role = cursor_u64(cursor);
	row.is_reachable = cursor_bool(cursor);
	row.matched = cursor_u64(cursor);
	assert_int_equal(cursor_u64(cursor), STANDING_VOTER);
	assert_int_equal(cursor_u64(cursor), STANDING_VOTER);
	row.lag = cursor_u64(cursor);
	assert_int_equal(cursor_string(cursor).size, 0); /* no site */
	cursor_leave(cursor);
	return row;
}

static void
members_who_are_away_are_shown_where_they_were_recorded(void **state)
{
	static const struct status_member rows[] = {
		{.id = 1,
	         .name = "alice",
	         .peer_address = "h1:7401",
	         .client_address = "h1:7400",
	         .role = ROLE_LEADER,
	         .is_reachable = true,
	         .matched = 17},
		{.id = 2, .name = "bob", .peer_address = "h2:7401"},
		{.id = 3, .name = "carol", .peer_address = "h3:7401"},
	};
	struct fixture fixture;
	struct cursor cursor;
	struct told row;

	(void)state;
	fixture_init(&fixture);
	record_member(&fixture, 1, "old:7400");
	record_member(&fixture, 2, "h2:7400");
	fixture.half.member_count = 3;
	memcpy(fixture.half.members, rows, sizeof rows);
	assert_int_equal(members_encode(&fixture.out, &fixture.half, fixture.namespace), SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&fixture.out));
	assert_int_equal(cursor_array(&cursor), 3);
	row = read_row(&cursor);
	assert_int_equal(row.id, 1);
	assert_string_equal(row.name, "alice");
	assert_string_equal(row.peer, "h1:7401");
	assert_string_equal(row.client, "h1:7400"); /* what it says now */
	assert_int_equal(row.role, ROLE_LEADER);
	assert_true(row.is_reachable);
	assert_int_equal(row.matched, 17);
	row = read_row(&cursor);
	assert_int_equal(row.id, 2);
	assert_string_equal(row.client, "h2:7400"); /* what it said once */
	assert_false(row.is_reachable);
	row = read_row(&cursor);
	assert_int_equal(row.id, 3);
	assert_string_equal(row.client, "");
	cursor_leave(&cursor);
	assert_int_equal(cursor_finish(&cursor), SYNOD_OK);
	fixture_fini(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(status_has_both_halves),
		cmocka_unit_test(status_names_the_services_with_the_most_suspects),
		cmocka_unit_test(members_who_are_away_are_shown_where_they_were_recorded),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
