/* What is fine, what is not, and what to do about it. */
#include "client/cli/cluster/diagnosis.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/cli/cluster/place.h"
#include "client/cli/cluster/roll_call.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/table.h"
#include "client/cli/util/units.h"
#include "shared/base/error.h"
#include "shared/protocol/missing_files.h"
#include "shared/protocol/slow_member.h"
#include "shared/protocol/upgrade_hold.h"
#include "shared/zookeeper/principal.h"

#define DAY_S           86400
#define SOON_S          (30 * DAY_S)  /* as `synod cert renew` has it */
#define CA_SOON_S       (180 * DAY_S) /* as the alert SynodCAExpires has it */
#define SYNC_SLOW_US    50000
#define STALL_LONG_US   1000000
#define STALL_SEVERE_US 5000000 /* a failure even if it happens once */
#define CLOCK_APART_MS  1000
#define ROOM_FOR_FILES  256
#define SPACE_LOW_BYTES ((uint64_t)256 << 20) /* four times what members keep in reserve */

void
diagnosis_add(struct diagnosis *diagnosis, const char *subject, const char *check, const char *next,
              const char *found)
{
	diagnosis->findings =
		must_resize(diagnosis->findings, diagnosis->count + 1, sizeof *diagnosis->findings);
	diagnosis->findings[diagnosis->count++] = (struct finding){
		must_copy(subject), check, must_copy(found), next ? must_copy(next) : NULL, NULL};
	diagnosis->wrong_count += next != NULL;
}

void
diagnosis_advise(struct diagnosis *diagnosis, const char *subject, const char *check,
                 const char *advice, const char *found)
{
	diagnosis_add(diagnosis, subject, check, NULL, found);
	diagnosis->findings[diagnosis->count - 1].advice = must_copy(advice);
}

/* NEXT: what to do; NULL: this is fine. */
__attribute__((format(printf, 5, 6))) static void
add(struct diagnosis *diagnosis, const char *subject, const char *check, const char *next,
    const char *format, ...)
{
	va_list arguments;
	char *found = NULL;

	va_start(arguments, format);
	if (vasprintf(&found, format, arguments) < 0)
		found = NULL;
	va_end(arguments);
	diagnosis_add(diagnosis, subject, check, next, must(found));
	free(found);
}

void
diagnosis_fini(struct diagnosis *diagnosis)
{
	for (size_t i = 0; i < diagnosis->count; i++) {
		free(diagnosis->findings[i].subject);
		free(diagnosis->findings[i].found);
		free(diagnosis->findings[i].next);
		free(diagnosis->findings[i].advice);
	}
	free(diagnosis->findings);
	*diagnosis = (struct diagnosis){0};
}

/* ---- the ensemble ---- */

#define NEXT_CRASH_LOOP                                                                            \
	"wait for a snapshot from another member; if none has applied the slot, see CRASH LOOPS "  \
	"in synodd(8)"

#define NEXT_HASH_MISMATCH                                                                         \
	"start all voters, so that a majority can decide; if the mismatch remains, see \"State "   \
	"hashes differ\" in synodd(8)"

#define NEXT_BUSY "try again; `synod top` shows the load, and synod.conf(5) the limits"

#define NEXT_SAVE_DATA                                                                             \
	"do not stop or restart any member yet: move the files back, or run `synod backup FILE` "  \
	"and then restore that backup"

static bool
is_in_crash_loop(const struct synod_member_status *member)
{
	static const char prefix[] = "crash loop at slot ";

	return !member->error && member->problem != NULL &&
	       strncmp(member->problem, prefix, sizeof prefix - 1) == 0;
}

static bool
has_crash_loop(const struct synod_status *status)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (is_in_crash_loop(&status->members[i]))
			return true;
	return false;
}

static bool
has_missing_files(const struct synod_status *status)
{
	for (size_t i = 0; i < status->member_count; i++)
		if (missing_files_are_reported(status->members[i].problem))
			return true;
	return false;
}

