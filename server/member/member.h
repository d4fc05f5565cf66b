/*
 * The member: the I/O shell around the Paxos core.
 *
 *     persist -> send -> apply -> respond
 *
 * The member (a strand) owns the connections, Paxos and the leader's session deadlines, and never
 * blocks.  Threads do the blocking work: the journal writer (worker/recorder.h) owns the journal
 * and the promise files; the executor (executor/executor.h) owns the namespace; others write
 * high-water marks (worker/keeper.h), fetch snapshots (worker/fetcher.h) and verify passwords
 * (auth/verifier.h).
 *
 * A write: clients -> requests (validate, build a command) -> Paxos -> the journal writer of every
 * voter -> Paxos (chosen) -> executor -> response.
 * A linearizable read: requests -> Paxos (confirm a read index) -> executor -> response.
 *
 * The disk, the transport and the clock are operation tables in the options.  With `manual`, the
 * caller runs the actors one at a time with member_run(), as the simulator does.
 */
#ifndef SERVER_MEMBER_MEMBER_H
#define SERVER_MEMBER_MEMBER_H

#include "server/auth/revocations.h"
#include "server/base/readiness.h"
#include "server/base/tally.h"
#include "server/namespace/namespace.h"
#include "server/network/client/limits.h"
#include "server/network/peer/links.h"
#include "server/paxos/paxos.h"
#include "server/storage/disk.h"
#include "shared/base/clock.h"

struct member;

/* The listener for ZooKeeper clients. */
struct member_zookeeper_options {
	const char *address;         /* NULL: there is none */
	struct transport *transport; /* NULL: that of the other clients */
	const char *user;            /* of connections without a certificate; may be NULL */
	bool verifies_certificates;  /* TRANSPORT accepts those of clients */
	unsigned timeout_min_ms, timeout_max_ms; /* of sessions; zero selects the default */
	struct sasl_store *sasl;                 /* NULL: SASL is off; must outlive the member */
	bool requires_sasl;
	bool relies_on_sasl; /* TRANSPORT admits clients without a certificate only for its sake */
};

struct member_options {
	/* The environment. */
	struct disk *disk;
	struct transport *transport;
	struct transport *clients_transport; /* for the port of applications; NULL: the same */
	struct clock *clock;
	const char *vfs;     /* SQLite's; NULL: the default */
	const char *restore; /* a backup (storage/backup.h) that a new data directory begins with;
	                      * NULL: it begins empty */
	bool manual;         /* actors run only in member_run() */
	/* Stop the process after a failed durable write or corruption.  Called on any thread. */
	void (*fatal)(void *context, int error, const char *why);
	/* Stop this member and start it again without RESTORE: see restoring.h.  Must not block.
	 * Any thread; NULL: the next start finishes the restore. */
	void (*restart)(void *context);
	void *context;

	/*
	 * Receives the fingerprints of the revoked certificates when they change.  Called on any
	 * thread; may be NULL.
	 */
	revocations_handler *revoke;
	/*
	 * Return when this member's certificate expires, in seconds since 1970, and write any
	 * problem with it to PROBLEM.  NULL: the member has no certificate.
	 */
	uint64_t (*certificate)(void *context, char *problem, size_t size);
	/* Describe the connected clients whose certificates expire soon.  May be NULL. */
	void (*expiring_clients)(void *context, char *text, size_t size);
	void *certificates; /* the context of these functions */

	/* Set while access control is enabled, before any client learns of that.  May be NULL. */
	atomic_bool *is_closed;
	atomic_uint *feature_level;  /* of the applied commands; may be NULL */
	struct readiness *readiness; /* kept current for the gateways; may be NULL */
	/* Clients are not served while this is set; the member clears it (access_setup.h).  May be
	 * NULL. */
	atomic_bool *awaits_access_control;
	bool restricts_network;  /* tls = on: request/uncertified.h */
	struct tallies *tallies; /* request metrics; may be NULL */

	/*
	 * Write a line of the audit log (auth/audit_line.h), with its line feed; a NULL line
	 * reports a dropped one.  Must not block.  Called on any thread; NULL: no audit log.
	 */
	void (*audit)(void *context, const char *line, size_t size);
	void *audit_context;
	bool audits_writes; /* audit every write */

	const char *shared_settings; /* for the status: see config/shared_settings.h; may be NULL */

	/*
	 * A client that presents this key with LOGIN may act as any user, or with full access.  May
	 * be NULL.
	 */
	const char *key;

