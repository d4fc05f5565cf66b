/* Reads the records in which client/record/instance_id.h looks an instance up. */
#include "client/cli/service/instance_lookup.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/service/offer.h"
#include "client/cli/util/memory.h"
#include "client/record/instance_id.h"
#include "shared/protocol/hosts.h"

struct decoded_record
must_decode(const struct synod_node *node)
{
	struct decoded_record decoded;

	if (!record_decode_node(node->path, node, &decoded))
		must(NULL);
	return decoded;
}

/* Return the number of instances with this Consul ID, and store the ID of the last. */
static size_t
search(struct cli *cli, const char *service, const char *word, char id[INSTANCE_ID_SIZE])
{
	const struct synod_read_options options = {.with_stat = true, .with_data = true};
	struct synod_result *list = NULL;
	char path[SERVICE_PATH_SIZE];
	size_t count = 0;

	record_path(path, service, NULL);
	if (synod_list(cli->synod, path, &options, &list) == SYNOD_OK &&
	    !instance_id_find(list, word, id, &count))
		must(NULL);
	synod_result_free(list);
	return count;
}

int
instance_lookup(struct cli *cli, const char *service, const char *word, char id[INSTANCE_ID_SIZE])
{
	char path[SERVICE_PATH_SIZE], *problem, *hint;
	bool is_name = record_name_can_exist(word);
	int code = cli_open(cli);
	size_t count;

	if (code != 0)
		return code;
	snprintf(id, INSTANCE_ID_SIZE, "%s", word);
	record_path(path, service, word);
	if (is_name && synod_stat(cli->synod, path, NULL, NULL) != SYNOD_NOT_FOUND)
		return 0;
	count = search(cli, service, word, id);
	if (count <= 1)
		return count == 1 || is_name ? 0 : check_discovery_name(cli, "an instance", word);
	problem = must_format("%zu instances have this Consul ID", count);
	hint = must_format("give the ID in the first column of `synod service show %s`", service);
	code = cli_refuse(word, SYNOD_BAD_ARGUMENT, problem, hint);
	free(problem);
	free(hint);
	return code;
}

bool
instance_has_agent(struct cli *cli, const char *path)
{
	struct synod_result *result = NULL;
	bool has_agent =
		synod_get(cli->synod, path, NULL, &result) == SYNOD_OK &&
		host_record_is_of_agent((struct slice){result->node.data, result->node.size});

	synod_result_free(result);
	return has_agent;
}