static const char *
next_for_bare_quorum(const struct verdict *verdict)
{
	if (verdict->reachable < verdict->voters)
		return "bring back the missing members, which may only be slow or cut off; replace "
		       "one only if its data is lost";
	if (verdict->taking_part < verdict->voters)
		return "all voters are running: solve the problems below, and stop no active voter";
	return "stop no member until all voters reach each other and have caught up";
}

static void
judge_quorum(struct diagnosis *diagnosis, const struct verdict *verdict,
             const struct synod_status *status)
{
	const char *next, *nobody = verdict_nobody(status, &next);

	if (verdict->is_undecided)
		add(diagnosis, "ensemble", "status", NEXT_BUSY, VERDICT_UNDECIDED);
	else if (verdict->voters == 0)
		add(diagnosis, "ensemble", "quorum", next, "%s", nobody);
	else if (!verdict->has_quorum)
		add(diagnosis, "ensemble", "quorum",
		    "start the members that are down, with the new addresses in peers if those "
		    "have changed; if a majority is permanently lost, see "
		    "--recover in synodd(8)",
		    "%" PRIu64 " of %" PRIu64 " voter%s %s active: writes cannot be accepted",
		    verdict->taking_part, verdict->voters, plural(verdict->voters),
		    is_or_are(verdict->taking_part));
	else if (verdict->absent_leader)
		add(diagnosis, "ensemble", "quorum",
		    "check that member's certificate, and that the endpoints include its address",
		    "the leader, %s, does not respond to this client", verdict->absent_leader);
	else if (!verdict->leader)
		add(diagnosis, "ensemble", "quorum",
		    "try again; if this persists, check the network between the members",
		    "there is no leader");
	else if (verdict->more_may_fail == 0 && verdict->voters > 2 && verdict->slow > 0 &&
	         verdict->taking_part == verdict->voters)
		add(diagnosis, "ensemble", "quorum",
		    "repair or replace the slow member, and until then stop no other voter",
		    "%s is slow: if another voter fails, the quorum needs it, and clients can lose "
		    "their locks",
		    verdict->slow_voter->name);
	else if (verdict->more_may_fail == 0 && verdict->voters > 2)
		add(diagnosis, "ensemble", "quorum", next_for_bare_quorum(verdict),
		    "%" PRIu64 " of %" PRIu64
		    " voters are active: one more failure will stop all writes",
		    verdict->taking_part, verdict->voters);
	else
		add(diagnosis, "ensemble", "quorum", NULL,
		    "%" PRIu64 " of %" PRIu64 " voter%s %s active, %s is the leader, %" PRIu64
		    " more may fail",
		    verdict->taking_part, verdict->voters, plural(verdict->voters),
		    is_or_are(verdict->taking_part), verdict->leader, verdict->more_may_fail);
}

static void
check_links(struct diagnosis *diagnosis, const struct synod_status *status,
            const struct verdict *verdict)
{
	struct verdict_link link = {0};

	while (verdict_next_broken_link(status, verdict, &link))
		add(diagnosis, "ensemble", "links",
		    "check the firewall and the route between their peer addresses in both "
		    "directions, and read both members' logs",
		    "the link between %s and %s is down", link.one->name, link.other->name);
}

static void
judge_versions(struct diagnosis *diagnosis, const struct synod_status *status)
{
	const struct synod_member_status *first = NULL;

	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (member->error)
			continue;
		if (!first) {
			first = member;
		} else if (strcmp(member->software, first->software) != 0) {
			add(diagnosis, "ensemble", "versions",
			    "upgrade the older members one at a time: new features require every "
			    "member to be upgraded",
			    "%s runs %s, and %s runs %s", first->name, first->software,
			    member->name, member->software);
			return;
		}
	}
	if (first)
		add(diagnosis, "ensemble", "versions", NULL, "all members run %s", first->software);
}

