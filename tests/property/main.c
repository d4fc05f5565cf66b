/* synod-property: runs seeded test cases of the state machine.  See README.md. */
#include <dlfcn.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "shared/protocol/kv_message.h"
#include "shared/protocol/op.h"
#include "tests/property/allocation.h"
#include "tests/property/shrink.h"

#define SEED_STEPS 1000
#define FILE_STEPS 2048
/* A run of this length has had time for every operation. */
#define COVERAGE_COMMANDS 30000

static const char usage[] =
	"usage: synod-property [OPTION...]\n"
	"  --first SEED      begin with this seed (default 1)\n"
	"  --seeds N         stop after N seeds (default 100 without --commands)\n"
	"  --commands N      stop after the seed that reaches N commands\n"
	"  --input FILE      run an input of the fuzzer instead\n"
	"  --keep-going      list all failing seeds, and shorten none\n"
	"  --light           omit the largest requests\n"
	"  --heavy           generate them in every seed\n"
	"  --trace           print every command\n"
	"  --compare LIBRARY compare with a release at its feature level\n"
	"  --test LIBRARY    test a release instead of this version\n";

/* Shared with the child process. */
struct campaign {
	struct run_options options;
	uint64_t first, seeds_max, commands_max;
	bool keeps_going, has_file;
	uint64_t seeds, steps_before; /* of the running test case */
	struct run_totals totals;
	struct step steps[FILE_STEPS];
	size_t step_count;
};

static _Noreturn void
reject(const char *argument, const char *reason)
{
	fprintf(stderr, "synod-property: %s: %s\n%s", argument, reason, usage);
	exit(2);
}

static uint64_t
parse_number(const char *text)
{
	char *end;
	uint64_t number = strtoull(text, &end, 10);

	if (*end != '\0' || *text == '-' || number == 0)
		reject(text, "not a positive number");
	return number;
}

static const struct replica_ops *
load_release(const char *path)
{
	void *library = dlopen(path, RTLD_NOW);
	const struct replica_ops *ops = library != NULL ? dlsym(library, "replica_ops") : NULL;

	if (ops == NULL)
		reject(path, dlerror());
	return ops;
}

static void
load_file(struct campaign *campaign, const char *path)
{
	FILE *file = fopen(path, "rb");

	if (file == NULL)
		reject(path, "cannot open the file");
	campaign->step_count = fread(campaign->steps, STEP_SIZE, FILE_STEPS, file);
	fclose(file);
	if (campaign->step_count == 0)
		reject(path, "the file has no step");
	campaign->has_file = true;
	campaign->seeds_max = 1;
}

static void
parse_options(struct campaign *campaign, int argc, char **argv)
{
	static const struct option known[] = {
		{"first", required_argument, NULL, 'f'},    {"seeds", required_argument, NULL, 's'},
		{"commands", required_argument, NULL, 'n'}, {"input", required_argument, NULL, 'i'},
		{"keep-going", no_argument, NULL, 'k'},     {"light", no_argument, NULL, 'l'},
		{"heavy", no_argument, NULL, 'h'},          {"trace", no_argument, NULL, 'v'},
		{"compare", required_argument, NULL, 'c'},  {"test", required_argument, NULL, 't'},
		{"help", no_argument, NULL, 'u'},           {0},
	};

	campaign->first = 1;
	campaign->commands_max = UINT64_MAX;
	for (int option; (option = getopt_long(argc, argv, ":", known, NULL)) != -1;) {
		switch (option) {
		case 'f': campaign->first = parse_number(optarg); break;
		case 's': campaign->seeds_max = parse_number(optarg); break;
		case 'n': campaign->commands_max = parse_number(optarg); break;
		case 'i': load_file(campaign, optarg); break;
		case 'k': campaign->keeps_going = true; break;
		case 'l': campaign->options.sizes = SIZES_LIGHT; break;
		case 'h': campaign->options.sizes = SIZES_HEAVY; break;
		case 'v': campaign->options.is_traced = true; break;
		case 'u': fputs(usage, stdout); exit(EXIT_SUCCESS);
		case 'c':
		case 't':
			campaign->options.released = load_release(optarg);
			campaign->options.tests_released = option == 't';
			break;
		default: reject(argv[optind - 1], "unknown option, or missing value");
		}
	}
	if (optind < argc)
		reject(argv[optind], "unexpected argument");
	if (campaign->seeds_max == 0)
		campaign->seeds_max = campaign->commands_max == UINT64_MAX ? 100 : UINT64_MAX;
}

