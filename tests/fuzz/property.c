/* The property test of the state machine (tests/property): the input is its list of steps. */
/* test: subject=namespace */
#include "tests/property/allocation.h"
#include "tests/property/run.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* A longer or heavier test case could exceed the fuzzer's limits of time and memory. */
#define STEPS_MAX 128

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const struct run_options options = {.sizes = SIZES_LIGHT};
	static bool is_initialized;
	struct run_totals totals = {0};
	size_t count = size / STEP_SIZE;

	if (!is_initialized)
		allocation_init();
	is_initialized = true;
	if (count > 0 && count <= STEPS_MAX)
		run_steps(&options, (const struct step *)bytes, count, &totals);
	return 0;
}