static void
judge_acls(struct diagnosis *diagnosis, const struct synod_member_status *member)
{
	uint64_t count = member != NULL && member->details != NULL ? member->details->acl_nodes : 0;

	if (count > 0 && member->access == 1)
		add(diagnosis, "ensemble", "acls",
		    "run `synod user add NAME`, `synod access grant NAME admin /` and `synod "
		    "access enable`, with --access-key; ZooKeeper clients then need certificates, "
		    "zookeeper_sasl_users or "
		    "zookeeper_user",
		    "%" PRIu64 " node%s an ACL, but access control is disabled: any client can "
		    "administer the ensemble, and end the sessions of others",
		    count, count == 1 ? " has" : "s have");
}

/* Return true if a voter in SITE responded; with IS_LEADER, only the leader counts. */
static bool
has_voter_in(const struct synod_status *status, const struct verdict *verdict, const char *site,
             bool is_leader)
{
	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (member->error == SYNOD_OK && !verdict_is_foreign(verdict, member) &&
		    strcmp(member->details->site, site) == 0 &&
		    (is_leader ? strcmp(member->name, verdict->leader) == 0
		               : strcmp(member->role, "learner") != 0))
			return true;
	}
	return false;
}

static void
judge_leader_site(struct diagnosis *diagnosis, const struct synod_status *status,
                  const struct verdict *verdict)
{
	const struct synod_member_status *member = verdict->reference;
	const char *site =
		member != NULL && member->details != NULL ? member->details->leader_site : NULL;

	if (site == NULL || site[0] == '\0' || verdict->leader == NULL)
		return;
	if (!has_voter_in(status, verdict, site, false))
		add(diagnosis, "ensemble", "site",
		    "start a voter with this `site` setting, or choose another site with `synod "
		    "settings set leader_site NAME`",
		    "leader_site is %s, but no reachable voter is in that site", site);
	else if (!has_voter_in(status, verdict, site, true))
		add(diagnosis, "ensemble", "site",
		    "wait if a member there failed in the last minutes; after a manual transfer, "
		    "move leadership back with `synod member transfer NAME`",
		    "the leader, %s, is outside the preferred site %s", verdict->leader, site);
	else
		add(diagnosis, "ensemble", "site", NULL, "the leader is in the preferred site %s",
		    site);
}

void
diagnose_ensemble(struct diagnosis *diagnosis, const struct synod_status *status,
                  const struct verdict *verdict)
{
	if (has_crash_loop(status) && (!verdict->has_quorum || !verdict->leader))
		add(diagnosis, "ensemble", "quorum", NEXT_CRASH_LOOP,
		    "too few voters are active: a command crashes the members that apply it");
	else if (has_missing_files(status) && (!verdict->has_quorum || !verdict->leader))
		add(diagnosis, "ensemble", "quorum", NEXT_SAVE_DATA,
		    "too few voters have their data directories: writes cannot be accepted");
	else
		judge_quorum(diagnosis, verdict, status);
	if (verdict->foreign > 0)
		add(diagnosis, "ensemble", "identity",
		    "stop the members of the other ensemble, or remove their addresses from the "
		    "endpoints; `synod status --json` shows each member's cluster_id",
		    "the endpoints belong to different ensembles: clients may see different data");
	check_links(diagnosis, status, verdict);
	judge_versions(diagnosis, status);
	judge_acls(diagnosis, verdict->reference);
	judge_leader_site(diagnosis, status, verdict);
	if (verdict->hashes == HASHES_DIFFER)
		add(diagnosis, "ensemble", "state", NEXT_HASH_MISMATCH,
		    "members hold different data at slot %" PRIu64, verdict->hash_slot);
	else if (verdict->hashes == HASHES_AGREE)
		add(diagnosis, "ensemble", "state", NULL,
		    "%" PRIu64 " members hold the same data at slot %" PRIu64,
		    verdict->hash_members, verdict->hash_slot);
}

