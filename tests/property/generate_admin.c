/* Generates administration: access rules, quotas, settings, feature levels and membership. */
#include "tests/property/generate.h"

#include <stdio.h>

#include "server/namespace/level.h"
#include "server/namespace/membership/configuration.h"
#include "shared/protocol/ensemble_settings.h"
#include "shared/protocol/quota.h"

#define FOUNDERS 3

/* Write the node at PATH, or delete it if DATA is absent. */
static void
administer(struct driver *driver, struct slice path, struct slice data)
{
	const struct operation put = {
		.op = OP_PUT, .flags = OP_PARENTS, .path = path, .data = data};
	const struct operation removal = {.op = OP_DELETE, .flags = OP_RECURSIVE, .path = path};

	driver->client = &driver->clients[0];
	driver_send_operation(driver, data.bytes != NULL ? &put : &removal);
}

static void
grant(struct driver *driver, struct slice path, const char *subject, unsigned permissions)
{
	struct buffer node = BUFFER_EMPTY;
	char text[ACCESS_TEXT_SIZE];

	access_rules_path(&node, path);
	administer(driver, buffer_slice(&node), path);
	buffer_clear(&node);
	access_rule_path(&node, path, slice_of(subject));
	administer(driver, buffer_slice(&node), slice_of(access_format(permissions, text)));
	buffer_fini(&node);
}

static void
raise_level(struct driver *driver, unsigned level)
{
	driver_propose(driver, level_command(level));
	driver->level = level;
	driver->model.is_enforced = level >= 3 || driver->options->tests_released;
	driver->group.bounds_allocation = driver->model.is_enforced;
}

static void
change_leader(struct driver *driver)
{
	driver->ballot.round++;
	driver_propose(driver, (struct command){.type = COMMAND_START, .ballot = driver->ballot});
}

void
generate_setup(struct driver *driver)
{
	change_leader(driver);
	raise_level(driver, driver->profile.level);
	if (!driver->profile.has_rules)
		return;
	grant(driver, slice_of("/"), ACCESS_EVERYONE, ACCESS_ALL & ~ACCESS_ADMIN);
	administer(driver, slice_of(ACCESS_CLOSED_PATH), slice_of(""));
}

void
act_rule(struct driver *driver)
{
	struct choice *choice = driver->choice;
	struct slice path = generate_path(driver)->path;
	const char *subject =
		ONE_TEXT_OF(choice, "alice", "bob", "staff", ACCESS_ANONYMOUS, ACCESS_EVERYONE);
	unsigned withheld =
		ACCESS_ADMIN | ONE_OF(choice, 0, ACCESS_DELETE, ACCESS_DELETE, ACCESS_READ,
	                              ACCESS_WRITE, ACCESS_CREATE, ACCESS_LOCK);

	if (!driver->profile.has_rules)
		return;
	if (one_in(choice, 4))
		withheld = one_in(choice, 2) ? ACCESS_ALL : choose(choice, ACCESS_ALL + 1);
	if (one_in(choice, 8))
		administer(driver, slice_of(ACCESS_ROLES_PATH "/staff/bob"),
		           one_in(choice, 2) ? slice_of("") : (struct slice){NULL, 0});
	else
		grant(driver, path, subject, ACCESS_ALL & ~withheld);
}

void
act_quota(struct driver *driver)
{
	struct buffer node = BUFFER_EMPTY, text = BUFFER_EMPTY;
	struct choice *choice = driver->choice;
	struct quota_limits limits = {.soft_percent = QUOTA_SOFT_PERCENT};

	limits.path = one_in(choice, 8) ? slice_of("/") : generate_path(driver)->path;
	limits.nodes = ONE_OF(choice, 1, 3, 10, 100, 100000);
	limits.bytes = ONE_OF(choice, 4, 1000, 100000, QUOTA_NONE);
	quota_path(&node, limits.path);
	if (!one_in(choice, 3))
		quota_format(&text, &limits);
	administer(driver, buffer_slice(&node), buffer_slice(&text));
	buffer_fini(&node);
	buffer_fini(&text);
}

static struct configured
member_of(unsigned id)
{
	struct configured member = {.id = id, .standing = STANDING_VOTER, .aim = STANDING_VOTER};

	snprintf(member.name, sizeof member.name, "m%u", id);
	snprintf(member.address, sizeof member.address, "192.0.2.%u:7000", id);
	return member;
}

/* Only the first such record has an effect. */
static void
record_founders(struct driver *driver)
{
	struct configuration first = {
		.version = 1, .epoch = 1, .next_id = FOUNDERS + 1, .count = FOUNDERS};
	struct command record = {.type = COMMAND_MEMBER,
	                         .member = RECORD_CONFIGURATION,
	                         .name = slice_of("configuration"),
	                         .peer_address = slice_of(""),
	                         .client_address = slice_of("")};
	struct buffer packed = BUFFER_EMPTY;

	for (unsigned i = 0; i < FOUNDERS; i++)
		first.members[i] = member_of(i + 1);
	configuration_encode(&packed, &first);
	record.disk_id = buffer_slice(&packed);
	driver_propose(driver, record);
	buffer_fini(&packed);
}

static void
change_members(struct driver *driver)
{
	struct choice *choice = driver->choice;
	const struct configured member = member_of(1 + choose(choice, 2 * FOUNDERS));
	struct operation request = {.member = slice_of(member.name),
	                            .member_id = member.id,
	                            .address = slice_of(member.address),
	                            .secret = {member.token_hash, sizeof member.token_hash}};

	record_founders(driver);
	request.aim = ONE_OF(choice, STANDING_GONE, STANDING_LEARNER, STANDING_VOTER);
	request.disk = generate_bytes(driver, DISK_ID_SIZE);
	if (one_in(choice, 4))
		request.replaced = slice_of("m1");
	request.op = ONE_OF(choice, OP_MEMBER_ADD, OP_MEMBER_CHANGE);
	driver_send_operation(driver, &request);
	request.op = ONE_OF(choice, OP_JOIN, OP_REJOIN);
	driver_send_operation(driver, &request);
	if (one_in(choice, 2))
		driver_execute(driver, &(struct input){.kind = INPUT_STOP});
}

static void
raise_revision(struct driver *driver)
{
	uint64_t target = ONE_OF(driver->choice, driver->revision + 1, driver->revision + 1000,
	                         UINT64_C(1) << 32, UINT64_C(1) << 52, UINT64_C(65) << 46,
	                         UINT64_C(66) << 46);

	driver_send_operation(driver,
	                      &(struct operation){.op = OP_REVISION_RAISE,
	                                          .at_least = around(driver->choice, target)});
}

void
act_ensemble(struct driver *driver)
{
	const char *linger = ensemble_settings[SETTING_CONTAINER_LINGER].path;

	switch (choose(driver->choice, 5)) {
	case 0: change_leader(driver); break;
	case 1: change_members(driver); break;
	case 2: raise_revision(driver); break;
	case 3:
		administer(driver, slice_of(linger),
		           slice_of(ONE_TEXT_OF(driver->choice, "1", "1000", "60000")));
		break;
	default:
		if (driver->options->released == NULL)
			raise_level(driver, LEVEL_NEWEST);
		break;
	}
}
