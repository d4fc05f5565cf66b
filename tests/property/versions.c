/* Keeps, reads and forgets versions.  An old read must show what the model saw at that revision. */
#include "shared/base/error.h"
#include "shared/protocol/fields.h"
#include "tests/property/generate.h"

struct sighting {
	uint64_t revision;
	unsigned path;
	bool is_persistent; /* or a lock */
	uint64_t modified, version, value;
};

void
versions_observe(struct driver *driver)
{
	for (unsigned i = 0; i < driver->model.path_count; i++) {
		const struct node_view *node = &driver->model.paths[i].node;
		const struct sighting sighting = {
			driver->revision,
			i,
			node->exists && (node->kind == NODE_PERSISTENT || node->kind == NODE_LOCK),
			node->modified,
			node->version,
			node->value};

		buffer_append(&driver->sightings, &sighting, sizeof sighting);
	}
}

static struct sighting
draw_sighting(struct driver *driver)
{
	const struct sighting *all = (const struct sighting *)driver->sightings.bytes;
	size_t count = driver->sightings.size / sizeof *all;
	size_t age = choose(driver->choice, ONE_OF(driver->choice, 20, 200, 2000));

	return all[count - 1 - (age % count)];
}

static bool
shows(struct slice result, const struct sighting *sighting)
{
	struct cursor cursor;

	cursor_init(&cursor, result);
	cursor_array(&cursor);
	cursor_array(&cursor);
	struct fields fields = fields_enter(&cursor, 9);

	field_string(&fields);
	field_u64(&fields);
	uint64_t value = value_digest(field_binary(&fields));

	field_u64(&fields);
	return sighting->is_persistent && value == sighting->value &&
	       field_u64(&fields) == sighting->modified && field_u64(&fields) == sighting->version;
}

/* A node without data may be an implicit parent, which has no versions. */
static void
check_old_read(struct driver *driver)
{
	const struct sighting sighting = draw_sighting(driver);
	const struct model_path *at = &driver->model.paths[sighting.path];
	struct outcome outcome =
		driver_send_operation(driver, &(struct operation){.op = OP_READ_AT,
	                                                          .flags = OP_WITH_DATA,
	                                                          .path = at->path,
	                                                          .as_of = sighting.revision});

	if (!at->is_checked)
		return;
	if (outcome.error == SYNOD_OK ? !shows(outcome.result, &sighting)
	                              : outcome.error == SYNOD_NOT_FOUND &&
	                                        sighting.is_persistent && sighting.value != 0)
		property_fail("versions", "path %u had another state in revision %llu",
		              sighting.path, (unsigned long long)sighting.revision);
}

static void
send_guarded(struct driver *driver, const struct operation *unchanged)
{
	struct buffer body = {};

	pack_array(&body, 2);
	pack_array(&body, 0);
	pack_array(&body, 1);
	pack_array(&body, 2);
	pack_u64(&body, OP_UNCHANGED);
	operation_encode(&body, unchanged, nullptr);
	driver_send(driver, OP_TXN, &body);
}

void
act_versions(struct driver *driver)
{
	struct choice *choice = driver->choice;

	if (!level_has_op(driver->level, OP_KEEP))
		return;
	struct operation operation = {.op = ONE_OF(choice, OP_READ_AT, OP_READ_AT, OP_VERSIONS,
	                                           OP_REVISION_AT, OP_SCOPES, OP_UNCHANGED, OP_KEEP,
	                                           OP_KEEP, OP_FORGET)};

	operation.path = one_in(choice, 3) ? slice_of("/") : generate_path(driver)->path;
	operation.flags = choose(choice, OP_FLAGS_KNOWN + 1) & op_row(operation.op)->flags;
	operation.from = operation.as_of = draw_sighting(driver).revision;
	operation.limit = choose(choice, 3);
	operation.time_ms = ONE_OF(choice, 0, UINT64_MAX);
	operation.size_bytes = ONE_OF(choice, 0, 4096, 4096, 30000, 64 << 20, 64 << 20);
	operation.is_newest_first = operation.only_differences = one_in(choice, 2);
	for (unsigned i = 0; i < 4; i++)
		check_old_read(driver);
	if (operation.op == OP_UNCHANGED)
		send_guarded(driver, &operation);
	else
		driver_send_operation(driver, &operation);
}