/* ---- members ---- */

static const char *
name_of(const struct synod_member_status *member)
{
	if (member->error && member->endpoint && member->endpoint[0])
		return member->endpoint;
	return member->name && member->name[0] ? member->name : member->endpoint;
}

/* Return the action at the end of PROBLEM if that starts with PREFIX, or NULL. */
static const char *
action_in(const char *problem, const char *prefix)
{
	const char *end = problem != NULL && strncmp(problem, prefix, strlen(prefix)) == 0
	                          ? strstr(problem, "; ")
	                          : NULL;

	return end != NULL ? end + 2 : NULL;
}

static void
judge_health(struct diagnosis *diagnosis, const struct synod_member_status *member,
             const struct verdict *verdict)
{
	const char *dns_action = action_in(member->problem, "DNS cannot answer: ");
	const char *sasl_action = action_in(member->problem, "SASL logins ");
	const char *slow_action = action_in(member->problem, SLOW_MEMBER);
	char why[VERDICT_WHY_SIZE];

	if (slow_action == NULL)
		slow_action = action_in(member->problem, SLOW_JOURNAL);
	if (verdict_is_foreign(verdict, member) && verdict_is_idle(verdict, member, why))
		add(diagnosis, member->name, "health",
		    "stop this member, or remove its address from the endpoints", "%s", why);
	else if (missing_files_are_reported(member->problem))
		add(diagnosis, member->name, "health",
		    verdict->has_quorum && verdict->leader
		            ? "move the files back, or use `synod member replace`: the other "
		              "members have the data"
		            : NEXT_SAVE_DATA,
		    MISSING_FILES);
	else if (is_in_crash_loop(member))
		add(diagnosis, member->name, "health", NEXT_CRASH_LOOP, "%s", member->problem);
	else if (member->problem && strstr(member->problem, "state hash mismatch") != NULL)
		add(diagnosis, member->name, "health", NEXT_HASH_MISMATCH, "%s", member->problem);
	else if (member->problem && strstr(member->problem, "serves nothing until") != NULL)
		add(diagnosis, member->name, "health", UPGRADE_FLOOR_ADVICE, "%.*s",
		    (int)strcspn(member->problem, ":"), member->problem);
	else if (dns_action != NULL)
		add(diagnosis, member->name, "roles", dns_action, "%.*s",
		    (int)strcspn(member->problem, ";"), member->problem);
	else if (sasl_action != NULL)
		add(diagnosis, member->name, "sasl", sasl_action, "%.*s",
		    (int)strcspn(member->problem, ";"), member->problem);
	else if (slow_action != NULL)
		add(diagnosis, member->name, "health", slow_action, "%.*s",
		    (int)strcspn(member->problem, ";"), member->problem);
	else if (member->problem && strstr(member->problem, "name lookup of ") != NULL)
		add(diagnosis, member->name, "health",
		    "check that the other member is running, and test its name with `getent "
		    "ahosts` on this member's host",
		    "%s", member->problem);
	else if (member->problem && strstr(member->problem, "no leader is known") != NULL)
		add(diagnosis, member->name, "health",
		    "check that a majority is running, and that this member reaches their peer "
		    "ports, also with large packets; its log names failed connections",
		    "%s", member->problem);
	else if (member->problem && member->problem[0])
		add(diagnosis, member->name, "health", "see synodd(8) for how to fix this problem",
		    "%s", member->problem);
	else if (verdict_is_idle(verdict, member, why))
		add(diagnosis, member->name, "health",
		    "wait if the member has just started; otherwise check its log", "%s", why);
	else
		add(diagnosis, member->name, "health", NULL, "%s", table_or_dash(member->role));
}

#define NEXT_FASTER_DISK "move the data directory to a faster or dedicated disk"

