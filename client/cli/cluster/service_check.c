/* Finds drained hosts, drained instances and kept services. */
#include "client/cli/cluster/service_check.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/service/host_reader.h"
#include "client/cli/util/memory.h"
#include "client/record/usable.h"

/* Free FOUND. */
static void
add_note(struct diagnosis *diagnosis, const char *subject, const char *check, const char *advice,
         char *found)
{
	diagnosis_advise(diagnosis, subject, check, advice, found);
	free(found);
}

static void
check_host(const struct host *host, struct diagnosis *diagnosis)
{
	const char *reason = host_reason(host);

	if (host_has_silent_agent(host))
		diagnosis_advise(diagnosis, host->identity.name, "agent",
		                 "start synod-agent there, or use `synod host remove` if the "
		                 "machine is gone",
		                 "the host's agent is silent");
	if (host_is_drained(host))
		add_note(diagnosis, host->identity.name, "drain",
		         host_has_agent(host) ? "end it with `synod host undrain`"
		                              : "end it with `synod host undrain`, also if the "
		                                "machine is gone: it applies "
		                                "to the next machine at that address",
		         must_format("the host is drained%s%s", reason[0] != '\0' ? ": " : "",
		                     reason));
}

static bool
uses_kept(struct cli *cli, const char *service, struct service_counts counts)
{
	char *path = must_format(SERVICES_PATH "/%s", service);
	struct synod_result *found = NULL;
	bool exists = synod_stat(cli->synod, path, NULL, &found) == SYNOD_OK;
	struct brake_setting brake = brake_setting_of(exists ? &found->node.stat : NULL);

	synod_result_free(found);
	free(path);
	return service_uses_kept(counts, brake);
}

/* Check the service of the instance at *AT, and advance past its instances. */
static void
check_service(struct cli *cli, const struct host_list *list, size_t *at,
              struct diagnosis *diagnosis)
{
	const char *service = list->instances[*at]->service;
	struct service_counts counts = {0};
	size_t draining = 0;

	for (; *at < list->instance_count && strcmp(list->instances[*at]->service, service) == 0;
	     ++*at) {
		const struct synod_instance *instance = &list->instances[*at]->instance;

		service_counts_add(&counts, instance_liveness(instance), instance->is_suspect, 1);
		draining += instance->health == SYNOD_DRAINING;
	}
	if (draining > 0)
		add_note(
			diagnosis, service, "drain",
			"`synod service show` lists them, and `synod service undrain` ends a drain",
			must_format("instances are draining: %zu of %zu", draining,
		                    counts.instances));
	if (counts.kept > 0 && uses_kept(cli, service, counts))
		add_note(diagnosis, service, "kept",
		         "they may be dead: check them, and the network between them and the "
		         "members",
		         must_format("lookups return silent instances: %zu silent, %zu healthy",
		                     counts.kept, counts.healthy));
}

void
service_check_run(struct cli *cli, struct diagnosis *diagnosis)
{
	struct host_reader reader = {0};

	if (host_reader_read_records(cli, &reader) == 0) {
		for (size_t i = 0; i < reader.list.count; i++)
			check_host(reader.list.hosts[i], diagnosis);
		for (size_t at = 0; at < reader.list.instance_count;)
			check_service(cli, &reader.list, &at, diagnosis);
	} else {
		diagnosis_advise(diagnosis, "ensemble", "drain", "try again",
		                 "the services could not be read");
	}
	host_reader_fini(&reader);
}
