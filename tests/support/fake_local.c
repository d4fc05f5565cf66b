/* Starts and ends fake members on this machine. */
#include "tests/support/fake_local.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

void
fake_local_start(struct fake_local *local, unsigned member_count)
{
	CHECK(member_count <= FAKE_LOCAL_MEMBERS_MAX);
	local->transport = transport_nng_new();
	local->ensemble = fake_ensemble_new();
	local->member_count = member_count;
	for (unsigned i = 0; i < member_count; i++)
		local->members[i] = fake_member_new(local->ensemble, local->transport, clock_real(),
		                                    ACTOR_STRAND);
}

struct synod *
fake_local_open(struct fake_local *local, bool own_loop)
{
	char endpoints[100 * FAKE_LOCAL_MEMBERS_MAX] = "";
	const struct synod_options options = {.endpoints = endpoints, .own_loop = own_loop};
	struct synod *synod;

	for (unsigned i = 0; i < local->member_count; i++)
		snprintf(endpoints + strlen(endpoints), sizeof endpoints - strlen(endpoints),
		         "%s%s", i > 0 ? "," : "", fake_member_address(local->members[i]));
	CHECK(synod_open(&options, &synod) == SYNOD_OK);
	return synod;
}

void
fake_local_await_end(struct fake_local *local)
{
	bool has_ended = false;

	while (!has_ended) {
		usleep(1000);
		pthread_mutex_lock(&local->ensemble->lock);
		has_ended = local->ensemble->sessions[0].has_ended;
		pthread_mutex_unlock(&local->ensemble->lock);
	}
}

void
fake_local_stop(struct fake_local *local, struct synod *synod)
{
	synod_close(synod);
	for (unsigned i = 0; i < local->member_count; i++) {
		fake_member_stop(local->members[i]);
		fake_member_free(local->members[i]);
	}
	fake_ensemble_free(local->ensemble);
	local->transport->ops->free(local->transport);
}
