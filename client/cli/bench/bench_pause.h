/* What `synod bench pause` has found, for people and as JSON. */
#ifndef CLIENT_CLI_BENCH_PAUSE_H
#define CLIENT_CLI_BENCH_PAUSE_H

#include <cjson/cJSON.h>

#include "client/cli/bench/bench.h"
#include "client/cli/bench/culprit.h"

struct pause_report {
	const struct cli *cli;
	cJSON *loads; /* with --json, until the end */
	cJSON *load;  /* the last one */
};

void pause_report_begin(struct pause_report *report, const struct cli *cli);
/* One that was stopped.  LOAD: what it ran beside; NULL: the same as the one before. */
void pause_report_add(struct pause_report *report, const char *load, const struct probe *probe,
                      const struct culprit *culprit);
void pause_report_end(struct pause_report *report);

#endif
