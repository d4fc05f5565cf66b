/*
 * Synod: service registration, discovery and load balancing.
 *
 * An instance of a service is a node, /services/SERVICE/INSTANCE, owned by the session of the
 * program that registered it.  Its data is a JSON object:
 *
 *   {"address": "10.0.0.7", "port": 8080, "state": "passing", "weight": 100,
 *    "zone": "a", "version": "1.4.2", "tags": ["blue"], "metadata": {"team": "x"}}
 *
 * A record with a wildcard address such as 0.0.0.0 is malformed.  Registering one uses the local
 * address that reaches the ensemble instead; the instance is critical while the host lacks it.
 *
 * Only address and port are required.  The state defaults to passing, the weight to 100, and the
 * rest to empty.  Unknown fields are ignored.  A malformed record is counted, but never returned to
 * callers.
 *
 * An instance whose checks are run by the ensemble (synod_instance_register()) is persistent or
 * attached to a lease.  Its record also has "checks", the latest result of each check, from which
 * the state is derived.  A drained instance may have "maintenance", the reason for the drain.
 *
 * Names of services and instances have 1 to 63 characters from a-z A-Z 0-9 . _ -, and begin with a
 * letter or a digit.
 *
 * Silent instances.  When its session expires, an instance first becomes suspect, and is removed
 * after one more session timeout (at most a minute).  If no instance is healthy and at least three
 * are silent by then, a network fault is the likely cause, and they are kept: until another is
 * healthy, their address and port are registered again, or an hour has passed.  With a threshold
 * (the "brake"), they are kept if they exceed it.  Closing a session, revoking a lease and deleting
 * remove an instance at once.
 *
 * Silent instances (suspects, and those with a protected check) are used only while the service has
 * no other passing or warning instance, whatever the filter.  If the service's threshold was set
 * explicitly, they are also used while it is exceeded.
 *
 * Threads, callbacks and errors work as described in synod.h.
 */
#ifndef SYNOD_DISCOVERY_H
#define SYNOD_DISCOVERY_H

#include "synod.h"

