/* Finds drained hosts, drained instances, and services that are down or kept. */
#include "client/cli/cluster/service_check.h"

#include <stdlib.h>

#include "client/cli/service/host_reader.h"
#include "client/cli/util/memory.h"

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

/* Instances that start or drain are no failure, because every restart has them. */
static void
check_down(const struct host_service *service, struct diagnosis *diagnosis)
{
	const struct service_tally *tally = &service->tally;
	size_t starting = instance_counts_column(&tally->states, INSTANCE_STARTING);
	size_t draining = instance_counts_column(&tally->states, INSTANCE_DRAINING);

	if (service->has_hidden || !service_is_down(tally->counts, service->is_lost))
		return;
	if (tally->counts.instances == 0)
		diagnosis_add(
			diagnosis, service->name, "service",
			"start it again, or use `synod service remove` if it is gone for good",
			"the service is down: its last instance has crashed or expired");
	else if (tally->states.all[INSTANCE_MALFORMED] == tally->counts.instances)
		diagnosis_advise(diagnosis, service->name, "service",
		                 "`synod service show` says why; ignore this if the nodes hold "
		                 "other data",
		                 "none of its nodes is a valid record of an instance");
	else if (starting + draining < tally->counts.instances)
		diagnosis_add(diagnosis, service->name, "service",
		              "`synod service show` says what is wrong with each instance",
		              "the service is down: no instance is healthy");
	else if (starting > 0) /* drains have their own notes */
		diagnosis_advise(diagnosis, service->name, "service",
		                 "`synod service show` lists them",
		                 "the service is down: no instance has finished starting");
}

static void
check_service(const struct host_service *service, struct diagnosis *diagnosis)
{
	const struct service_tally *tally = &service->tally;
	size_t draining = instance_counts_column(&tally->states, INSTANCE_DRAINING);

	check_down(service, diagnosis);
	/* A host's drain has a note of its own. */
	if (tally->drained > 0)
		add_note(
			diagnosis, service->name, "drain",
			"`synod service show` lists them, and `synod service undrain` ends a drain",
			must_format("instances are draining: %zu of %zu%s", draining,
		                    tally->counts.instances,
		                    draining > tally->drained ? ", including those on drained hosts"
		                                              : ""));
	if (tally->counts.kept > 0 && service_uses_kept(tally->counts, service->brake))
		add_note(diagnosis, service->name,
		         service_tally_keeps(tally, service->brake) ? "kept" : "silent",
		         "they may be dead: check them, and the network between them and the "
		         "members",
		         must_format("lookups return silent instances: %zu silent, %zu healthy",
		                     tally->counts.kept, tally->counts.healthy));
}

void
service_check_run(struct cli *cli, struct diagnosis *diagnosis)
{
	struct host_reader reader = {0};

	if (host_reader_read_records(cli, &reader) == 0) {
		for (size_t i = 0; i < reader.list.count; i++)
			check_host(reader.list.hosts[i], diagnosis);
		for (size_t i = 0; i < reader.service_count; i++)
			check_service(&reader.services[i], diagnosis);
	} else {
		diagnosis_advise(diagnosis, "ensemble", "drain", "try again",
		                 "the services could not be read");
	}
	host_reader_fini(&reader);
}
