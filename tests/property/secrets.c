/*
 * Checks two ways to a secret that are closed from feature level 8 on: a rule of the catalog must
 * not open a key below services/, and a client that an ACL binds must not enable access control.
 */
#include "shared/base/error.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/kv_message.h"
#include "tests/property/generate.h"

#define USER "dave"

/* Return false if a quota or a budget of this seed has refused the write. */
static bool
write_as_admin(struct driver *driver, struct operation operation)
{
	int error = driver_send_operation(driver, &operation).error;

	return error == SYNOD_OK || (error == SYNOD_NOT_FOUND && operation.op == OP_DELETE);
}

static bool
put(struct driver *driver, struct slice path, const char *text)
{
	return write_as_admin(driver, (struct operation){.op = OP_PUT,
	                                                 .flags = OP_PARENTS,
	                                                 .path = path,
	                                                 .data = slice_of(text)});
}

static bool
delete_tree(struct driver *driver, const char *path)
{
	return write_as_admin(
		driver,
		(struct operation){.op = OP_DELETE, .flags = OP_RECURSIVE, .path = slice_of(path)});
}

static bool
grant(struct driver *driver, const char *path)
{
	struct buffer rules = BUFFER_EMPTY, rule = BUFFER_EMPTY;
	bool is_done;

	access_rules_path(&rules, slice_of(path));
	access_rule_path(&rule, slice_of(path), slice_of(USER));
	is_done = put(driver, buffer_slice(&rules), path) &&
	          put(driver, buffer_slice(&rule), "read,write,create,delete");
	buffer_fini(&rules);
	buffer_fini(&rule);
	return is_done;
}

/* Send OPERATION as the first write of a new session of USER. */
static int
write_as_user(struct driver *driver, uint8_t number, const struct operation *operation)
{
	const uint8_t secret[32] = {CLIENTS + 2, number};
	struct command command = {.type = COMMAND_CLIENT, .op = OP_SESSION_OPEN};
	struct buffer body = BUFFER_EMPTY;
	int error;

	request_body_encode(&body, &(struct operation){.op = OP_SESSION_OPEN,
	                                               .secret = {secret, sizeof secret},
	                                               .user = slice_of(USER)});
	command.body = buffer_slice(&body);
	command.session = driver_propose(driver, command).opened;
	buffer_clear(&body);
	operation_encode(&body, operation, NULL);
	command.op = operation->op;
	command.seq = 1;
	command.body = buffer_slice(&body);
	error = driver_propose(driver, command).error;
	buffer_fini(&body);
	return error;
}

static void
try_catalog_rule(struct driver *driver)
{
	static const char *const paths[] = {"/services", "/services/web", "/consul", "/consul/kv"};
	const struct kv_operation set = {
		.verb = KV_SET, .key = slice_of("services/web/secret"), .value = slice_of("v")};
	struct buffer packed = BUFFER_EMPTY;
	int error;

	if (!delete_tree(driver, ACCESS_RULES_PATH) ||
	    !grant(driver, paths[choose(driver->choice, 4)]) ||
	    !put(driver, slice_of(ACCESS_CLOSED_PATH), ""))
		return;
	kv_request_encode(&packed, &(struct kv_request){.count = 1}, &set);
	error = write_as_user(driver, 0,
	                      &(struct operation){.op = OP_KV_WRITE,
	                                          .path = slice_of("/"),
	                                          .key = buffer_slice(&packed)});
	buffer_fini(&packed);
	if (error == SYNOD_OK && level_has(driver->level, RULE_KV_APART_FROM_CATALOG))
		property_fail("secret", "a rule of the catalog opens a key below services/");
}

static void
try_enabling(struct driver *driver)
{
	const struct acl_entry entry = {ACL_ALL, slice_of("ip"), slice_of("192.0.2.1")};
	const struct operation enable = {.op = OP_PUT,
	                                 .flags = OP_PARENTS,
	                                 .path = slice_of(ACCESS_CLOSED_PATH),
	                                 .data = slice_of("")};
	struct buffer acl = BUFFER_EMPTY;
	bool is_hidden;

	pack_array(&acl, 1);
	acl_entry_encode(&acl, &entry);
	is_hidden =
		delete_tree(driver, ACCESS_CLOSED_PATH) &&
		write_as_admin(driver, (struct operation){.op = OP_CREATE,
	                                                  .flags = OP_WITH_ACL,
	                                                  .path = slice_of("/" USER "-cannot-read"),
	                                                  .acl = buffer_slice(&acl)});
	buffer_fini(&acl);
	if (choose(driver->choice, 2) == 0) /* the history keeps the node */
		delete_tree(driver, "/" USER "-cannot-read");
	if (is_hidden && write_as_user(driver, 1, &enable) == SYNOD_OK &&
	    level_has(driver->level, RULE_ACLS_NEED_ACCESS_KEY))
		property_fail("secret", "a client that an ACL binds has enabled access control");
}

void
act_secrets(struct driver *driver)
{
	driver->client = &driver->clients[0];
	driver->space = COMMAND_SPACE_AMPLE;
	if (!level_has_op(driver->level, OP_KV_WRITE))
		return;
	try_catalog_rule(driver);
	try_enabling(driver);
}
