/* What `synod bench pause` has found, for people and as JSON. */
#ifndef CLIENT_CLI_BENCH_PAUSE_H
#define CLIENT_CLI_BENCH_PAUSE_H

#include "client/cli/bench/bench.h"
#include "client/cli/bench/culprit.h"
#include "client/cli/util/json.h"

struct pause_report {
	const struct cli *cli;
	struct json_writer json; /* with --json, printed at the end */
};

void pause_report_begin(struct pause_report *report, const struct cli *cli);
/* Add the stopped probes of one load: first the writer with the name of the LOAD, then the reader
 * with NULL. */
void pause_report_add(struct pause_report *report, const char *load, const struct probe *probe,
                      const struct culprit *culprit);
void pause_report_end(struct pause_report *report);

#endif