/* Of the words of server/storage/stalls.def those that do not speak of the disk. */
static const char *
next_of_stall(const char *cause)
{
	static const struct {
		const char *cause, *next;
	} others[] = {
		{"processor", "reduce other load on the machine, or add CPUs"},
		{"leader", "check the members' logs for a member outage or a network problem"},
		{"quorum", "check the members' logs for a member outage or a network problem"},
		{"command", "send fewer or smaller writes at a time"},
		{"read", "send fewer or smaller reads at a time, and paginate large listings"},
		{"requests", "find the busiest paths with `synod top`; set limit_requests to limit "
	                     "each client"},
	};

	for (size_t i = 0; i < sizeof others / sizeof *others; i++)
		if (strcmp(cause, others[i].cause) == 0)
			return others[i].next;
	return NEXT_FASTER_DISK;
}

static void
judge_disk(struct diagnosis *diagnosis, const struct synod_member_status *member)
{
	char text[UNIT_TEXT_SIZE];
	bool is_slow = member->sync_p99_us > SYNC_SLOW_US;

	if (member->sync_p99_us == 0)
		add(diagnosis, member->name, "disk", NULL,
		    "too few recent writes to measure the fsync latency");
	else
		add(diagnosis, member->name, "disk", is_slow ? NEXT_FASTER_DISK : NULL,
		    "p99 fsync latency is %s", format_us(text, member->sync_p99_us));
}

/* A pause stalls several parts of a member, so only stalls that do not overlap are repetitions. */
static bool
has_repeated_stalls(const struct synod_member_status *member)
{
	uint64_t earliest_end_ms = 0, latest_begin_ms = UINT64_MAX; /* before now */

	for (size_t i = 0; i < member->stall_count; i++) {
		const struct synod_stall *stall = &member->stalls[i];

		if (stall->duration_us < STALL_LONG_US)
			continue;
		earliest_end_ms = MAX(earliest_end_ms, stall->ago_ms);
		latest_begin_ms = MIN(latest_begin_ms, stall->ago_ms + stall->duration_us / 1000);
	}
	return latest_begin_ms <= earliest_end_ms;
}

static void
judge_stalls(struct diagnosis *diagnosis, const struct synod_member_status *member)
{
	const struct synod_stall *longest = member->stalls;
	bool is_repeated = has_repeated_stalls(member);
	char duration[UNIT_TEXT_SIZE], ago[UNIT_TEXT_SIZE], *found;

	if (member->stall_count == 0 || longest->duration_us < STALL_LONG_US) {
		add(diagnosis, member->name, "stalls", NULL, "no stalls of a second or more");
		return;
	}
	found = must_format(
		"%s: %s for %s, %s ago", is_repeated ? "repeated stalls; the longest" : "one stall",
		format_stall_cause(longest->cause), format_us(duration, longest->duration_us),
		format_uptime(ago, longest->ago_ms));
	if (is_repeated || longest->duration_us >= STALL_SEVERE_US) {
		diagnosis_add(diagnosis, member->name, "stalls", next_of_stall(longest->cause),
		              found);
	} else {
		char *advice =
			must_format("if it happens again, %s", next_of_stall(longest->cause));

		diagnosis_advise(diagnosis, member->name, "stalls", advice, found);
		free(advice);
	}
	free(found);
}

/* It looked at its clock while it was asked: what is beyond that is certainly a difference. */
static void
judge_clock(struct diagnosis *diagnosis, const struct synod_member_status *member,
            const struct moment *asked)
{
	int64_t clock_ms = (int64_t)member->clock_ms;
	int64_t ahead_ms = clock_ms - asked->end_ms, behind_ms = asked->begin_ms - clock_ms;
	int64_t apart_ms = ahead_ms > behind_ms ? ahead_ms : behind_ms;
	char text[UNIT_TEXT_SIZE];

	if (apart_ms > CLOCK_APART_MS)
		add(diagnosis, member->name, "clock",
		    "synchronize all clocks with chrony or systemd-timesyncd: certificate checks "
		    "and timestamps depend on them",
		    "is at least %s %s this machine's", format_us(text, (uint64_t)apart_ms * 1000),
		    ahead_ms > 0 ? "ahead of" : "behind");
	else
		add(diagnosis, member->name, "clock", NULL, "agrees with this machine's");
}

