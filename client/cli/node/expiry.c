/* Warns of writes to nodes that expire, and implements --persistent. */
#include "client/cli/node/expiry.h"

#include <inttypes.h>

#include "client/cli/node/node_state.h"
#include "client/cli/util/memory.h"
#include "client/internal/register_call.h"
#include "shared/protocol/check_nodes.h"

#define ATTEMPTS_MAX 5

bool
expiry_applies(const struct synod_stat *stat)
{
	return stat->kind != SYNOD_PERSISTENT && stat->kind != SYNOD_LOCK &&
	       stat->kind != SYNOD_SERVICE;
}

/* Return why a node of this kind cannot become persistent, or NULL. */
static const char *
obstacle(const struct synod_stat *stat)
{
	if (stat->kind == SYNOD_CONTENDER)
		return "it is a contender of a lock";
	if (stat->kind == SYNOD_SUSPECT)
		return "it is an expired instance; register it with `synod service add`";
	return stat->children > 0 ? "it has children" : NULL;
}

void
expiry_warn(const char *path, const struct synod_stat *stat)
{
	char when[96] = "after its grace period";

	if (!expiry_applies(stat))
		return;
	if (stat->kind == SYNOD_TTL)
		snprintf(when, sizeof when, "%.13g s after its last write (TTL)%s",
		         (double)stat->ttl_ms / 1000,
		         stat->children > 0 ? ", once it has no children" : "");
	else if (stat->kind == SYNOD_CONTAINER)
		snprintf(when, sizeof when, "after its last child is deleted");
	else if (stat->kind == SYNOD_CONTENDER)
		snprintf(when, sizeof when, "when the lock is released");
	else if (stat->owner != 0)
		snprintf(when, sizeof when, "with %s %" PRIu64,
		         stat->kind == SYNOD_LEASED ? "lease" : "session", stat->owner);
	cli_warn(path, "the node keeps its lifetime, and expires %s%s", when,
	         obstacle(stat) == NULL ? "\n  to keep it, use put or import with --persistent"
	                                : "");
}

static int
write_persistent(struct synod *synod, const char *path, const struct node_state *current,
                 struct synod_result **result)
{
	const struct synod_condition unchanged = {.kind = SYNOD_IF_MODIFIED,
	                                          .number = current->stat.modified};
	const struct synod_write_options options = {.conditions = &unchanged, .condition_count = 1};
	const struct register_request record = {.path = path,
	                                        .data = current->data.bytes,
	                                        .size = current->data.size,
	                                        .sets_kind = true};
	struct node_state wanted = *current;

	/* Deleting a record would delete the definitions of its checks. */
	if (check_is_record_path(slice_of(path)))
		return register_call(synod, &record, &options, result);
	wanted.stat.kind = SYNOD_PERSISTENT;
	return node_state_write(synod, path, current, &wanted, (struct synod_call){0}, result);
}

/* Return an error code, after a message unless it is SYNOD_CONFLICT. */
static int
convert(const struct cli *cli, const char *path, const struct node_state *current,
        struct synod_result *written)
{
	const char *why = !current->exists   ? "it has expired or was deleted"
	                  : current->is_held ? "a Consul session holds it"
	                                     : obstacle(&current->stat);
	struct synod_result *result = NULL;
	int error;

	if (current->exists && !expiry_applies(&current->stat))
		return SYNOD_OK;
	if (why != NULL) {
		cli_warn(path, "cannot change the node's kind: %s", why);
		return SYNOD_BAD_ARGUMENT;
	}
	error = write_persistent(cli->synod, path, current, &result);
	if (error == SYNOD_OK) {
		written->revision = result->revision;
		written->node.stat.version = result->node.stat.version;
	} else if (error != SYNOD_CONFLICT) {
		cli_fail(cli, path, error, result);
	}
	synod_result_free(result);
	return error;
}

int
expiry_remove(const struct cli *cli, const char *path, struct synod_result *written)
{
	int error = SYNOD_CONFLICT;

	for (int i = 0; i < ATTEMPTS_MAX && error == SYNOD_CONFLICT; i++) {
		struct node_state current = {0};
		struct synod_result *result = NULL;
		const struct synod_result *failure;

		node_state_read(cli->synod, path, (struct synod_call){0}, &result);
		failure = node_state_parse(&current, must(result));
		error = failure != NULL ? failure->error : convert(cli, path, &current, written);
		if (failure != NULL)
			cli_fail(cli, path, error, failure);
		node_state_fini(&current);
		synod_result_free(result);
	}
	if (error == SYNOD_OK)
		return 0;
	cli_warn(path, "the value was written, but making the node persistent failed (%s)",
	         synod_error_name(error));
	return EXIT_ERROR;
}
