/* Generates paths, values, ACLs and conditions. */
#include "tests/property/generate.h"

#include "shared/base/check.h"
#include "shared/protocol/acl.h"

#define VALUE_VARIANTS 16

/* Deep paths take long, so they are chosen less often. */
const struct model_path *
generate_path(struct driver *driver)
{
	unsigned index = choose(driver->choice, driver->profile.path_count);
	unsigned depth = driver->model.paths[index].depth;

	if (depth > 16 && !one_in(driver->choice, depth / 8))
		index = 0;
	return &driver->model.paths[index];
}

struct slice
generate_bytes(struct driver *driver, size_t size)
{
	static uint8_t letters[DATA_SIZE_MAX + 1 + VALUE_VARIANTS];

	CHECK(size <= DATA_SIZE_MAX + 1);
	if (letters[0] == 0)
		for (size_t i = 0; i < sizeof letters; i++)
			letters[i] = (uint8_t)('a' + i % 26);
	return (struct slice){letters + choose(driver->choice, VALUE_VARIANTS), size};
}

/* The sizes around 850 bytes are those at which a value leaves its row. */
struct slice
generate_value(struct driver *driver)
{
	struct choice *choice = driver->choice;
	size_t size = choose(choice, 4);

	if (driver->profile.is_heavy && one_in(choice, 12))
		size = around(choice, DATA_SIZE_MAX);
	else if (one_in(choice, 16))
		size = around(choice, ONE_OF(choice, 98, 98, 512, 846, 848, 4096, 16384));
	return generate_bytes(driver, size);
}

void
generate_acl(struct driver *driver, struct buffer *out)
{
	static const char *const subjects[][2] = {
		{ACL_WORLD, ACL_ANYONE}, {ACL_IP, "192.0.2.0/31"}, {ACL_AUTH, ""}};
	struct choice *choice = driver->choice;
	uint64_t count = one_in(choice, 100) ? around(choice, ACL_ENTRIES_MAX) : choose(choice, 3);

	if (count == 0) {
		pack_raw(out, acl_open());
		return;
	}
	pack_array(out, (uint32_t)count);
	for (uint64_t i = 0; i < count; i++) {
		const char *const *subject =
			subjects[i == 0 ? 0 : choose(choice, COUNT_OF(subjects))];
		uint32_t withheld =
			one_in(choice, 4) ? choose(choice, ACL_ALL + 1) : 1U << choose(choice, 6);

		acl_entry_encode(out, &(struct acl_entry){ACL_ALL & ~withheld, slice_of(subject[0]),
		                                          slice_of(subject[1])});
	}
}

/* Return the number that makes a condition of KIND true, or a guess. */
static uint64_t
present_number(uint8_t kind, const struct node_view *node)
{
	switch (kind) {
	case CONDITION_EXISTS: return node->exists;
	case CONDITION_VERSION:
	case CONDITION_VERSION_32: return node->version;
	case CONDITION_CREATED: return node->created;
	case CONDITION_MODIFIED: return node->modified;
	case CONDITION_OWNER: return node->owner;
	case CONDITION_CHILDREN: return node->children;
	case CONDITION_TOKEN: return node->holders[0].token;
	default: return 0;
	}
}

void
generate_condition(struct driver *driver, struct condition *condition)
{
	struct choice *choice = driver->choice;
	const struct model_path *target = generate_path(driver);
	uint8_t kind = (uint8_t)(1 + choose(choice, CONDITION_ACL_VERSION));

	*condition = (struct condition){.kind = kind,
	                                .relation = RELATION_EQUAL,
	                                .path = target->path,
	                                .number = present_number(kind, &target->node)};
	if (kind == CONDITION_DATA) {
		condition->relation += choose(choice, 2);
		condition->data = generate_value(driver);
	} else if (kind != CONDITION_EXISTS && kind != CONDITION_TOKEN && one_in(choice, 4)) {
		condition->relation += choose(choice, RELATION_GREATER);
		condition->number = ONE_OF(choice, 0, 1, UINT64_MAX);
	}
}