/* A host that refuses the connection lacks the process.  A timeout has other causes too. */
static const char *
next_for_silence(const struct synod_status *status, const struct synod_member_status *member)
{
	if (verdict_is_reached_by_member(status, member))
		return "it is running, because another member reaches it: check its link for "
		       "congestion and loss, and the route from this machine";
	if (member->error == SYNOD_TIMEOUT)
		return "check that its host is up, that its link is not congested or blocked, and "
		       "that synodd is not paused";
	return "start synodd on that host; if it is running, check its log and the network";
}

static void
judge_silence(struct diagnosis *diagnosis, const struct synod_status *status,
              const struct synod_member_status *member, bool are_all_there)
{
	const char *why =
		member->problem && member->problem[0] ? member->problem : error_text(member->error);
	bool is_named = member->name && member->name[0];

	if (verdict_is_refusal(member->error))
		add(diagnosis, name_of(member), "health", error_hint(member->error), "%s: %s",
		    member->error == SYNOD_UNTRUSTED ? error_text(member->error)
		                                     : "rejected this client",
		    why);
	else if (verdict_is_busy(member->error))
		add(diagnosis, name_of(member), "health", NEXT_BUSY, "is running but busy: %s",
		    why);
	else if (member->error == SYNOD_RETRY)
		add(diagnosis, name_of(member), "health",
		    "check its log and its disk; if the disk does not recover, stop the member and "
		    "use `synod member replace`",
		    "is running but cannot make progress: %s", why);
	else if (roll_call_responds_elsewhere(status, member))
		diagnosis_advise(
			diagnosis, member->endpoint, "address",
			"that is normal outside a container network; otherwise check the "
			"member's setting `advertise`",
			"is advertised by a member that this machine reaches only elsewhere");
	else if (are_all_there)
		add(diagnosis, name_of(member), "health",
		    "remove this address from SYNOD_ENDPOINTS, or from `endpoints` in the "
		    "credentials file",
		    "no longer belongs to a member: %s, and all members respond at other addresses",
		    why);
	else
		add(diagnosis, name_of(member), "health", next_for_silence(status, member),
		    "does not respond: %s%s%s", why, is_named ? "; this is member " : "",
		    is_named ? member->name : "");
}

static void
judge_member(struct diagnosis *diagnosis, const struct synod_member_status *member,
             const struct verdict *verdict, const struct moment *asked)
{
	judge_health(diagnosis, member, verdict);
	judge_disk(diagnosis, member);
	judge_stalls(diagnosis, member);
	judge_clock(diagnosis, member, asked);
	if (place_open_at(member))
		add(diagnosis, member->name, "access",
		    "run `synod user add NAME`, `synod access grant NAME admin /` and `synod "
		    "access enable`",
		    "access control is disabled: any client that can connect to %s has full access",
		    place_open_at(member));
	if (member->details != NULL && member->details->zookeeper_host_rules != 0)
		diagnosis_advise(diagnosis, member->name, "sasl", SHARED_NAME_RULES_ADVICE,
		                 SHARED_NAME_RULES);
	if (member->certificate_ends > 0)
		diagnose_certificate(diagnosis, member->name, (int64_t)member->certificate_ends,
		                     asked->end_ms / 1000);
	if (member->details != NULL && member->details->expiring_clients[0] != '\0')
		add(diagnosis, member->name, "client certificates",
		    "run `synod cert renew` and install the new files; this warning ends when "
		    "those clients have reconnected",
		    "%s", member->details->expiring_clients);
}

static int
compare_members(const void *a, const void *b)
{
	return strcmp(name_of(*(const struct synod_member_status *const *)a),
	              name_of(*(const struct synod_member_status *const *)b));
}

