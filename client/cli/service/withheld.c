/* Lists a service to find its unreadable records.  See withheld.h. */
#include "client/cli/service/withheld.h"

#include "client/cli/util/files.h"
#include "client/record/record.h"
#include "client/record/service_tally.h"

int
withheld_find(struct synod *synod, const char *service, size_t *count, char **first)
{
	const struct synod_read_options options = {
		.consistency = SYNOD_LOCAL, .with_stat = true, .with_data = true};
	struct synod_result *list = nullptr;
	char path[SERVICE_PATH_SIZE];
	int error;

	record_path(path, service, nullptr);
	error = synod_list(synod, path, &options, &list);
	*count = 0;
	for (size_t i = 0; error == SYNOD_OK && i < list->child_count; i++)
		if (record_is_withheld(&list->children[i]) && ++*count == 1)
			*first = files_join(path, list->children[i].path);
	synod_result_free(list);
	return error == SYNOD_NOT_FOUND ? SYNOD_OK : error;
}
