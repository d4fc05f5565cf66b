/* Waits for one small call after the other. */
#include "client/cli/bench/probe.h"

#include "client/cli/util/monotonic.h"

#define PAUSE_MS 1  /* between two calls: it is to wait, not to be a load */
#define RETRY_MS 10 /* after a failure that came at once */

static int
call(const struct probe *probe)
{
	static const char value[64];

	if (probe->is_writer)
		return synod_set(probe->synod, probe->path, value, sizeof value, NULL, NULL);
	return synod_get(probe->synod, probe->path, NULL, NULL);
}

static void
note(struct probe *probe, uint64_t start_ns, uint64_t end_ns)
{
	bool is_longest = end_ns - start_ns > probe->waits.max;

	histogram_record(&probe->waits, end_ns - start_ns);
	if (!is_longest)
		return;
	probe->longest_start_ns = start_ns;
	probe->longest_end_ns = end_ns;
	if (probe->on_longest)
		probe->on_longest(probe->context, probe);
}

static void *
probe_main(void *argument)
{
	struct probe *probe = argument;
	uint64_t start_ns = monotonic_ns();

	while (!atomic_load(&probe->is_over)) {
		int error = call(probe);

		if (error) {
			probe->failures++;
			probe->error = error;
			monotonic_sleep_ms(RETRY_MS);
			continue;
		}
		note(probe, start_ns, monotonic_ns());
		monotonic_sleep_ms(PAUSE_MS);
		start_ns = monotonic_ns();
	}
	if (probe->error && monotonic_ns() - start_ns > probe->waits.max)
		note(probe, start_ns, monotonic_ns()); /* it has not come back */
	return NULL;
}

int
probe_start(struct probe *probe)
{
	return pthread_create(&probe->thread, NULL, probe_main, probe);
}

void
probe_stop(struct probe *probe)
{
	atomic_store(&probe->is_over, true);
	pthread_join(probe->thread, NULL);
}
