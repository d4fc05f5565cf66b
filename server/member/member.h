/*
 * The member: the shell around the consensus core.
 *
 *     persist -> send -> apply -> answer
 *
 * Four actors.  The member (a strand) owns connections, Paxos and the leader's
 * session deadlines, and never blocks.  The recorder (a thread) owns the journal
 * and the promise file.  The executor (a thread) owns the namespace: it applies
 * chosen commands in order, serves reads and writes the answers.  The keeper (a
 * thread) writes down what the disks of all members are known to have held.
 *
 * What happens to a write: clients -> requests (checked, made a command) ->
 * paxos -> recorder on every voter -> paxos (chosen) -> executor -> answer.  What
 * happens to a linearizable read: requests -> paxos (confirmed index) -> executor.
 *
 * Everything outside is behind operation tables given in the options: disk,
 * transport, clock.  With ACTOR_MANUAL the caller runs the actors one after the
 * other (member_run), as the simulator does.
 */
#ifndef SERVER_MEMBER_MEMBER_H
#define SERVER_MEMBER_MEMBER_H

#include "server/auth/revocations.h"
#include "server/base/readiness.h"
#include "server/base/tally.h"
#include "server/namespace/namespace.h"
#include "server/network/limits.h"
#include "server/network/links.h"
#include "server/paxos/paxos.h"
#include "server/storage/disk.h"
#include "shared/base/clock.h"

struct member;

struct member_options {
	/* The outside. */
	struct disk *disk;
	struct transport *transport;
	struct transport *clients_transport; /* for the port of applications; NULL: the same */
	struct clock *clock;
	const char *vfs;     /* SQLite's; NULL: the default */
	const char *restore; /* a backup (storage/backup.h) that a new data directory begins with;
	                      * NULL: it begins empty */
	bool manual;         /* actors run only in member_run() */
	/* A failed durable write, or a damaged state: stop the process now.  Any thread. */
	void (*fatal)(void *context, int error, const char *why);
	/* Stop this member and start it again without RESTORE: see restoring.h.  Must not block.
	 * Any thread; NULL: the next start finishes the restore. */
	void (*restart)(void *context);
	void *context;

	/* The certificates that are revoked, by their fingerprints, when they are not those of
	 * before.  Any thread; NULL: nobody wants to know. */
	revocations_handler *revoke;
	/* When this member's certificate ends, in seconds since 1970; what there is to complain of
	 * goes to PROBLEM.  NULL: it has none. */
	uint64_t (*certificate)(void *context, char *problem, size_t size);
	void *certificates; /* the context of both */

	/* Set while rules say who may do what, before anybody is told of it; NULL: nobody wants to
	 * know. */
	atomic_bool *is_closed;
	struct readiness *readiness; /* kept current for the gateways; may be NULL */
	/* Clients are not served while this is set; the member clears it (access_setup.h).  May be
	 * NULL. */
	atomic_bool *awaits_access_control;
	struct tallies *tallies; /* counts the requests of clients; NULL: nobody wants to know */

	/* A line of the audit trail (audit.h), with its line feed; or NULL: one had to be left out.
	 * Never waits.  Any thread; NULL: there is none. */
	void (*audit)(void *context, const char *line, size_t size);
	void *audit_context;
	bool audits_writes; /* all of them */

	/* Whoever shows it with LOGIN may be anybody, or do everything; NULL: there is none. */
	const char *key;

	/* For a new data directory that joins an ensemble: find out who is in it, with this member,
	 * whose disk has this id, as a learner.  Blocks; NULL: it is a founder.  Else as
	 * member_new(). */
	int (*join)(void *context, const uint8_t *disk_id, struct configuration *configuration,
	            char *why);
	void *join_context;

	/* The first configuration: for a new data directory, or to correct that of a member which
	 * has promised nothing yet. */
	const char *name;
	const char *data;
	struct member_identity peers[PAXOS_VOTERS_MAX]; /* ids are set by member_new() */
	unsigned peer_count;
	bool peers_are_default; /* nobody named them: they correct nothing */

	const char *listen;    /* NULL: this member's address among the peers */
	const char *clients;   /* listen for applications */
	const char *advertise; /* what applications are told of it; NULL: where it really listens */
	const char *http;      /* where others speak HTTP for it; NULL: nowhere, or on loopback */
	const char *software;

	/* Zero: the default of the part concerned. */
	unsigned heartbeat_ms;
	unsigned election_timeout_min_ms;
	unsigned election_timeout_max_ms;
	unsigned link_silence_ms;
	unsigned connections_max;
	unsigned connection_idle_ms;
	unsigned slow_request_ms;     /* 0: none are logged */
	uint64_t limits[LIMIT_COUNT]; /* 0: none */
	size_t segment_bytes;
	uint64_t journal_keep;
	uint64_t space_reserve;
	struct namespace_options namespace;
	/* Seams for the simulator's tiny limits; zero: the defaults. */
	unsigned window_entries;
	unsigned cache_entries;
	unsigned in_flight_max; /* a power of two */
	size_t watch_output_max;
	uint64_t snapshot_lag; /* farther behind than this a member fetches the database of another
	                          instead of applying what it lacks; default SNAPSHOT_LAG */
	uint64_t scrub_interval_ms; /* default SCRUB_INTERVAL_MS */
	uint64_t log_pages;         /* of the database: see copying.h */
};

#define SNAPSHOT_LAG    1000000

#define MEMBER_WHY_SIZE 1024

/*
 * Open the data directory (made, formatted and bound to the first configuration
 * when new), scan the journal, listen, and start.  On failure the error and, in
 * WHY (MEMBER_WHY_SIZE bytes), what was wrong and what to do.
 */
int member_new(const struct member_options *options, struct member **member, char *why);

/* Begin to hand leadership over, if this member leads, and then to close the network.  The actors
 * go on; member_stop() ends it.  Not needed before it, but where the caller runs the actors. */
void member_begin_stop(struct member *member);
bool member_is_closed(const struct member *member);
/* Hand leadership over if this member leads, then close everything; at most about two seconds.
 * Not from an actor. */
void member_stop(struct member *member);
void member_free(struct member *member);

/* Manual mode: handle everything that is posted; true if there was something. */
bool member_run(struct member *member);

/* Where it listens, with the ports that the system chose. */
const char *member_clients_address(const struct member *member);
const char *member_peers_address(const struct member *member);

#endif