void
diagnose_members(struct diagnosis *diagnosis, const struct synod_status *status,
                 const struct verdict *verdict, const struct moment *asked, bool are_all_there)
{
	const struct synod_member_status **members =
		must_calloc(status->member_count + 1, sizeof *members);

	for (size_t i = 0; i < status->member_count; i++)
		members[i] = &status->members[i];
	qsort(members, status->member_count, sizeof *members, compare_members);
	for (size_t i = 0; i < status->member_count; i++) {
		/* One that was given by two addresses is one. */
		if (i > 0 && !members[i]->error && !members[i - 1]->error &&
		    members[i]->member_id == members[i - 1]->member_id &&
		    !verdict_is_foreign(verdict, members[i]) &&
		    !verdict_is_foreign(verdict, members[i - 1]))
			continue;
		if (members[i]->error)
			judge_silence(diagnosis, status, members[i], are_all_there);
		else
			judge_member(diagnosis, members[i], verdict, asked);
	}
	free(members);
}

/* ---- certificates ---- */

void
diagnose_certificate(struct diagnosis *diagnosis, const char *subject, int64_t end_s, int64_t now_s)
{
	int64_t left_s = end_s - now_s;

	if (left_s <= 0)
		add(diagnosis, subject, "certificate",
		    "run `synod cert renew`, then install the new certificate file",
		    "has expired and is no longer accepted");
	else
		add(diagnosis, subject, "certificate",
		    left_s < SOON_S
		            ? "run `synod cert renew`, then install the new certificate file"
		            : NULL,
		    "expires in %" PRId64 " day%s", left_s / DAY_S,
		    plural((uint64_t)(left_s / DAY_S)));
}

void
diagnose_ca(struct diagnosis *diagnosis, const char *file, const char *name, int64_t end_s,
            int64_t now_s)
{
	static const char next[] =
		"replace it; `synod cert renew authority` renews the CAs that `synod init` created";
	int64_t left_s = end_s - now_s;

	if (left_s <= 0)
		add(diagnosis, file, "certificate", next, "CA \"%s\" has expired", name);
	else if (left_s < CA_SOON_S)
		add(diagnosis, file, "certificate", next, "CA \"%s\" expires in %" PRId64 " day%s",
		    name, left_s / DAY_S, plural((uint64_t)(left_s / DAY_S)));
}

/* ---- this machine ---- */

static void
judge_process(struct diagnosis *diagnosis, const struct here_member *member)
{
	char *subject = must_format("synodd %u here", member->process);
	bool has_room = member->descriptors + ROOM_FOR_FILES <= member->descriptors_max;
	char text[UNIT_TEXT_SIZE];

	add(diagnosis, subject, "descriptors",
	    has_room ? NULL
	             : "raise the limit with LimitNOFILE in the systemd unit or `ulimit -n`; each "
	               "client needs one file descriptor",
	    "%" PRIu64 " of %" PRIu64 " are in use", member->descriptors, member->descriptors_max);
	if (member->data[0])
		add(diagnosis, subject, "space",
		    member->space_bytes >= SPACE_LOW_BYTES
		            ? NULL
		            : "free disk space: below space_reserve_bytes the member rejects "
		              "writes that add data",
		    "%s free for %s", format_size(text, member->space_bytes), member->data);
	free(subject);
}

void
diagnose_here(struct diagnosis *diagnosis, const struct here *here)
{
	if (here->is_clock_known)
		add(diagnosis, "this machine", "clock",
		    here->is_clock_synchronised
		            ? NULL
		            : "run chrony or systemd-timesyncd: certificate checks and timestamps "
		              "depend on the clock (leases and locks do not)",
		    here->is_clock_synchronised ? "is synchronized"
		                                : "is not synchronized, according to the kernel");
	for (size_t i = 0; i < here->member_count; i++)
		judge_process(diagnosis, &here->members[i]);
}
