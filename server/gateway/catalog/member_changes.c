/* Compares each list of members with the previous one, and writes until the change is stored. */
#include "server/gateway/catalog/member_changes.h"

#include <stdio.h>
#include <string.h>

#define RETRY_MS         1000
#define WRITE_TIMEOUT_MS 5000

static void
describe(const struct catalog_members *members, char text[MEMBER_CHANGES_SIZE])
{
	text[0] = '\0';
	for (size_t i = 0; i < members->count; i++) {
		const struct catalog_member *member = &members->rows[i];
		size_t used = strlen(text);

		if (!member->is_reachable)
			snprintf(text + used, MEMBER_CHANGES_SIZE - used, "%s%s\n", member->name,
			         member->is_host_alive ? "" : " and its host");
	}
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct member_changes *changes = context;

	changes->is_writing = false;
	changes->is_due |= result->error != SYNOD_OK;
}

static void
start_write(struct member_changes *changes, struct synod *synod)
{
	const struct synod_write_options options = {
		.call = {.done = on_written, .context = changes, .timeout_ms = WRITE_TIMEOUT_MS},
		.make_parents = true,
	};
	char text[MEMBER_CHANGES_SIZE];

	describe(changes->seen, text);
	changes->is_writing = synod != NULL && synod_put(synod, MEMBER_CHANGES_PATH, text,
	                                                 strlen(text), &options, NULL) == SYNOD_OK;
	changes->is_due = !changes->is_writing;
}

void
member_changes_turn(struct member_changes *changes, const struct catalog_members *members,
                    const char *stored, struct member_client *client)
{
	char text[MEMBER_CHANGES_SIZE];

	if (changes->seen == NULL) {
		describe(members, text);
		changes->is_due = strcmp(text, stored) != 0;
	} else if (changes->seen != members) {
		changes->is_due |= !catalog_members_equal(changes->seen, members);
	}
	catalog_item_retain(&members->item);
	member_changes_fini(changes);
	changes->seen = members;
	if (!changes->is_due || changes->is_writing || client->loop->now_ms < changes->retry_ms)
		return;
	changes->retry_ms = client->loop->now_ms + RETRY_MS;
	start_write(changes, member_client_synod(client));
}

void
member_changes_fini(struct member_changes *changes)
{
	if (changes->seen != NULL)
		catalog_item_release(&changes->seen->item);
	changes->seen = NULL;
}
