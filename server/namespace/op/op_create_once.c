/*
 * CREATE_ONCE: a sequential CREATE with an idempotency key, from feature level 2 on.
 *
 * The command also creates the node /idempotency/HASH, with a time to live of one day.  HASH covers
 * the user, the name prefix and the key, and the data is the number that was appended to the
 * prefix.  A repeated command finds that node and returns the first result, whatever has happened
 * to the created node, its conditions and the history since.  The user needs no permission on
 * /idempotency.
 *
 * Release 0.2.0 stored the same kind of node, with no user in the hash and no data.  For such a key
 * the result is EXISTS.
 */
#include <sodium.h>
#include <string.h>

#include "server/namespace/access/permission.h"
#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define KEYS_PATH     "/idempotency/"
#define KEPT_MS       86400000
#define HASH_BYTES    16
#define KEY_PATH_SIZE (sizeof KEYS_PATH + 2 * (size_t)HASH_BYTES)
#define DIGITS_MAX    20 /* of a sequence number */

/* A prefix begins with a slash and a user name has none, so the hashed input is unambiguous. */
static struct slice
key_path(char path[KEY_PATH_SIZE], struct slice user, const struct operation *operation)
{
	static const uint8_t separator = 0;
	uint8_t hash[HASH_BYTES];
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof hash);
	if (user.size > 0)
		crypto_generichash_update(&state, user.bytes, user.size);
	crypto_generichash_update(&state, operation->path.bytes, operation->path.size);
	crypto_generichash_update(&state, &separator, 1);
	crypto_generichash_update(&state, operation->key.bytes, operation->key.size);
	crypto_generichash_final(&state, hash, sizeof hash);
	memcpy(path, KEYS_PATH, sizeof KEYS_PATH);
	sodium_bin2hex(path + sizeof KEYS_PATH - 1, 2 * sizeof hash + 1, hash, sizeof hash);
	return slice_of(path);
}

/* Users with permission on /idempotency can write anything there. */
static bool
is_number(const struct namespace *namespace, struct slice data)
{
	bool has_letter = level_has(namespace->level, RULE_SORTED_ITEM_NAMES) && data.size > 11 &&
	                  data.bytes[0] == 'a' + data.size - 12; /* see recipe_nodes.h */

	for (size_t i = has_letter; i < data.size; i++)
		if (data.bytes[i] < '0' || data.bytes[i] > '9')
			return false;
	return data.size > 0 && data.size <= DIGITS_MAX;
}

static int
refuse_used(struct answer *answer)
{
	return answer_error(answer, SYNOD_EXISTS,
	                    "the idempotency key was used, but its result was not recorded");
}

/* Answer with the result that the node KEY has recorded. */
static int
repeat(struct namespace *namespace, const struct operation *operation, const struct node *key,
       struct answer *answer)
{
	const struct node_stat stat = {.created = key->stat.created,
	                               .modified = key->stat.created,
	                               .created_ms = key->stat.created_ms,
	                               .modified_ms = key->stat.created_ms};
	struct buffer *name = &namespace->name;
	struct slice number = node_data(key);

	if (!is_number(namespace, number))
		return refuse_used(answer);
	buffer_clear(name);
	buffer_append(name, operation->path.bytes, operation->path.size);
	buffer_append(name, number.bytes, number.size);
	CHECK(!name->failed);
	if (!permission_check_new(namespace, operation, buffer_slice(name), answer))
		return SYNOD_OK;
	pack_array(answer->result, 4);
	pack_u64(answer->result, stat.version);
	pack_string(answer->result, buffer_slice(name));
	if ((operation->flags & OP_WITH_STAT) != 0)
		stat_encode(answer->result, &stat);
	else
		pack_nil(answer->result);
	pack_nil(answer->result);
	return SYNOD_OK;
}

/* Create the node and the one at PATH for its key, or neither. */
static int
create_both(struct namespace *namespace, const struct operation *operation, struct slice path,
            struct answer *answer)
{
	static const struct operation with_parents = {.flags = OP_PARENTS};
	static const struct node_life life = {.kind = NODE_TTL, .ttl_ms = KEPT_MS};
	uint8_t digits[DIGITS_MAX];
	struct node *key;
	size_t size;
	int error = parent_check(namespace, &with_parents, path, answer);

	if (error == SYNOD_OK && answer->error != SYNOD_OK)
		answer->why = "/idempotency cannot have children: delete that node";
	if (error == SYNOD_OK && answer->error == SYNOD_OK)
		error = op_create(namespace, operation, answer);
	if (error != SYNOD_OK || answer->error != SYNOD_OK)
		return error;
	/* op_create() has left the chosen name in namespace->name. */
	size = namespace->name.size - operation->path.size;
	CHECK(size <= sizeof digits);
	memcpy(digits, namespace->name.bytes + operation->path.size, size);
	return create_with_parents(namespace, path, stored_verbatim((struct slice){digits, size}),
	                           &life, &key);
}

int
op_create_once(struct namespace *namespace, const struct operation *operation,
               struct answer *answer)
{
	char text[KEY_PATH_SIZE], old_text[KEY_PATH_SIZE];
	struct node *key;
	struct slice path;
	int error;

	if (!level_has_op(namespace->level, OP_CREATE_ONCE))
		return answer_error(answer, SYNOD_UNSUPPORTED, NULL);
	if ((operation->flags & OP_SEQUENTIAL) == 0 || operation->key.size == 0)
		return answer_error(answer, SYNOD_BAD_ARGUMENT,
		                    "an idempotent create needs a key and the flag SEQUENTIAL");
	path = key_path(text, namespace->user, operation);
	error = node_find(namespace, path, &key);
	if (error != SYNOD_OK)
		return error;
	if (key != NULL)
		return repeat(namespace, operation, key, answer);
	error = node_find(namespace, key_path(old_text, (struct slice){NULL, 0}, operation), &key);
	if (error != SYNOD_OK)
		return error;
	if (key != NULL && node_data(key).size == 0)
		return refuse_used(answer);
	if (namespace->safety.space != COMMAND_SPACE_AMPLE) /* the leader has removed the data */
		return answer_error(answer, SYNOD_NO_SPACE, NULL);
	return create_both(namespace, operation, path, answer);
}
