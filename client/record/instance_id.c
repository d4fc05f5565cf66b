/* Looks an instance up by its own ID, and then by its ID in Consul's API. */
#include "client/record/instance_id.h"

#include <stdio.h>
#include <string.h>

#include "client/record/check_result.h"

static bool
has_consul_id(const struct decoded_record *decoded, const char *word)
{
	const char *id = nonempty_or(decoded->consul.id, NULL);

	return decoded->is_well_formed && id != NULL && strcmp(id, word) == 0 &&
	       !instance_is_dormant(&decoded->record->instance);
}

bool
instance_id_find(const struct synod_result *listing, const char *word, char id[INSTANCE_ID_SIZE],
                 size_t *count)
{
	*count = 0;
	for (size_t i = 0; i < listing->child_count; i++) {
		const struct synod_node *node = &listing->children[i];
		struct decoded_record decoded;

		if (!record_name_can_exist(node->path))
			continue;
		if (strcmp(node->path, word) == 0) {
			snprintf(id, INSTANCE_ID_SIZE, "%s", word);
			*count = 1;
			break;
		}
		if (!record_decode_node(node->path, node, &decoded))
			return false;
		if (has_consul_id(&decoded, word)) {
			snprintf(id, INSTANCE_ID_SIZE, "%s", node->path);
			++*count;
		}
		decoded_record_fini(&decoded);
	}
	return true;
}
