/* Runs every cell of the table of node kinds against operations in docs/reference/nodes.md. */
#include "tests/unit/namespace/keys.h"

#define HEADING                                                                                    \
	"| Node | Write | Remove data | Put with TTL | Create child | Lock | Consul set | Consul " \
	"acquire | Delete |\n"
#define PARENT "/p"
#define NODE   PARENT "/0000000000" /* also the first contender of PARENT */
#define KEY    "p/0000000000"

enum column {
	WRITE,
	REMOVE_DATA,
	PUT_TTL,
	CREATE_CHILD,
	LOCK,
	CONSUL_SET,
	CONSUL_ACQUIRE,
	DELETE,
	COLUMN_COUNT
};

/* The session OWNER and LEASE own whatever keeps the node alive. */
struct scene {
	struct fixture fixture;
	struct party owner;
	uint64_t lease;
};

/* A step without an operation is skipped. */
struct step {
	uint8_t op;
	const char *path;
	uint8_t kind;
};

static const struct kind_row {
	const char *name;
	uint8_t kind;
	struct step steps[3];
} rows[] = {
	{"persistent", NODE_PERSISTENT, {{OP_PUT, NODE, 0}}},
	{"persistent, with children", NODE_PERSISTENT, {{OP_PUT, NODE "/a", NODE_EPHEMERAL}}},
	{"implicit, with children", NODE_PERSISTENT, {{OP_ACQUIRE, NODE "/a", 0}}},
	{"service",
         NODE_SERVICE,
         {{OP_PUT, NODE, NODE_SERVICE}, {OP_PUT, NODE "/a", 0}, {OP_DELETE, NODE "/a", 0}}},
	{"lock, unused", NODE_LOCK, {{OP_ACQUIRE, NODE, 0}, {OP_RELEASE, NODE, 0}}},
	{"lock, held", NODE_LOCK, {{OP_ACQUIRE, NODE, 0}}},
	{"key that a Consul session holds", NODE_PERSISTENT, {{OP_KV_WRITE, KEY, 0}}},
	{"ephemeral", NODE_EPHEMERAL, {{OP_PUT, NODE, NODE_EPHEMERAL}}},
	{"leased", NODE_LEASED, {{OP_PUT, NODE, NODE_LEASED}}},
	{"ttl", NODE_TTL, {{OP_PUT, NODE, NODE_TTL}}},
	{"container",
         NODE_CONTAINER,
         {{OP_PUT, NODE, NODE_CONTAINER}, {OP_PUT, NODE "/a", 0}, {OP_DELETE, NODE "/a", 0}}},
	{"contender", NODE_CONTENDER, {{OP_ACQUIRE, PARENT, 0}}},
	{"suspect", NODE_SUSPECT, {{OP_PUT, PARENT, NODE_SERVICE}, {OP_PUT, NODE, NODE_EPHEMERAL}}},
};

static int
run_step(struct scene *scene, const struct step *step)
{
	const struct operation operation = {.op = step->op,
	                                    .path = slice_of(step->path),
	                                    .flags = step->op == OP_PUT ? OP_PARENTS : 0,
	                                    .kind = step->kind,
	                                    .lease = step->kind == NODE_LEASED ? scene->lease : 0,
	                                    .ttl_ms = step->kind == NODE_TTL ? 1000 : 0};

	return step->op == OP_KV_WRITE ? kv_do(&scene->fixture, KV_LOCK, step->path, scene->lease)
	                               : write_operation(&scene->fixture, &operation, NULL);
}

static void
open_scene(struct scene *scene, const struct kind_row *row)
{
	struct fixture *fixture = &scene->fixture;

	fixture_open(fixture);
	scene->owner.session = fixture->session;
	scene->lease = kv_session(fixture, false, 0);
	for (size_t i = 0; i < 3 && row->steps[i].op != 0; i++)
		assert_int_equal(run_step(scene, &row->steps[i]), SYNOD_OK);
	if (row->kind == NODE_SUSPECT)
		assert_int_equal(expire(fixture, &scene->owner), SYNOD_OK);
	fixture->session = join(fixture, 2).session;
	fixture->seq = 0;
	assert_int_equal(stat_of(fixture, NODE).kind, row->kind);
}

static int
run_column(struct fixture *fixture, enum column column)
{
	switch (column) {
	case WRITE: return put(fixture, NODE, "v");
	case REMOVE_DATA: return put(fixture, NODE, NULL);
	case PUT_TTL: return write_kind(fixture, OP_PUT, NODE, NODE_TTL, 0, 1000);
	case CREATE_CHILD: return create(fixture, NODE "/child");
	case LOCK: return write_node(fixture, OP_ACQUIRE, 0, NODE, NULL);
	case CONSUL_SET: return kv_do(fixture, KV_SET, KEY, 0);
	case CONSUL_ACQUIRE: return kv_do(fixture, KV_LOCK, KEY, kv_session(fixture, false, 0));
	default: return delete_node(fixture, NODE);
	}
}

static const char *
outcome(struct scene *scene, enum column column)
{
	struct fixture *fixture = &scene->fixture;
	int error = run_column(fixture, column);

	if (error != SYNOD_OK)
		return error == SYNOD_CONFLICT ? "false" : error_name(error);
	if (column == LOCK)
		return acquired(fixture).token != 0 ? "yes" : "waits";
	if (column == REMOVE_DATA || column == CREATE_CHILD || column == DELETE)
		return "yes";
	expire(fixture, &scene->owner);
	assert_int_equal(revoke_id(fixture, scene->lease, false), SYNOD_OK);
	for (uint64_t hours = 1; hours <= 3; hours++)
		collect_at(fixture, hours * 3600000);
	if (!exists(fixture, NODE))
		return "expires";
	assert_data(fixture, NODE, "v");
	return "kept";
}

static void
format_row(const struct kind_row *row, char *line, size_t size)
{
	size_t used = (size_t)snprintf(line, size, "| %s |", row->name);

	for (enum column column = WRITE; column < COLUMN_COUNT; column++) {
		struct scene scene;

		open_scene(&scene, row);
		used += (size_t)snprintf(line + used, size - used, " %s |",
		                         outcome(&scene, column));
		assert_hash_is_true(&scene.fixture);
		fixture_close(&scene.fixture);
	}
	snprintf(line + used, size - used, "\n");
}

static void
the_documented_table_matches_the_state_machine(void **state)
{
	FILE *page = fopen("docs/reference/nodes.md", "r");
	char documented[512] = "", observed[512];

	(void)state;
	assert_non_null(page);
	while (strcmp(documented, HEADING) != 0)
		assert_non_null(fgets(documented, sizeof documented, page));
	assert_non_null(fgets(documented, sizeof documented, page));
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		assert_non_null(fgets(documented, sizeof documented, page));
		format_row(&rows[i], observed, sizeof observed);
		assert_string_equal(documented, observed);
	}
	assert_int_equal(fgetc(page), '\n');
	fclose(page);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_documented_table_matches_the_state_machine),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
