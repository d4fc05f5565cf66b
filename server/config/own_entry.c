/* Looks this member's entry in `peers` up among those that it has used. */
#include "server/config/own_entry.h"

#include "server/storage/used_peers.h"

bool
own_entry_is_new(const struct config *config)
{
	struct used_peers used;

	used_peers_read(disk_real(), config->data, &used);
	return config->peers[0] != '\0' && config->self > 0 &&
	       !used_peers_has(&used, config->name, config->members[config->self - 1].address);
}