#ifdef __cplusplus
extern "C" {
#endif

#if defined __cplusplus && defined __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#endif

/* ---- instances ---- */

enum synod_health {
	SYNOD_PASSING = 0,
	SYNOD_WARNING = 1,  /* needs attention; picked like a passing instance */
	SYNOD_STARTING = 2, /* not ready for calls yet */
	SYNOD_CRITICAL = 3, /* its checks fail */
	SYNOD_DRAINING = 4, /* finishes its work and takes no new calls */
};

/* Return "passing", "warning" and so on.  The strings are static and never NULL. */
SYNOD_API const char *synod_health_name(enum synod_health health);

struct synod_pair {
	const char *name;
	const char *value;
};

enum synod_check_kind {
	/* TARGET is an http:// or https:// URL.  2xx passes, 429 warns, anything else fails.  Up to
	 * five redirects are followed, and certificates must be valid.  Needs libcurl at run
	 * time. */
	SYNOD_CHECK_HTTP = 1,
	SYNOD_CHECK_TCP = 2, /* TARGET is HOST:PORT and must accept a connection */
	/* TARGET is run with /bin/sh -c.  Exit status 0 passes, and any other fails.  Only on_check
	 * gets its output.  It runs in its own process group with /dev/null as input; the group is
	 * killed when the command exits or times out.  The program may ignore SIGCHLD. */
	SYNOD_CHECK_COMMAND = 3,
	SYNOD_CHECK_FUNCTION = 4, /* RUN returns the health: passing, warning or critical */
	/* Only for checks that the ensemble runs: see struct synod_check_definition. */
	SYNOD_CHECK_GRPC = 5,
	SYNOD_CHECK_TTL = 6,
	SYNOD_CHECK_EXTERNAL = 7,
};

/* What set the status of a check. */
enum synod_check_source {
	SYNOD_SOURCE_INITIAL = 0, /* the registration; there is no result yet */
	SYNOD_SOURCE_REPORT = 1,  /* a client */
	SYNOD_SOURCE_PROBE = 2,   /* a member that ran the check */
	SYNOD_SOURCE_EXPIRY = 3,  /* no report arrived within the TTL */
	SYNOD_SOURCE_SELF = 4,    /* the instance's own process: see struct synod_check */
};

/* Return "http", "ttl", "probe", "expiry" and so on.  The strings are static and never NULL. */
SYNOD_API const char *synod_check_kind_name(enum synod_check_kind kind);
SYNOD_API const char *synod_check_source_name(enum synod_check_source source);

/* The latest result of a check.  No string is NULL. */
struct synod_check_result {
	const char *id;
	const char *name;
	const char *notes;
	const char *output; /* the reason for the status; may contain control characters */
	enum synod_check_kind kind;
	enum synod_health status; /* passing, warning or critical */
	enum synod_check_source source;
	bool is_protected; /* critical by silence; mass-expiry protection keeps the instance */
	uint64_t since_ms; /* Unix time of the last status change */
	uint64_t ttl_ms;
	uint64_t deregister_after_ms;
	uint64_t lease; /* of a TTL check; 0: none */
	uint64_t reserved[4];
};

struct synod_instance {
	const char *id;
	const char *address; /* host name or IP address, without port or brackets */
	unsigned port;       /* 1 to 65,535 */
	enum synod_health health;
	unsigned weight;  /* 1 to 65,535; when registering 0 means 100 */
	const char *zone; /* here and below: NULL means empty; never NULL in results */
	const char *version;
	const char *const *tags; /* at most 64 in a registration */
	size_t tag_count;
	const struct synod_pair *metadata; /* at most 64; names are unique */
	size_t metadata_count;
	/* Set by the ensemble; ignored when registering. */
	bool is_suspect;  /* its session expired, and it is not yet removed */
	uint64_t owner;   /* session or lease; 0: none */
	uint64_t created; /* revisions */
	uint64_t modified;
	/* Those that the ensemble runs, or those of the instance's own checks that do not pass. */
	const struct synod_check_result *checks;
	const char *maintenance; /* the reason for a drain; NULL: none was given */
	uint64_t check_count;
	uint64_t reserved[3 - 2 * sizeof(void *) / 8]; /* the same size with 32-bit pointers */
};

/* ---- registration ---- */

struct synod_service;

struct synod_check {
	enum synod_check_kind kind;
	const char *target;
	/* Runs on the check's own thread, one call at a time, and may block.  It cannot be
	 * interrupted, but a result later than TIMEOUT_MS counts as critical. */
	enum synod_health (*run)(void *context);
	void *context;
	unsigned interval_ms; /* from the end of one run to the next; 0: 10,000 */
	unsigned timeout_ms;  /* a run that takes longer fails; 0: 2,000 */
	unsigned rise;        /* consecutive successes to become passing; 0: 1 */
	unsigned fall;        /* consecutive failures to become critical; 0: 3 */
	uint64_t reserved[4];
};

enum synod_service_status {
	SYNOD_SERVICE_PENDING = 0, /* not known to be registered; the library keeps trying */
	SYNOD_SERVICE_REGISTERED = 1,
	/* Another client set it to draining: finish the work in progress.  It stays registered as
	 * draining, whatever health is set, until synod_instance_undrain().  If the program exits
	 * without deregistering, its next process starts with this status. */
	SYNOD_SERVICE_DRAINED = 2,
	/* Another program registered the same id later.  Final, unless it has the same address and
	 * port: this one then stands by, and registers again when the
	 * other has gone. */
	SYNOD_SERVICE_TAKEN_OVER = 3,
	SYNOD_SERVICE_REMOVED = 4, /* another client deleted the record.  Final. */
	SYNOD_SERVICE_REFUSED = 5, /* the ensemble refused it: see ERROR.  Final. */
	/* Only with `shared`: the instance is registered, and another process owns the record. */
	SYNOD_SERVICE_STANDBY = 6,
	/* The registration belongs to the parent process.  Changes return SYNOD_FORKED, and
	 * deregistering does not affect the parent. */
	SYNOD_SERVICE_FORKED = 7,
};

struct synod_service_options {
	/* A NULL id becomes "ADDRESS-PORT", with '-' for characters that names may not have, so a
	 * restarted program replaces its stale record at once.  HEALTH is the initial health; use
	 * SYNOD_STARTING until the program is ready. */
	struct synod_instance instance;
	/* At most 8 checks; copied.  While the program's own health is passing or warning, the
	 * worst check result is the instance's health.  The instance is starting until every check
	 * has a result, and while a check warns that has never passed. */
	const struct synod_check *checks;
	size_t check_count;
	/* Mass-expiry threshold for a new service: see synod_services_brake(). */
	unsigned brake_percent;
	/* Called at every status change, with SYNOD_OK or the error that keeps the registration
	 * pending (SYNOD_TIMEOUT: its session may have expired) or ended it.  If set, registering
	 * does not block.  A registered instance or a standby has an error, such as SYNOD_DENIED or
	 * LIMIT, while it cannot watch its record, and so sees no drain, removal or handover.  It
	 * also has one while a change of its record is refused. */
	void (*on_status)(void *context, struct synod_service *service,
	                  enum synod_service_status status, int error);
	/* Called when a check decides a health, and when it keeps failing for a different reason.
	 * WHY describes the result. */
	void (*on_check)(void *context, struct synod_service *service, size_t check,
	                 enum synod_health health, const char *why);
	void *context;
	/* Optional.  On an error it receives the ensemble's message, such as the exceeded quota, or
	 * "".  With on_status it is written before each call, and must stay valid as long as the
	 * registration. */
	char *message;
	size_t message_size;
	/* Not 0: the program expects other processes to register the same id, address and port, as
	 * the workers of a pre-forking server do.  It gets SYNOD_SERVICE_STANDBY while one of them
	 * owns the record, and a healthy process takes the record from an unhealthy one. */
	uint64_t shared;
	/* How long deregistering or synod_close() waits for a standby to take the record, if there
	 * may be one; at most 60,000; 0: 1,000. */
	uint64_t handover_ms;
	uint64_t reserved[4];
};

/*
 * Register an instance of SERVICE, in this and every later session of the handle, until
 * synod_service_deregister().  An existing record with the same id is replaced in one revision, and
 * its owner is notified.  If several processes register the same id, address and port, the instance
 * stays registered while any of them lives.
 *
 * Without on_status, the call blocks until the instance is registered or the handle's call timeout
 * passes; a timeout leaves nothing behind.  Returns SYNOD_OK, SYNOD_BAD_PATH (names),
 * SYNOD_BAD_ARGUMENT (port, weight, address, checks, invalid UTF-8, control characters in names),
 * SYNOD_TOO_LARGE (a record above 64 KiB), SYNOD_EXISTS (already registered on this handle), or as
 * synod_put().
 */
SYNOD_API int synod_service_register(struct synod *synod, const char *service,
                                     const struct synod_service_options *options,
                                     struct synod_service **registration);

/* Return the instance's id, or its status.  With a wildcard address, a default id is final only
 * once the instance has been registered.  The string stays valid as long as the registration. */
SYNOD_API const char *synod_service_id(struct synod_service *service);
SYNOD_API enum synod_service_status synod_service_status(struct synod_service *service);

/* Update the record without blocking.  The latest values are written when the ensemble is
 * reachable.  They return SYNOD_OK, BAD_ARGUMENT, NO_MEMORY, TOO_LARGE or FORKED. */
SYNOD_API int synod_service_set_health(struct synod_service *service, enum synod_health health);
SYNOD_API int synod_service_set_weight(struct synod_service *service, unsigned weight);
/* Replace the tags with a copy of TAGS. */
SYNOD_API int synod_service_set_tags(struct synod_service *service, const char *const *tags,
                                     size_t count);
/* Set one metadata entry, or remove it if VALUE is NULL. */
SYNOD_API int synod_service_set_metadata(struct synod_service *service, const char *name,
                                         const char *value);

/* Return the current health, combined from the program's own and its checks; SYNOD_CRITICAL in a
 * forked child. */
SYNOD_API enum synod_health synod_service_health(struct synod_service *service);

/*
 * Set the record to draining, wait DRAIN_MS for callers to notice, delete it, and always free the
 * registration.  If another process stands by, it gets the record instead, and nothing is drained.
 * In a callback or a check function the call neither drains nor blocks.  Accepts NULL.
 * synod_close() ends the remaining registrations; do not use them afterwards.
 *
 * Returns SYNOD_OK, SYNOD_FORKED, or SYNOD_UNKNOWN if there was no response within the call
 * timeout; the record is then deleted with the session.
 */
SYNOD_API int synod_service_deregister(struct synod_service *service, unsigned drain_ms);

/* Like synod_service_deregister(), but wait at most TIMEOUT_MS (0: the call timeout) for the
 * deletion.  After SYNOD_UNKNOWN the library keeps trying. */
SYNOD_API int synod_service_close(struct synod_service *service, unsigned drain_ms,
                                  unsigned timeout_ms);

/*
 * Call this when the program is failing, before it deregisters or closes its handle, so that
 * monitoring can tell the crash from an orderly stop.  Returns true if an operator has drained the
 * instance.  The record then stays, so that the next process inherits the drain, and synod_close()
 * leaves the session to expire with its locks.  Never blocks.  Accepts NULL.
 */
SYNOD_API bool synod_service_keep_drain(struct synod_service *service);

/* ---- instances with checks that the ensemble runs ---- */

/* A check that the members run.  Consumers of the service see only its struct synod_check_result,
 * so the target, the headers and the body may contain credentials. */
struct synod_check_definition {
	/* HTTP, TCP, GRPC, TTL (critical unless reported every TTL_MS) or EXTERNAL (changed only by
	 * reports).  The ensemble never runs commands. */
	enum synod_check_kind kind;
	/* Up to 512 bytes, unique in the instance.  NULL: the name of the kind, such as "http", and
	 * then "http-2" and so on. */
	const char *id;
	const char *name;  /* up to 512 bytes; NULL: empty */
	const char *notes; /* up to 4,096 bytes; NULL: empty */
	/* HTTP: a URL.  TCP: HOST:PORT.  GRPC: HOST:PORT or HOST:PORT/SERVICE. */
	const char *target;
	uint64_t interval_ms; /* 1 s to 24 h; 0: 10,000 */
	uint64_t timeout_ms;  /* up to 24 h; 0: 10,000 */
	uint64_t ttl_ms;      /* TTL: 1 s to 7 days */
	/* Remove the instance when the check has been critical for this long; 0: never. */
	uint64_t deregister_after_ms;
	/* Consecutive results that change the status. */
	unsigned successes_before_passing; /* 0: 1 */
	unsigned failures_before_warning;  /* 0: failures_before_critical */
	unsigned failures_before_critical; /* 0: 1 */
	/* HTTP only. */
	const char *method;               /* NULL: GET */
	const struct synod_pair *headers; /* at most 64, with 8 KiB in total; names may repeat */
	size_t header_count;
	const char *body; /* up to 16 KiB of UTF-8 */
	bool disable_redirects;
	bool use_tls; /* TCP and GRPC; for HTTP, the URL decides */
	bool tls_skip_verify;
	const char *tls_server_name;
	/* The status and output of a new check.  Without HAS_STATUS it is critical, and the
	 * instance is starting.  An EXTERNAL check takes them at every registration. */
	bool has_status;
	enum synod_health status;
	const char *output;
	uint64_t reserved[6];
};

struct synod_update_options {
	/* The result that a callback receives has only `error`, `message` and `revision`. */
	struct synod_call call;
	/* Optional.  It receives the reason for an error that the function returns, or "". */
	char *message;
	size_t message_size;
	uint64_t reserved[4];
};

struct synod_registration {
	/* A NULL id becomes "ADDRESS-PORT".  HEALTH applies only to an instance without checks. */
	struct synod_instance instance;
	const struct synod_check_definition *checks; /* at most 32 */
	size_t check_count;
	uint64_t lease;         /* the instance ends with this lease; 0: it is persistent */
	unsigned brake_percent; /* as in struct synod_service_options */
	bool keep_other_checks; /* keep the registered checks that CHECKS does not name */
	uint64_t reserved[6];
};

/*
 * The following functions block, or call options->call.done, as described in synod.h.  Their
 * arguments are copied, and OPTIONS may be NULL.  Each reads the record and writes it back if it is
 * unchanged, so calls that are in flight together are not ordered.  They need the read and write
 * permissions on the instance.  Besides the errors of synod_put(), they return SYNOD_BAD_PATH
 * (names), SYNOD_BAD_ARGUMENT and SYNOD_NOT_FOUND (the instance or the check).
 */

/*
 * Register an instance that outlives this program.  Registering again replaces its fields and
 * checks, but keeps a drain and the status of every check with the same id.  An identical
 * registration changes nothing, except that it restarts the TTLs.
 */
SYNOD_API int synod_instance_register(struct synod *synod, const char *service,
                                      const struct synod_registration *registration,
                                      const struct synod_update_options *options);

/* Remove an instance and its checks.  Needs the read and delete permissions. */
SYNOD_API int synod_instance_deregister(struct synod *synod, const char *service, const char *id,
                                        const struct synod_update_options *options);

/*
 * Set the status (passing, warning or critical) of a TTL or EXTERNAL check, and restart its TTL.  A
 * NULL CHECK selects the only such check.  OUTPUT may be NULL, and is truncated to 4,096 bytes.  A
 * report that changes nothing writes nothing.
 */
SYNOD_API int synod_instance_report(struct synod *synod, const char *service, const char *id,
                                    const char *check, enum synod_health status, const char *output,
                                    const struct synod_update_options *options);

/* Set an instance to draining until synod_instance_undrain().  REASON is truncated to 4,096 bytes;
 * NULL keeps an earlier reason. */
SYNOD_API int synod_instance_drain(struct synod *synod, const char *service, const char *id,
                                   const char *reason, const struct synod_update_options *options);

/* End a drain.  Returns SYNOD_BAD_ARGUMENT for an instance of synod_service_register() that is
 * draining by itself. */
SYNOD_API int synod_instance_undrain(struct synod *synod, const char *service, const char *id,
                                     const struct synod_update_options *options);

/* ---- resolvers and load balancing ---- */

struct synod_resolver;

/* Selects the instances that match every field that is set. */
struct synod_filter {
	unsigned health;         /* the sum of 1 << enum synod_health; 0: passing and warning */
	const char *const *tags; /* all must be present */
	size_t tag_count;
	const struct synod_pair *metadata; /* all must match; a NULL value matches any */
	size_t metadata_count;
	const char *zone;
	const char *version;
	uint64_t usable_only; /* not 0: synod_resolver_list() omits suspects that are not in use */
	uint64_t reserved[1];
};

enum synod_balance {
	SYNOD_TWO_CHOICES = 0, /* the less loaded of two random instances, by weight */
	SYNOD_ROUND_ROBIN = 1,
	SYNOD_RANDOM = 2,
	SYNOD_WEIGHTED = 3, /* at random, in proportion to the weights */
	SYNOD_LEAST_IN_USE = 4,
	SYNOD_HASH = 5, /* consistent hashing of the key, with bounded load */
};

/*
 * Each instance has a circuit breaker: closed (calls pass), open (none do) or half open (a few
 * trial calls).  It belongs to the id, and survives changes of the record and absences of up to a
 * minute.
 */
struct synod_breaker_options {
	unsigned failures;        /* consecutive failures that open it; 0: 5; UINT_MAX: never */
	unsigned failure_percent; /* failure rate that opens it; 0: 50; above 100: never */
	unsigned window_ms;       /* 0: 10,000 */
	unsigned calls_min;       /* minimum calls in the window for the rate; 0: 20 */
	unsigned open_ms;         /* 0: 1,000; doubles after each failed trial */
	unsigned open_max_ms;     /* 0: 30,000 */
	unsigned trials;          /* consecutive successful trials that close it; 0: 1 */
	uint64_t reserved[2];
};

enum synod_breaker_state {
	SYNOD_BREAKER_CLOSED = 0,
	SYNOD_BREAKER_OPEN = 1,
	SYNOD_BREAKER_HALF_OPEN = 2,
};

struct synod_resolver_options {
	struct synod_filter filter; /* copied */
	enum synod_balance balance;
	/* Prefer instances in this zone while they can take an even share of the load; the rest
	 * spills over to other zones.  NULL: ignore zones. */
	const char *zone;
	struct synod_breaker_options breaker;
	unsigned concurrent_max; /* maximum concurrent calls per instance; 0: no limit */
	unsigned load_percent;   /* SYNOD_HASH: maximum load, in percent of the mean; 0: 125 */
	/* Time for a new instance to reach full weight, from a tenth; 0: none. */
	unsigned slow_start_ms;
	/* Called after the instances, the staleness or the mass-expiry state changed.  All later
	 * picks see the change. */
	void (*on_change)(void *context, struct synod_resolver *resolver);
	void *context;
	uint64_t allow_stale; /* as in struct synod_watch_options */
	uint64_t reserved[5];
};

struct synod_resolver_status {
	uint64_t revision; /* 0: no state received yet */
	bool is_stale;     /* the ensemble is unavailable; the last known state is used */
	uint64_t age_ms;   /* how long it has been stale */
	bool brake_holds;  /* the suspects exceed the mass-expiry threshold */
	size_t instances;  /* total */
	size_t usable;     /* match the filter and can be picked */
	size_t suspects;
	size_t malformed; /* records that could not be read */
	size_t open;      /* breakers that are open now */
	int error;        /* why the watch is interrupted, or SYNOD_OK */
	uint64_t reserved[8];
};

/*
 * Keep a local copy of SERVICE's instances, updated by a watch.  Returns at once with SYNOD_OK,
 * BAD_PATH, BAD_ARGUMENT, NO_MEMORY, LIMIT or CLOSED.  The copy is empty until the first state
 * arrives (see synod_resolver_wait()), and while the service does not exist.  Lookups never contact
 * the ensemble, so they work while it is unavailable.
 *
 * While the user lacks read or watch permission on the service, the resolver has no instances and
 * its status has the error SYNOD_DENIED.  It tries again every second.
 *
 * In a forked child, an inherited resolver is no longer updated.  Its functions return
 * SYNOD_FORKED, which is also the error of its status; synod_pick_done() and
 * synod_resolver_close() do nothing.
 */
SYNOD_API int synod_resolver_open(struct synod *synod, const char *service,
                                  const struct synod_resolver_options *options,
                                  struct synod_resolver **resolver);

/* Wait until the first state has arrived and at least COUNT instances are usable.  Returns
 * SYNOD_OK, SYNOD_TIMEOUT, SYNOD_DENIED, or SYNOD_BAD_ARGUMENT in a callback. */
SYNOD_API int synod_resolver_wait(struct synod_resolver *resolver, size_t count,
                                  unsigned timeout_ms);

SYNOD_API void synod_resolver_status(struct synod_resolver *resolver,
                                     struct synod_resolver_status *status);

/* Return the error of the status, and write the member's explanation, or "", to TEXT (SIZE bytes).
 */
SYNOD_API int synod_resolver_problem(struct synod_resolver *resolver, char *text, size_t size);

struct synod_instances {
	const struct synod_instance *const *instances; /* by id */
	size_t count;
};

/*
 * Return a copy of the instances that match FILTER (NULL: all, whatever their health), including
 * suspects unless it has usable_only.  An instance with a protected check is included only while it
 * is in use, or if FILTER accepts every health.  Malformed records are only counted in the status.
 * Returns SYNOD_OK or SYNOD_NO_MEMORY.
 */
SYNOD_API int synod_resolver_list(struct synod_resolver *resolver,
                                  const struct synod_filter *filter,
                                  struct synod_instances **instances);
SYNOD_API void synod_instances_free(struct synod_instances *instances); /* accepts NULL */

struct synod_pick_options {
	const void *key; /* SYNOD_HASH, or after synod_resolver_use_keys(); otherwise ignored */
	size_t key_size;
	/* The id of an instance to avoid if there is another, such as that of the last attempt, or
	 * "".  Unless it is NULL, the pick is a retry. */
	const char *avoid;
	uint64_t reserved[2];
};

struct synod_pick {
	const struct synod_instance *instance; /* valid until synod_pick_done() */
	uint64_t begun_ms;
	void *slot; /* private, like the next field */
	void *origin;
	uint64_t reserved[2];
};

enum synod_outcome {
	SYNOD_SUCCEEDED = 0,
	SYNOD_FAILED = 1,    /* counts against the instance */
	SYNOD_ABANDONED = 2, /* counts neither for nor against it */
};

/*
 * Pick an instance for a call, without blocking or allocating.  Call synod_pick_done() once for
 * every pick.  Silent instances are a last resort: see the top of this file.  OPTIONS may be NULL.
 *
 * A pick without a key avoids an instance after a failed call: briefly after a rare failure, and
 * for up to 10 s after several.
 *
 * A retry avoids the instances whose latest call has failed within the breaker's window_ms, and
 * leaves the zone if that has no other.  A thread's next pick after it has reported SYNOD_FAILED is
 * a retry.  If a retry may run in another thread, or after other picks, set AVOID.
 *
 * Returns SYNOD_OK, SYNOD_NOT_FOUND (no usable instance), SYNOD_BUSY (every usable instance has an
 * open breaker or is at concurrent_max) or SYNOD_DENIED.
 */
SYNOD_API int synod_resolver_pick(struct synod_resolver *resolver,
                                  const struct synod_pick_options *options,
                                  struct synod_pick *pick);
SYNOD_API void synod_pick_done(struct synod_pick *pick, enum synod_outcome outcome);

/*
 * From now on, send every pick that has a key to the key's instance, whatever the resolver's rule.
 * That is the instance that SYNOD_HASH chooses without load; here load does not move a key, but an
 * open breaker, concurrent_max and a retry do.  Picks without a key follow the rule.  The first
 * call builds an index of the instances; later calls, and calls with SYNOD_HASH, have no effect.
 *
 * Returns SYNOD_OK or SYNOD_NO_MEMORY.
 */
SYNOD_API int synod_resolver_use_keys(struct synod_resolver *resolver);

/* Return the state of an instance's circuit breaker, or SYNOD_NOT_FOUND. */
SYNOD_API int synod_resolver_breaker(struct synod_resolver *resolver, const char *id,
                                     enum synod_breaker_state *state);

/* Close the resolver, before its handle.  Unfinished picks stay valid.  No callback runs
 * afterwards, except one that is the caller.  Accepts NULL. */
SYNOD_API void synod_resolver_close(struct synod_resolver *resolver);

/* ---- service administration ---- */

struct synod_service_summary {
	const char *name;
	size_t instances;
	/* Instances by enum synod_health, without suspects and malformed records. */
	size_t health[5];
	size_t suspects;
	size_t malformed;
	bool brake_holds;
	unsigned brake_percent;
	uint64_t reserved[8];
};

struct synod_services {
	struct synod_service_summary *services; /* by name */
	size_t count;
};

/* List all services.  Blocks.  Returns SYNOD_OK, also for an empty list, or as synod_list(). */
SYNOD_API int synod_services(struct synod *synod, unsigned timeout_ms,
                             struct synod_services **services);
SYNOD_API void synod_services_free(struct synod_services *services); /* accepts NULL */

/*
 * Set any instance to draining, or delete it; its program is notified.  Both block.  They return
 * SYNOD_OK, SYNOD_NOT_FOUND, SYNOD_BAD_PATH, SYNOD_BAD_ARGUMENT (draining a malformed record), or
 * as synod_set() and synod_delete().
 */
SYNOD_API int synod_services_drain(struct synod *synod, const char *service, const char *id);
SYNOD_API int synod_services_remove(struct synod *synod, const char *service, const char *id);

/* Set a service's mass-expiry threshold to PERCENT (1 to 100; 100 disables it), creating the
 * service if necessary.  Above it, lookups return silent instances beside healthy ones.  0 restores
 * the default: a threshold of 50 without that effect.  Blocks. */
SYNOD_API int synod_services_brake(struct synod *synod, const char *service, unsigned percent);

/* ---- retries ---- */

/*
 * A lock-free retry budget, shared by related calls, that prevents retry storms.  Retries may add
 * PERCENT to the load, and PER_SECOND retries are always allowed.  Initialise it with
 * SYNOD_RETRY_BUDGET(percent, per_second).
 */
struct synod_retry_budget {
	unsigned percent;
	unsigned per_second;
	uint64_t state[2]; /* private */
	uint64_t reserved[2];
};
/* clang-format off */
#define SYNOD_RETRY_BUDGET(percent, per_second) { (percent), (per_second), { 0, 0 }, { 0, 0 } }
/* clang-format on */

struct synod_retry_options {
	unsigned attempts_max; /* the first one included; 0: 4 */
	unsigned base_ms;      /* the first delay is up to this; 0: 20 */
	unsigned delay_max_ms; /* delays double up to this; 0: 2,000 */
	unsigned deadline_ms;  /* from synod_retry_begin(); no attempt begins later; 0: 10,000 */
	struct synod_retry_budget *budget; /* NULL: none */
	uint64_t reserved[2];
};

struct synod_retry {
	struct synod_retry_options options;
	unsigned attempts;
	uint64_t begun_ms;
	uint64_t random;
	uint64_t reserved[2];
};

/* Call this before the first attempt.  OPTIONS may be NULL. */
SYNOD_API void synod_retry_begin(struct synod_retry *retry,
                                 const struct synod_retry_options *options);

/*
 * After a failed attempt, return whether to retry, and the delay.  Uses exponential backoff with
 * full jitter (M. Brooker, "Exponential Backoff and Jitter", 2015).  Returns false when the
 * attempts, the budget or the deadline are exhausted.
 */
SYNOD_API bool synod_retry_next(struct synod_retry *retry, unsigned *delay_ms);

/* Like synod_retry_next(), and sleep for the delay. */
SYNOD_API bool synod_retry_wait(struct synod_retry *retry);

/* Return the time left until the deadline. */
SYNOD_API unsigned synod_retry_remaining_ms(const struct synod_retry *retry);

#if defined __cplusplus && defined __GNUC__
#pragma GCC diagnostic pop
#endif

#ifdef __cplusplus
}
#endif

#endif
