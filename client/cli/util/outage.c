/* Reports the start and the end of an outage. */
#include "client/cli/util/outage.h"

#include "client/cli/util/monotonic.h"
#include "client/cli/util/units.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"

#define PROBLEM_SIZE 512

/* The library leaves a member without a quorum after a moment, so connecting ends no outage. */
#define CURRENT_AFTER_MS 5000

void
outage_init(struct outage *outage, const struct cli *cli, const char *subject)
{
	*outage = (struct outage){.cli = cli, .subject = subject, .begun_ns = monotonic_ns()};
}

void
outage_note_waiting(struct outage *outage)
{
	char problem[PROBLEM_SIZE] = "";

	if (outage->has_warned_waiting ||
	    monotonic_ns() - outage->begun_ns < OUTAGE_AFTER_MS * NANOSECONDS_PER_MS)
		return;
	outage->has_warned_waiting = true;
	synod_problem(outage->cli->synod, problem, sizeof problem);
	cli_warn(outage->subject, "no response from the ensemble yet; endpoints: %s",
	         problem[0] ? problem : cli_endpoints(outage->cli));
}

bool
outage_note_stale(struct outage *outage, uint64_t age_ms, int error)
{
	char problem[PROBLEM_SIZE] = "", since[UNIT_TEXT_SIZE];

	outage->heard_ns = 0;
	if (outage->is_stale)
		return false;
	outage->is_stale = true;
	outage->old_ms = clock_wall_ms(clock_real()) - age_ms;
	synod_problem(outage->cli->synod, problem, sizeof problem);
	if (error != SYNOD_OK)
		snprintf(problem, sizeof problem, "%s", synod_error_text(error));
	cli_warn(outage->subject, "results are stale, last updated %s: %s",
	         format_time(since, outage->old_ms),
	         problem[0] ? problem : "the member has not confirmed them");
	return true;
}

bool
outage_note_current(struct outage *outage)
{
	if (!outage->is_stale)
		return false;
	if (outage->heard_ns == 0)
		outage->heard_ns = monotonic_ns();
	if (monotonic_ns() - outage->heard_ns < CURRENT_AFTER_MS * NANOSECONDS_PER_MS)
		return false;
	outage->is_stale = false;
	cli_warn(outage->subject, "results are up to date again after %.1f s",
	         (double)(clock_wall_ms(clock_real()) - outage->old_ms) / 1000);
	return true;
}

void
outage_warn_if_local(const struct cli *cli, const char *subject)
{
	const struct synod_read_options options = {.call.timeout_ms = OUTAGE_AFTER_MS};
	char problem[PROBLEM_SIZE] = "";
	int error = synod_problem(cli->synod, problem, sizeof problem);

	/* The handle may not know yet.  Any response, even a denial, proves that there is a quorum.
	 */
	if (error != SYNOD_NO_QUORUM)
		error = synod_stat(cli->synod, "/", &options, NULL);
	if (error_exit_code(error) != EXIT_NO_QUORUM)
		return;
	if (!problem[0])
		synod_problem(cli->synod, problem, sizeof problem);
	cli_warn(subject, "using one member's own data, which may be out of date: %s",
	         problem[0] ? problem : "no quorum has confirmed it");
}