static void
draw_steps(struct campaign *campaign, uint64_t seed)
{
	struct random random = random_for(seed, 0);
	uint8_t *bytes = (uint8_t *)campaign->steps;

	campaign->step_count = SEED_STEPS;
	for (size_t i = 0; i < campaign->step_count * STEP_SIZE; i++)
		bytes[i] = (uint8_t)random_next(&random);
}

static void
run_seeds(void *context)
{
	struct campaign *campaign = context;

	while (campaign->seeds < campaign->seeds_max &&
	       campaign->totals.commands < campaign->commands_max) {
		if (!campaign->has_file)
			draw_steps(campaign, campaign->first + campaign->seeds);
		campaign->seeds++;
		campaign->steps_before = campaign->totals.steps;
		run_steps(&campaign->options, campaign->steps, campaign->step_count,
		          &campaign->totals);
	}
}

/* The member and its watches answer the other requests without the state machine. */
static bool
reaches_namespace(unsigned op)
{
	enum op_class class = op_class(op);

	if (op == OP_REFUSED || op == OP_PATH_WATCH)
		return op == OP_REFUSED;
	return class == OP_CLASS_READ || class == OP_CLASS_WRITE || class == OP_CLASS_SESSION;
}

static unsigned
count_unsuccessful(const struct run_totals *totals, const struct replica_ops *released)
{
	unsigned count = 0;

	for (unsigned op = 0; op < COUNT_OF(totals->successes); op++) {
		if (released != NULL && !level_has_op(released->level, op))
			continue;
		if (reaches_namespace(op) && totals->successes[op] == 0) {
			printf("%s never succeeded: extend the generator\n", op_name(op));
			count++;
		}
	}
	for (unsigned verb = 0; verb < KV_VERBS; verb++) {
		if (totals->verb_successes[verb] == 0) {
			printf("KV verb %u never succeeded: extend the generator\n", verb);
			count++;
		}
	}
	return count;
}

int
main(int argc, char **argv)
{
	struct campaign *campaign = shared_alloc(sizeof *campaign);
	const struct run_totals *totals = &campaign->totals;
	struct failure failure;
	unsigned failures = 0;

	allocation_init();
	parse_options(campaign, argc, argv);
	while (!run_isolated(run_seeds, campaign, totals, &failure)) {
		failures++;
		printf("seed %" PRIu64 " failed after %" PRIu64 " commands: %s: %s\n",
		       campaign->first + campaign->seeds - 1, totals->commands, failure.property,
		       failure.text);
		if (!campaign->keeps_going) {
			shrink_and_print(&campaign->options, campaign->steps,
			                 1 + totals->steps - campaign->steps_before, &failure);
			return EXIT_FAILURE;
		}
	}
	if (totals->commands >= COVERAGE_COMMANDS)
		failures += count_unsuccessful(totals, campaign->options.released);
	printf("%" PRIu64 " seeds, %" PRIu64 " commands, %" PRIu64 " reads, %" PRIu64
	       " too large, %" PRIu64 " restarts, at most %" PRIu64
	       " MiB for one request; %u failed\n",
	       campaign->seeds, totals->commands, totals->reads, totals->too_large,
	       totals->restarts, (totals->allocation_peak >> 20) + 1, failures);
	return failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
