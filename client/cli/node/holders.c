/* Finds and describes the holders of a lock.  See holders.h. */
#include "client/cli/node/holders.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show_client.h"

#define VALUE_WIDTH 60

/* ---- reading ---- */

static void
add(struct holders *holders, const struct synod_node *node)
{
	holders->nodes =
		must_resize(holders->nodes, holders->count + 1, sizeof(const struct synod_node *));
	holders->nodes[holders->count++] = node;
}

int
holders_read_consul(struct synod *synod, const char *path, unsigned timeout_ms,
                    struct holders *holders)
{
	const struct synod_read_options plain = {.call.timeout_ms = timeout_ms};
	const struct synod_read_options options = {
		.call = plain.call, .with_stat = true, .with_owner = true};
	struct kv_text metadata;
	int error;

	consul_lock_path(path, &metadata);
	error = synod_list(synod, metadata.bytes, &options, &holders->key_lock);
	holders->failure = holders->key_lock;
	if (error == SYNOD_OK) {
		error = synod_get(synod, path, &plain, &holders->key);
		holders->failure = holders->key;
	}
	if (error == SYNOD_OK &&
	    consul_lock_init(&holders->consul, holders->key_lock,
	                     (struct slice){holders->key->node.data, holders->key->node.size}))
		add(holders, &holders->consul.holder);
	return consul_lock_is_absent(error) ? SYNOD_OK : error;
}

int
holders_read(struct synod *synod, const char *path, unsigned timeout_ms, struct holders *holders)
{
	const struct synod_read_options options = {.call.timeout_ms = timeout_ms,
	                                           .with_stat = true,
	                                           .with_data = true,
	                                           .with_owner = true};
	int error = synod_list(synod, path, &options, &holders->contenders);

	holders->failure = holders->contenders;
	if (error != SYNOD_OK)
		return error;
	for (size_t i = 0; i < holders->contenders->child_count; i++)
		if (holders->contenders->children[i].stat.token != 0)
			add(holders, &holders->contenders->children[i]);
	return holders->count > 0 ? SYNOD_OK
	                          : holders_read_consul(synod, path, timeout_ms, holders);
}

void
holders_fini(struct holders *holders)
{
	free(holders->nodes);
	synod_result_free(holders->contenders);
	synod_result_free(holders->key);
	synod_result_free(holders->key_lock);
}

/* ---- describing ---- */

bool
lock_is_delayed(const struct synod_stat *lock)
{
	return lock->kind == SYNOD_LOCK && lock->ttl_ms != 0;
}

const char *
holder_since(char text[HOLDER_SINCE_SIZE], const struct synod_stat *contender)
{
	uint64_t since_ms = contender_holds(contender) ? contender_granted_ms(contender)
	                                               : contender->created_ms;
	char time[UNIT_TEXT_SIZE];

	snprintf(text, HOLDER_SINCE_SIZE, "%s%.19sZ", since_ms != 0 ? "" : "<=",
	         format_time(time, since_ms != 0 ? since_ms : contender->modified_ms));
	return text;
}

static void
print_detail(FILE *out, const char *label, const char *text)
{
	if (text != NULL && text[0] != '\0')
		fprintf(out, ", %s %s", label, text);
}

char *
holders_describe(const struct holders *holders)
{
	const struct synod_node *first = holders->count > 0 ? holders->nodes[0] : NULL;
	char since[HOLDER_SINCE_SIZE], *text = NULL;
	size_t size = 0;
	FILE *out;

	if (first == NULL)
		return holders->contenders != NULL &&
		                       lock_is_delayed(&holders->contenders->node.stat)
		               ? must_copy("a lock delay is in force")
		               : NULL;
	out = must(open_memstream(&text, &size));
	fprintf(out, "%s %" PRIu64,
	        first->owner != NULL && first->owner->is_lease ? "lease" : "session",
	        first->stat.owner);
	if (first->owner != NULL) {
		print_detail(out, "client", first->owner->client_name);
		print_detail(out, "user", first->owner->user);
		print_detail(out, "address", first->owner->address);
	}
	print_detail(out, "since", holder_since(since, &first->stat));
	if (holders->count > 1)
		fprintf(out, ", and %zu more", holders->count - 1);
	fclose(out);
	return must(text);
}

static void
print_holder(const struct synod_node *holder)
{
	char *value = escape_preview(holder->data, holder->size, VALUE_WIDTH);
	char since[HOLDER_SINCE_SIZE];

	printf("holder: %s\n", holder->path);
	printf("%s: %" PRIu64 "\n",
	       holder->owner != NULL && holder->owner->is_lease ? "lease" : "session",
	       holder->stat.owner);
	if (holder->stat.token != 0)
		printf("token: %" PRIu64 "\n", holder->stat.token);
	printf("since: %s\n", holder_since(since, &holder->stat));
	show_client("", holder->owner);
	fputs("value: ", stdout);
	cli_print_name(value);
	putchar('\n');
	free(value);
}

void
holders_print(const struct cli *cli, const char *path, const struct synod_stat *lock,
              const struct holders *holders)
{
	struct json_writer json = json_output();

	if (!cli->json) {
		for (size_t i = 0; i < holders->count; i++) {
			fputs(i > 0 ? "\n" : "", stdout);
			print_holder(holders->nodes[i]);
		}
		json_fini(&json);
		return;
	}
	json_lock_begin(&json, path, lock);
	for (size_t i = 0; i < holders->count; i++)
		json_contender(&json, lock, holders->nodes[i]);
	json_lock_end(&json, lock, &(struct synod_result){0});
	json_print(&json);
}