	/*
	 * Join an existing ensemble as a learner with DISK_ID, and return its configuration.  May
	 * block.  Fails like member_new().  NULL: this is an initial member.
	 */
	int (*join)(void *context, const uint8_t *disk_id, struct configuration *configuration,
	            char *why);
	/*
	 * Used like `join` if that and `restore` are NULL (startup/rejoining.h).  A configuration
	 * of version 0 means that there is no ensemble yet, and that this member is to found it.
	 */
	int (*rejoin)(void *context, const uint8_t *disk_id, struct configuration *configuration,
	              char *why);
	void *join_context; /* of both */
	bool accepts_rejoins;
	const uint8_t *rejoin_key; /* of REJOIN_KEY_SIZE bytes; NULL: only certificates count */

	/*
	 * The initial configuration: for a new data directory, or to correct that of a member that
	 * has not yet made a promise.
	 */
	const char *name;
	const char *data;
	struct member_identity peers[PAXOS_VOTERS_MAX]; /* ids are set by member_new() */
	unsigned peer_count;
	bool peers_are_default; /* not configured, so they never correct the membership */

	/* Returns true if ADDRESS belongs to this machine.  May be NULL. */
	bool (*is_local)(const char *address);

	bool is_loopback_only; /* it would not start with any other peer address */
	const char *listen;    /* NULL: this member's address among the peers */
	const char *clients;   /* listen for applications */
	const char *advertise; /* the address given to clients; NULL: the listening address */
	const char *http;      /* its HTTP gateway; NULL: none, or only on loopback */
	const char *site;      /* the label of its location; NULL or empty: none */
	const char *software;
	struct member_zookeeper_options zookeeper;
	/* The digest identity that bypasses node ACLs, as "NAME:HASH"; may be NULL. */
	const char *super_digest;

	/* Identifies the binary for crash loop protection (executor/crash_loop.h); 0 disables that.
	 */
	uint64_t program_id;
	/* The slots that a recovery skips.  A running member pauses before them instead. */
	const uint64_t *skip_slots;
	unsigned skip_count;

	/* Zero selects the default. */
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
	/* Small limits for the simulator.  Zero selects the default. */
	unsigned window_entries;
	unsigned cache_entries;
	unsigned defer_ms;      /* default PAXOS_DEFER_MS */
	unsigned in_flight_max; /* a power of two */
	unsigned placement_slack;
	unsigned crash_retry_ms;
	unsigned levels_behind; /* propose at most LEVEL_NEWEST minus this, as an old release */
	size_t watch_output_max;
	unsigned keepalives_max;    /* that are not yet answered */
	unsigned late_renewals;     /* in a second, that postpone expiry */
	unsigned expiry_grace_ms;   /* by at most this much */
	uint64_t snapshot_lag;      /* a member that is further behind fetches a snapshot; default
	                               SNAPSHOT_LAG */
	uint64_t page_cache_bytes;  /* the limit for database_size_cache() */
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
int member_new(const struct member_options *options, struct member **result, char *why);

/*
 * Begin to hand over leadership and then to close the network.  The actors keep running until
 * member_stop().  Needed only if the caller runs the actors.
 */
void member_begin_stop(struct member *member);
bool member_is_closed(const struct member *member);
/* Hand leadership over if this member leads, then close everything; at most about two seconds.
 * Not from an actor. */
void member_stop(struct member *member);
void member_free(struct member *member);

/* Manual mode: handle everything that is posted; true if there was something. */
bool member_run(struct member *member);

/* The listening addresses, with the ports that the system chose. */
const char *member_clients_address(const struct member *member);
const char *member_peers_address(const struct member *member);
const char *member_zookeeper_address(const struct member *member); /* NULL: there is none */

/* Append the counters of the ZooKeeper port to TEXT in OpenMetrics format.  Any thread. */
void member_zookeeper_metrics(const struct member *member, struct buffer *text);

/* ---- for the files of this folder ---- */

extern const struct actor_handler member_handler;

/* Pass one event to Paxos and carry out the resulting update. */
void member_step(struct member *member, struct paxos_event *event);

/* Post a tick to the member CONTEXT.  May be called from any thread. */
void member_wake(void *context);

/* Read the clock into now_ms and now_us. */
void member_update_time(struct member *member);

void member_fatal(struct member *member, int error, const char *why);

/* The entry of member ID in identity.members, or NULL; and its index, which must exist. */
const struct member_identity *member_find(const struct member *member, uint64_t id);
unsigned member_index(const struct member *member, uint64_t id);

#endif
