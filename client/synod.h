/*
 * Synod: the C client library.
 *
 * Handles are opaque.  Most calls take an options structure; a zeroed structure or a NULL pointer
 * selects the defaults.
 *
 * Blocking and asynchronous calls.  Without options->call.done, a call blocks until its outcome is
 * known, returns its error code, and passes the result through its last argument.  With
 * options->call.done, it returns at once.  SYNOD_OK then means that the callback will be called
 * exactly once, with a result that is valid only during the callback.  Any other code (an invalid
 * argument, SYNOD_BUSY, SYNOD_NO_MEMORY, SYNOD_CLOSED) means that it will not be called.
 *
 * Callbacks.  The callbacks of a handle run one at a time, on a library thread or on a thread that
 * is inside a blocking call on the same handle.  They never run inside a non-blocking call, so you
 * may hold a mutex that callbacks take while you make such calls.  Callbacks must not block.  They
 * may make asynchronous calls, which are sent together.  A blocking call in a callback returns
 * SYNOD_BAD_ARGUMENT, except synod_close(), which is deferred.
 *
 * Outcomes.  A call ends with SYNOD_OK, with a definite error (nothing was changed), or, for a
 * write that was sent, with SYNOD_UNKNOWN: the call timed out or was cancelled, or the session
 * ended.  The library finds the members, follows the leader, reconnects with jitter and
 * resends lost requests.  A resent write is applied exactly once, because it carries its session
 * and a sequence number.  The writes of a handle are applied in the order in which they were made.
 *
 * After SYNOD_UNKNOWN, a linearizable read on the same handle settles the outcome: a write that it
 * does not see is never applied.  Nor is the write applied after the handle's next one.  A read on
 * another handle proves nothing until the write's session has ended: see synod_session_end().
 *
 * Ordering.  Callbacks receive the results of writes in the order in which the writes were made, at
 * any member and across failovers.  No result waits for that beyond its call's timeout, and writes
 * that were not executed (SYNOD_TIMEOUT, SYNOD_CANCELLED, SYNOD_BUSY) may be reported earlier.  A
 * linearizable read never returns an older state than an earlier result did; a listing of several
 * pages shows the state at its first page.  Reads and writes that are in flight together are not
 * ordered, but a linearizable read that starts after a write's result includes that write.
 *
 * Interrupting a call.  A call ends early on its timeout, on cancellation from another thread (see
 * synod_cancel_new()), or on synod_close().
 *
 * Closing a handle releases its locks and elections, revokes the leases that it granted and still
 * renews, and then ends its session, which deletes its ephemeral nodes.  If the session has already
 * ended, the leases are left to expire.
 *
 * Limits.  A handle can have 65,536 calls or 64 MiB of requests outstanding.  Further calls fail
 * with SYNOD_BUSY.
 *
 * Times are in milliseconds and sizes in bytes.  All functions are thread-safe.  The library never
 * aborts the program: when memory runs out, calls return SYNOD_NO_MEMORY.
 *
 * Compatibility.  Structures keep their size.  New fields replace `reserved` words, and zero
 * selects the earlier behaviour, so initialise and copy a structure as a whole ({0}, or designated
 * initialisers).  Enumerations may gain values; handle unknown ones.  A program runs with every
 * later library that has the same soname.
 */
#ifndef SYNOD_H
#define SYNOD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SYNOD_API __attribute__((visibility("default")))

/* ---- versions and errors ---- */

#define SYNOD_VERSION "0.11.0"

/* The version as a number: major * 1,000,000 + minor * 1,000 + patch. */
#define SYNOD_VERSION_NUMBER 11000

/* Functions and structures share names, as in POSIX's stat(). */
#if defined __cplusplus && defined __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#endif

/* Return the version of the library that the program is running with. */
SYNOD_API const char *synod_version(void);
SYNOD_API unsigned synod_version_number(void);

#ifndef SYNOD_ERROR_CODES
#define SYNOD_ERROR_CODES
enum synod_error {
	SYNOD_OK = 0,
	SYNOD_NOT_FOUND = 1,
	SYNOD_EXISTS = 2,
	SYNOD_NO_PARENT = 3,
	SYNOD_NOT_EMPTY = 4,
	SYNOD_CONFLICT = 5, /* a condition does not hold */
	SYNOD_COMPACTED = 6,
	SYNOD_SESSION_ENDED = 7,
	SYNOD_NO_CHILDREN = 8, /* ephemeral and leased nodes cannot have children */
	SYNOD_NO_LEASE = 9,
	SYNOD_FENCED = 10, /* the guard's lock or claim is not held with this token */
	SYNOD_NOT_HELD = 11,
	SYNOD_HELD = 12, /* another client holds the lock */
	SYNOD_NOT_A_LOCK = 13,
	SYNOD_LIMIT = 14, /* too many of something */
	SYNOD_QUOTA = 15, /* the message names the quota */
	SYNOD_SESSION_MOVED = 16,
	SYNOD_BAD_PATH = 20,
	SYNOD_RESERVED = 21,
	SYNOD_TOO_LARGE = 22,
	SYNOD_BAD_ARGUMENT = 23,
	SYNOD_BAD_MESSAGE = 24,
	SYNOD_UNSUPPORTED = 25,
	SYNOD_BAD_CONFIG = 26,
	SYNOD_BAD_ACL = 27,
	SYNOD_WRONG_PROTOCOL = 30,
	SYNOD_WRONG_CLUSTER = 31,
	SYNOD_WRONG_MEMBER = 32,
	SYNOD_WRONG_DISK = 33,
	SYNOD_WRONG_SECRET = 34,
	SYNOD_UNTRUSTED = 35,
	SYNOD_DENIED = 36, /* the user lacks a permission */
	SYNOD_WRONG_LOGIN = 37,
	SYNOD_RETRY = 40,
	SYNOD_NO_QUORUM = 41,
	SYNOD_BUSY = 42,
	SYNOD_NO_SPACE = 43,
	SYNOD_OUT_OF_ORDER = 44,
	SYNOD_TIMEOUT = 45,
	SYNOD_UNKNOWN = 46, /* the write may or may not have been applied */
	SYNOD_CLOSED = 47,
	SYNOD_CANCELLED = 48, /* by synod_cancel() */
	SYNOD_FORKED = 49,    /* the handle belongs to the parent process */
	SYNOD_IO = 60,
	SYNOD_CORRUPT = 61,
	SYNOD_LOCKED = 62,
	SYNOD_NO_MEMORY = 63,
	SYNOD_IN_USE = 64,
	SYNOD_NO_MEMBER = 70, /* 70 to 77: membership changes */
	SYNOD_IS_MEMBER = 71,
	SYNOD_LAST_VOTER = 72,
	SYNOD_CHANGING = 73,
	SYNOD_NOT_READY = 74,
	SYNOD_WRONG_TOKEN = 75,
	SYNOD_JOINED = 76,
	SYNOD_REMOVED = 77,
};
#endif

/* Return the name of ERROR ("NOT_FOUND"), its description, or advice on what to do next.  The
 * strings are static and never NULL. */
SYNOD_API const char *synod_error_name(int error);
SYNOD_API const char *synod_error_text(int error);
SYNOD_API const char *synod_error_hint(int error);

/* ---- client handles ---- */

struct synod;
struct synod_change;

enum synod_state {
	SYNOD_CONNECTED, /* connected, and the session, if any, is confirmed */
	SYNOD_SUSPENDED, /* disconnected; the session may still be alive */
	SYNOD_EXPIRED,   /* the session has ended; the next write opens a new one */
};

/* Details of a state change.  The strings are valid during the callback. */
struct synod_state_info {
	enum synod_state state;
	unsigned remaining_ms;
	const char *member; /* address of the current or last member; NULL: none yet */
	int error;          /* the reason; SYNOD_OK when connected */
	const char *why;    /* the reason as text; never NULL */
	uint64_t session;   /* 0: none is open */
	uint64_t reserved[8];
};

enum synod_log_level {
	SYNOD_LOG_WARNING = 1, /* no member responds, or a session is lost */
	SYNOD_LOG_INFO = 2,    /* connections, disconnections and delays */
	SYNOD_LOG_DEBUG = 3,   /* also retries */
};

/* PEM files: see synod_options.tls. */
struct synod_tls {
	const char *authority;   /* CA of the members; NULL: the system's CAs */
	const char *certificate; /* client certificate; NULL: none */
	const char *key;         /* private key, mode 0600; NULL: in the certificate file */
	uint64_t reserved[5];
};

/* Credentials for an ensemble with access control, if no certificate names the user.  Give a USER
 * and PASSWORD, or only a TOKEN, which is faster to check and easier to revoke. */
struct synod_login {
	const char *user;
	const char *password;
	const char *token;
	/* The file access.key in a member's data directory.  It gives full access at that member,
	 * or the permissions of USER. */
	const char *access_key;
	/* With access_key, for proxies: the address of the client that sent the password.  Failed
	 * logins count against that address. */
	const char *origin;
	uint64_t reserved[3];
};

/* Identifies a session and proves the right to use it.  Keep it secret. */
struct synod_session_key {
	uint64_t id;
	uint8_t secret[64];
	size_t secret_size; /* 16 to 64 */
};

/*
 * Where a planned move may take a handle.  A member suggests one to a handle that mostly writes (to
 * the leader), that has a site (to a member there), or when it has more than its share of the
 * clients.  Calls, watches and the session are not affected, and no state change is reported.
 * After a failure the handle uses any member, whatever is chosen here.
 */
enum synod_moves {
	/* $SYNOD_MOVES or the credentials file, or else ANY with a site and NAMED without. */
	SYNOD_MOVES_DEFAULT = 0,
	SYNOD_MOVES_OFF = 1,
	/* Only to the handle's endpoints.  If those are all the members, also to later members. */
	SYNOD_MOVES_NAMED = 2,
	SYNOD_MOVES_ANY = 3, /* to any member, at the address that it advertises */
};

/* The continuation of struct synod_options. */
struct synod_extra_options {
	/* Prefer members with this `site` setting.  NULL: $SYNOD_SITE, or else that of the
	 * credentials file; "": none. */
	const char *site;
	uint64_t moves; /* enum synod_moves */
	/* The name that operators see for the handle's sessions and leases: at most 128 bytes of
	 * printable UTF-8.  NULL: $SYNOD_CLIENT_NAME, or else "PROGRAM[PID]@HOST"; "": none. */
	const char *client_name;
	uintptr_t reserved[14 * 8 / sizeof(void *) - 1];
};

struct synod_options {
	/* "HOST:PORT,HOST:PORT,...": one or more members, with IPv6 addresses in brackets.  The
	 * default port is 7400.  NULL: $SYNOD_ENDPOINTS, or else "127.0.0.1:7400".  The library
	 * learns the other members' addresses. */
	const char *endpoints;
	unsigned session_timeout_ms; /* 1,000 to 3,600,000; default 10,000 */
	unsigned call_timeout_ms;    /* default timeout of a call; default 30,000 */
	/* Called at every state change; a new handle is suspended.  REMAINING_MS is how long the
	 * session is still certain to exist (0 if it expired or none is open).  Called again with
	 * SYNOD_SUSPENDED and 0 when that time has passed, and if no member responds within 1.5 s
	 * of synod_open().  synod_problem() gives the reason. */
	void (*on_state)(void *context, enum synod_state state, unsigned remaining_ms);
	/* Called when a node of this session is deleted by a request, including one from this
	 * handle, or is taken over (the cause is then SYNOD_CAUSE_SUPERSEDED, and OWNER is the new
	 * owner).  Not called when the session ends; on_state reports that. */
	void (*on_loss)(void *context, const struct synod_change *change);
	void *context;
	bool own_loop; /* see synod_fd() */
	/* Called after on_state, with the member and the reason. */
	void (*on_state_info)(void *context, const struct synod_state_info *info);
	/* Receives the library's log lines, without a newline.  They never contain node data or
	 * secrets.  Beyond about 50 lines per second, lines are dropped and counted.  It runs like
	 * any other callback. */
	void (*on_log)(void *context, enum synod_log_level level, const char *text);
	uint64_t log_level; /* most verbose level for on_log; 0: SYNOD_LOG_INFO */
	/* A credentials file from `synod init` or `synod cert issue`, for mutual TLS.  Its
	 * endpoints apply if neither the options nor $SYNOD_ENDPOINTS name any.  NULL:
	 * $SYNOD_CREDENTIALS; "": no TLS. */
	const char *credentials;
	/* TLS with your own files, instead of a credentials file.  Even an empty one encrypts. */
	const struct synod_tls *tls;
	/* NULL: use the credentials file, or $SYNOD_TOKEN, or $SYNOD_USER and $SYNOD_PASSWORD. */
	const struct synod_login *login;
	/* Take over this session instead of opening one: see synod_session_export(). */
	const struct synod_session_key *resume;
	const struct synod_extra_options *extra; /* NULL: the defaults */
};

/*
 * Open a handle, and return at once.  The library connects in the background and opens a session at
 * the first write.  OPTIONS is copied and may be NULL.  Free the handle with synod_close().
 *
 * Returns SYNOD_OK, SYNOD_BAD_ARGUMENT (endpoints, timeouts), SYNOD_NO_MEMORY, or, for unusable
 * credentials, SYNOD_BAD_CONFIG or SYNOD_IO.  on_log receives the reason.
 *
 * Credential files are read again for each connection.  If the login is refused, calls fail with
 * SYNOD_WRONG_LOGIN.  The library retries it after 10 s to 5 min, or when the file changes.
 */
SYNOD_API int synod_open(const struct synod_options *options, struct synod **synod);

/*
 * End the session and free the handle.  Outstanding calls, including those that block in other
 * threads, end with SYNOD_CLOSED; a write that was sent and gets no response within a second ends
 * with SYNOD_UNKNOWN.  The function returns after all calls and callbacks have returned.  No call
 * on the handle may follow: see synod_enter().  Accepts NULL.
 *
 * If a candidate leads, its term ends first, with on_deposed, and no new lock or term is granted.
 * The handle stays usable and keeps its locks until that callback has returned or, with
 * wait_for_yield, until the yield.  If the yield takes longer than delay_ms plus a tenth of the
 * session timeout (0.1 to 5 s), nothing is released and the session is left to expire; the handle
 * is then never freed, and calls on it fail with SYNOD_CLOSED.  Without on_deposed, a term that the
 * calling thread got from synod_candidate_wait() counts as yielded.
 *
 * In a callback it returns at once, and the handle is closed after the callback returns.
 * Outstanding calls still get their callbacks, and the hooks' on_gone come last.  With own_loop
 * this happens before synod_dispatch() or the blocking call returns.
 *
 * If another process shares one of its registrations, it first waits for the handover: see
 * <synod/discovery.h>.
 *
 * After fork(), the child must open its own handles.  Calls on an inherited handle fail with
 * SYNOD_FORKED, and closing it does not affect the parent.
 */
SYNOD_API void synod_close(struct synod *synod);

/*
 * Keep the handle valid between synod_enter() and synod_leave(), for a thread that makes several
 * calls while another may close it.  Calls fail with SYNOD_CLOSED once closing has begun, and
 * synod_close() waits for synod_leave().  Call them in pairs, in the same thread, and not in a
 * callback.
 *
 * synod_enter() returns SYNOD_OK, or SYNOD_CLOSED, SYNOD_BAD_ARGUMENT or SYNOD_FORKED; do not call
 * synod_leave() after an error.
 */
SYNOD_API int synod_enter(struct synod *synod);
SYNOD_API void synod_leave(struct synod *synod);

/*
 * Run the library in the application's event loop.  With options->own_loop the library does nothing
 * by itself: call synod_dispatch() whenever synod_fd() is readable (POLLIN).  All work and all
 * callbacks run in that call.  Blocking calls still work, and dispatch while they wait.
 *
 * synod_fd() returns a descriptor that the library owns, or -1 without own_loop.  synod_dispatch()
 * never blocks.  It returns SYNOD_OK, or SYNOD_BAD_ARGUMENT without own_loop or in a callback.
 */
SYNOD_API int synod_fd(struct synod *synod);
SYNOD_API int synod_dispatch(struct synod *synod);

/*
 * Write to TEXT why the handle cannot reach the ensemble, such as "10.0.0.1:7400, 10.0.0.2:7400:
 * connection refused".  A SIZE of 512 bytes is enough.  The library keeps retrying.
 *
 * Returns the error with which calls will fail if the problem persists, or SYNOD_OK and an empty
 * text if there is none or the attempt has only just begun.  May be called in a callback.
 */
SYNOD_API int synod_problem(struct synod *synod, char *text, size_t size);

/* Counters since the handle was opened, and its current load. */
struct synod_statistics {
	/* Calls by outcome, including those made by recipes and discovery. */
	uint64_t succeeded;
	uint64_t refused;   /* a definite error, such as SYNOD_NOT_FOUND or SYNOD_CONFLICT */
	uint64_t unserved;  /* SYNOD_TIMEOUT, SYNOD_NO_QUORUM, SYNOD_BUSY and similar */
	uint64_t unknown;   /* SYNOD_UNKNOWN */
	uint64_t abandoned; /* SYNOD_CLOSED, SYNOD_CANCELLED */

	uint64_t repeats; /* requests that were sent again */
	/* Time from request to response. */
	uint64_t round_trips;
	uint64_t round_trip_sum_us;
	uint64_t round_trip_max_us;
	uint64_t round_trip_us; /* moving average; each sample has weight 1/8 */
	uint64_t connections;   /* connections established */
	uint64_t failures;      /* lost connections and failed attempts */
	uint64_t sessions;      /* opened */
	uint64_t sent_bytes;
	uint64_t received_bytes;
	uint64_t events; /* watch events */

	/* Current values. */
	uint64_t outstanding;       /* calls whose outcome is not known yet */
	uint64_t outstanding_bytes; /* of their requests */
	uint64_t awaited;           /* requests sent and awaiting a response */
	uint64_t watches;
	uint64_t queued_events; /* that wait for synod_watch_next() */
	const char *member;     /* address, valid until synod_close(); NULL: none is connected */

	uint64_t moves; /* planned moves; they count neither as connections nor as failures */
	uint64_t reserved[15];
};

/* Fill STATISTICS.  The call is cheap, and may be made in a callback. */
SYNOD_API void synod_statistics(struct synod *synod, struct synod_statistics *statistics);

/* ---- cancellation ---- */

/*
 * A cancellation token.  After synod_cancel_use(), every call that the thread makes carries the
 * token, on any handle, blocking or asynchronous.  synod_cancel() ends these calls, and all later
 * ones, with SYNOD_CANCELLED.
 *
 *     worker   synod_cancel_use(cancel); while (synod_queue_take(...) == SYNOD_OK) ...
 *     another  synod_cancel(cancel); pthread_join(worker, NULL); synod_cancel_free(cancel);
 *
 * SYNOD_CANCELLED means that nothing was changed.  A write that was already sent waits one more
 * second for its response, and otherwise ends with SYNOD_UNKNOWN.  Objects with their own handle,
 * such as a watch or a lock with on_acquired, do not inherit the token: close them instead.
 * Releasing still works after cancellation.
 */
struct synod_cancel;

SYNOD_API int synod_cancel_new(struct synod_cancel **cancel); /* SYNOD_OK or SYNOD_NO_MEMORY */

/* Free the token once no thread uses it.  Calls that still carry it continue.  Accepts NULL. */
SYNOD_API void synod_cancel_free(struct synod_cancel *cancel);

/* Cancel the calls, and return at once.  The token stays cancelled.  May be called in a callback,
 * but not in a signal handler.  Has no effect in a forked child.  Accepts NULL. */
SYNOD_API void synod_cancel(struct synod_cancel *cancel);
SYNOD_API bool synod_is_cancelled(struct synod_cancel *cancel);

/* Attach CANCEL to this thread's later calls, and return the previous token.  NULL means none,
 * which is the initial state of every thread and callback. */
SYNOD_API struct synod_cancel *synod_cancel_use(struct synod_cancel *cancel);

/* ---- tracing ---- */

/*
 * Attach TRACEPARENT ("00-4bf9...-00f0...-01", W3C Trace Context) to this thread's later calls.
 * Members write it to the audit log and the slow-request log.  NULL means none, the default.  A
 * result callback starts with the value of its call; other callbacks start with none.
 *
 * Returns SYNOD_OK, or SYNOD_BAD_ARGUMENT for a malformed value, which also clears the current one.
 */
SYNOD_API int synod_trace_use(const char *traceparent);

/* ---- sessions ---- */

/* Return how long the session is still certain to exist, by a conservative estimate. */
SYNOD_API unsigned synod_session_remaining_ms(struct synod *synod);

/* Return the session's id, or 0 if none is open. */
SYNOD_API uint64_t synod_session_id(struct synod *synod);

/*
 * Write the key of the open session to KEY, or return SYNOD_SESSION_ENDED if none is open.
 *
 * A handle of the same user that is opened with the key in options->resume takes the session over,
 * with its ephemeral nodes and contenders.  No write of the earlier handle is applied after that:
 * it reports SYNOD_EXPIRED, and closing it leaves the session alone.  The new handle reports
 * SYNOD_CONNECTED once it has the session, or SYNOD_EXPIRED if the session has ended or the key is
 * wrong.
 */
SYNOD_API int synod_session_export(struct synod *synod, struct synod_session_key *key);

/* ---- results ---- */

enum synod_node_kind {
	SYNOD_PERSISTENT = 0,
	SYNOD_EPHEMERAL = 1, /* deleted when the session ends; no children */
	SYNOD_LEASED = 2,    /* deleted when its lease ends; no children */
	SYNOD_CONTAINER = 3, /* deleted a minute after its last child */
	SYNOD_TTL = 4,       /* deleted when childless and not written for its TTL */
	SYNOD_LOCK = 5,      /* created by the lock functions */
	SYNOD_CONTENDER = 6, /* a child of a lock: a holder or a waiter */
	SYNOD_SERVICE = 7,   /* a container whose expired children become suspect */
	SYNOD_SUSPECT = 8,   /* such a child: see <synod/discovery.h> */
};

/* The permissions of a node's ACL, with ZooKeeper's values. */
enum synod_acl_permission {
	SYNOD_ACL_READ = 1,   /* its data, the names of its children, and its ACL */
	SYNOD_ACL_WRITE = 2,  /* its data */
	SYNOD_ACL_CREATE = 4, /* children */
	SYNOD_ACL_DELETE = 8, /* children */
	SYNOD_ACL_ADMIN = 16, /* read and replace its ACL */
	SYNOD_ACL_ALL = 31,
};

struct synod_acl_entry {
	unsigned permissions;
	/* "world" with the id "anyone"; "digest" with "USER:HASH"; "ip" with "ADDRESS[/BITS]";
	 * "x509" with the subject of a client certificate; "sasl" with a SASL login; or,
	 * in a write, "auth", which stands for the digest identities of the handle. */
	const char *scheme;
	const char *id; /* NULL: "" */
};

struct synod_acl {
	const struct synod_acl_entry *entries;
	size_t count;
};

/* Set in an ACL summary unless the ACL is the default, world:anyone with all permissions.  The
 * lower bits are then the permissions that world:anyone lacks. */
#define SYNOD_ACL_CUSTOM 32

struct synod_stat {
	uint64_t created; /* revisions */
	uint64_t modified;
	uint64_t children_modified;
	uint64_t version;          /* data writes since creation, from 0 */
	uint64_t children_version; /* creations and deletions of children */
	uint64_t access_version;   /* changes of the ACL */
	uint64_t created_ms;       /* Unix time, informational */
	uint64_t modified_ms;
	uint64_t owner; /* session or lease; 0: none */
	uint64_t data_size;
	uint64_t children; /* current number of children */
	uint64_t sequence; /* number of children ever created */
	bool has_data;     /* absent data differs from empty data */
	enum synod_node_kind kind;
	/* TTL node: its TTL.  Contender: its lock delay.  Suspect: its grace period, or an hour
	 * while mass-expiry protection holds it.  Service: 1 if a threshold of 50 is explicit. */
	uint64_t ttl_ms;
	uint64_t token; /* a contender's fencing token; 0 while it waits */
	/* Contender: 1 exclusive, 2 shared.  Lock: the maximum number of holders.  Service: the
	 * percentage of suspects above which they are kept. */
	uint64_t mode;
	uint64_t acl_summary; /* see SYNOD_ACL_CUSTOM */
	uint64_t reserved[3];
};

struct synod_owner;

struct synod_node {
	const char *path; /* in a listing: the child's name */
	const void *data; /* NULL if absent or not requested; followed by a zero byte */
	size_t size;
	struct synod_stat stat;
	bool has_stat;
	/* With with_owner: the node's session or lease, without its remaining time.  NULL if it has
	 * none. */
	const struct synod_owner *owner;
	uintptr_t reserved[2 * 8 / sizeof(void *) - 1];
};

enum synod_change_kind {
	SYNOD_CREATED = 1,
	SYNOD_MODIFIED = 2,
	SYNOD_DELETED = 3,
	SYNOD_GRANTED = 4, /* a contender got its lock; the revision is its token */
};

/* Why a node was deleted or changed its owner. */
enum synod_cause {
	SYNOD_CAUSE_REQUEST = 0,    /* an explicit request */
	SYNOD_CAUSE_CLOSED = 1,     /* its owner closed its session, or deregistered it */
	SYNOD_CAUSE_EXPIRED = 2,    /* the node or its owner expired */
	SYNOD_CAUSE_REVOKED = 3,    /* its owner was revoked */
	SYNOD_CAUSE_SUPERSEDED = 4, /* another owner took it over */
};

/* Return "request", "closed", "expired" and so on.  The strings are static and never NULL. */
SYNOD_API const char *synod_cause_name(unsigned cause);

struct synod_change {
	uint64_t revision;
	uint64_t ordinal;
	const char *path;
	enum synod_change_kind kind;
	uint64_t version;
	uint64_t owner;
	unsigned cause;          /* enum synod_cause */
	uint64_t previous_owner; /* set if the node was taken over or became suspect */
	const void *data;
	size_t size;
	uint64_t acl_summary; /* see SYNOD_ACL_CUSTOM */
	uint64_t reserved[3];
};

#define SYNOD_UNLIMITED UINT64_MAX

/* The limits and the usage of a subtree. */
struct synod_quota {
	const char *path;
	uint64_t nodes;
	uint64_t nodes_max; /* SYNOD_UNLIMITED: there is no such limit */
	uint64_t bytes;     /* of their data */
	uint64_t bytes_max;
	unsigned soft_percent; /* usage above which the ensemble warns */
	bool is_counting;      /* existing nodes are still being counted */
	uint64_t reserved[4];
};

struct synod_past;

/*
 * The outcome of a call.  Free it, with everything it points to, with synod_result_free().  A
 * blocking call also returns a result on errors (with `error`, and sometimes `message`); the result
 * is NULL only if memory ran out.
 */
struct synod_result {
	int error;
	const char *message; /* details of the error, or NULL */
	uint64_t revision;   /* revision of the state read, or of the write */
	/* Local reads: an upper bound on the staleness.  More than ten years means that the member
	 * does not know. */
	uint64_t stale_ms;
	/* get, stat: the node.  list: the parent.  create, set, put: the path written,
	 * stat.version, and the whole stat with want_stat. */
	struct synod_node node;
	bool has_previous;
	struct synod_node previous;
	struct synod_node *children; /* list */
	size_t child_count;
	struct synod_change *changes; /* log */
	size_t change_count;
	uint64_t oldest_revision;     /* log: history before this is not kept */
	bool more;                    /* list, log: truncated by the limit */
	uint64_t deleted;             /* delete: how many nodes */
	uint64_t id;                  /* lease_grant: the lease; member_add: the member */
	uint64_t ttl_ms;              /* lease_grant: as granted */
	uint64_t token;               /* contend: 0 if waiting; withdraw: the former token */
	uint64_t ahead;               /* contend: contenders ahead in the queue */
	bool then_taken;              /* txn: the conditions held */
	int failed_index;             /* txn: operation that failed, -1: none */
	struct synod_result *results; /* txn: one per operation */
	size_t result_count;
	struct synod_quota *quotas; /* quotas: by path */
	size_t quota_count;
	uint64_t permissions;          /* SYNOD_OP_ACCESS: a set of SYNOD_MAY_READ and so on */
	const struct synod_acl *acl;   /* get_acl */
	uint64_t descendants;          /* count */
	uint64_t deliveries;           /* queue_claim: claims of the item, including this one */
	const struct synod_past *past; /* the calls for stored versions; NULL after an error */
	uintptr_t reserved[2 * 8 / sizeof(void *) - 1];
};

SYNOD_API void synod_result_free(struct synod_result *result); /* accepts NULL */

typedef void synod_done(void *context, const struct synod_result *result);

/* First member of every options structure. */
struct synod_call {
	synod_done *done; /* NULL: block */
	void *context;
	unsigned timeout_ms; /* 0: the handle's call_timeout_ms */
};

/* ---- conditions ---- */

enum synod_condition_kind {
	SYNOD_IF_EXISTS = 1, /* number 1: exists, 0: does not */
	SYNOD_IF_VERSION = 2,
	SYNOD_IF_CREATED = 3,
	SYNOD_IF_MODIFIED = 4,
	SYNOD_IF_OWNER = 5,
	SYNOD_IF_DATA = 6,
	SYNOD_IF_CHILDREN_VERSION = 7,
	SYNOD_IF_CHILDREN = 8,
	/* A guard: a current holder of the lock at PATH, or the claim on the item there, has the
	 * token NUMBER; otherwise the call or the whole transaction fails with SYNOD_FENCED. */
	SYNOD_IF_TOKEN = 9,
	SYNOD_IF_ACL_VERSION = 11, /* stat.access_version, modulo 2^32 */
};

enum synod_relation {
	SYNOD_EQUAL = 0,
	SYNOD_NOT_EQUAL = 2,
	SYNOD_LESS = 3,
	SYNOD_GREATER = 4,
};

struct synod_condition {
	enum synod_condition_kind kind;
	enum synod_relation relation;
	const char *path; /* NULL: the operation's path */
	uint64_t number;
	const void *data; /* SYNOD_IF_DATA; NULL: absent */
	size_t size;
	uint64_t reserved[2];
};

/* ---- writes ---- */

/* A fencing guard: the write fails with SYNOD_FENCED unless LOCK is held with TOKEN.  LOCK may also
 * be the path of a claimed item. */
struct synod_guard {
	const char *lock; /* NULL: no guard */
	uint64_t token;
};

struct synod_write_options {
	struct synod_call call;
	const struct synod_condition *conditions; /* all must hold, else SYNOD_CONFLICT */
	size_t condition_count;
	bool sequential;    /* create: append the parent's counter, %010u, to the name */
	bool make_parents;  /* create, put: create missing parents */
	bool recursive;     /* delete: the whole subtree, in one revision */
	bool want_previous; /* result->previous: the node as it was */
	bool want_stat;     /* result->node.stat: the node as it is now */
	/* create, put: the kind of node.  A put of an existing node with a kind other than
	 * persistent changes its kind and transfers it to this session or lease, whatever its
	 * previous owner. */
	enum synod_node_kind kind;
	uint64_t lease;           /* SYNOD_LEASED */
	uint64_t ttl_ms;          /* SYNOD_TTL: 1 to 2^40 - 1 */
	unsigned brake_percent;   /* SYNOD_SERVICE: 1 to 100; 0: 50 */
	struct synod_guard guard; /* counts as one of the at most 64 conditions */
	/* create, put: raise the node's counter for sequential children to at least this, so that a
	 * copied node does not reuse numbers.  At most 10^18. */
	uint64_t sequence_min;
	/* Sequential create, outside transactions; or NULL.  If the same user has created a node
	 * with the same PATH and key within a day, nothing is created: the result has that node's
	 * path and, with want_stat, its revision in stat.created. */
	const char *idempotency_key;
	/* create, and SYNOD_OP_SET_ACL: the node's ACL.  NULL: the default.  Parents that
	 * make_parents creates get the default.  Not with an idempotency key. */
	const struct synod_acl *acl;
	uint64_t reserved[5];
};

/*
 * Create a node at PATH with a copy of DATA (NULL: absent data).  result->node.path is the path
 * that was created.  RESULT may be NULL in this and all other calls.
 *
 * Returns SYNOD_OK, SYNOD_EXISTS, SYNOD_NO_PARENT, SYNOD_BAD_PATH, SYNOD_RESERVED, SYNOD_TOO_LARGE
 * or SYNOD_CONFLICT.  Any call can also return SYNOD_TIMEOUT or SYNOD_NO_QUORUM (it was not
 * executed), SYNOD_UNKNOWN, SYNOD_BUSY, SYNOD_NO_SPACE, SYNOD_NO_MEMORY, SYNOD_CLOSED or
 * SYNOD_CANCELLED.
 */
SYNOD_API int synod_create(struct synod *synod, const char *path, const void *data, size_t size,
                           const struct synod_write_options *options, struct synod_result **result);

/* Replace the data of an existing node.  Returns SYNOD_NOT_FOUND, or as synod_create(). */
SYNOD_API int synod_set(struct synod *synod, const char *path, const void *data, size_t size,
                        const struct synod_write_options *options, struct synod_result **result);

/* Create the node or replace its data. */
SYNOD_API int synod_put(struct synod *synod, const char *path, const void *data, size_t size,
                        const struct synod_write_options *options, struct synod_result **result);

/* Delete a node.  Errors include SYNOD_NOT_FOUND and, unless recursive, SYNOD_NOT_EMPTY. */
SYNOD_API int synod_delete(struct synod *synod, const char *path,
                           const struct synod_write_options *options, struct synod_result **result);

/* ---- reads ---- */

enum synod_consistency {
	SYNOD_LINEARIZABLE = 0, /* includes every write completed before the read */
	SYNOD_AT_LEAST = 1,     /* from any member, at least as new as a revision */
	SYNOD_LOCAL = 2,        /* the member's state; see result->stale_ms */
	/* Includes every write made earlier on this handle and none made later, without waiting for
	 * their results or for a quorum.  SYNOD_RETRY if a reconnection made that impossible. */
	SYNOD_ORDERED = 3,
};

enum synod_notification_type {
	SYNOD_NODE_CREATED = 1,
	SYNOD_NODE_DELETED = 2,
	SYNOD_NODE_CHANGED = 3,     /* its data */
	SYNOD_CHILDREN_CHANGED = 4, /* a child was created or deleted */
};

/* The end of a one-shot watch.  It is valid during the callback. */
struct synod_notification {
	int error;           /* SYNOD_OK if the node has changed, else why the watch has ended */
	const char *message; /* details of the error, or NULL */
	enum synod_notification_type type; /* with SYNOD_OK */
	const char *path;
	uint64_t revision; /* with SYNOD_OK: a read at this revision includes the change */
	uint64_t reserved[4];
};

/*
 * One-shot watches.  With `watch` in its options, a get, stat or list also sets a watch at the
 * revision that it reads.  That happens if the read succeeds, or if a stat returns SYNOD_NOT_FOUND;
 * the callback is then called exactly once.  The watch of a get or stat reports the node's next
 * creation, change or deletion.  That of a list reports the next creation or deletion of a child,
 * or the deletion of the node.
 *
 * The callback runs after the read's own callback, but possibly before a blocking read has
 * returned.  It precedes the results of later calls that reflect the change, except SYNOD_LOCAL
 * reads just after a reconnection.  The watch needs no session and survives reconnections, but a
 * node that is created and deleted again while the handle is disconnected goes unnoticed.
 *
 * To remove the watch, cancel the token that the read carried (synod_cancel_use()).  Its errors:
 * SYNOD_CANCELLED, SYNOD_CLOSED, SYNOD_DENIED (the node may no longer be read), SYNOD_COMPACTED
 * (the ensemble was recreated), and after a reconnection SYNOD_LIMIT or a failed login.
 */
typedef void synod_on_notification(void *context, const struct synod_notification *notification);

struct synod_read_options {
	struct synod_call call;
	enum synod_consistency consistency;
	uint64_t at_least; /* SYNOD_AT_LEAST */
	bool with_stat;    /* list: each child's stat */
	bool with_data;    /* list, log: data too */
	bool recursive;    /* log: the subtree */
	const char *after; /* list: only names greater than this */
	uint64_t from;     /* log: first revision */
	uint64_t limit;    /* list, log; 0: everything (fetched in pages of one revision) */
	synod_on_notification *watch; /* get, stat, list: leave a one-shot watch; NULL: none */
	void *watch_context;
	/* get, stat, and list with with_stat, outside transactions: not 0 sets each node's owner.
	 */
	uint64_t with_owner;
	uint64_t from_ordinal; /* log: skip the changes of revision FROM with a lower ordinal */
	uint64_t reserved[2];
};

/* Read a node's data and stat.  Errors include SYNOD_NOT_FOUND and SYNOD_BAD_PATH. */
SYNOD_API int synod_get(struct synod *synod, const char *path,
                        const struct synod_read_options *options, struct synod_result **result);

SYNOD_API int synod_stat(struct synod *synod, const char *path,
                         const struct synod_read_options *options, struct synod_result **result);

/* List the children of a node, sorted by name. */
SYNOD_API int synod_list(struct synod *synod, const char *path,
                         const struct synod_read_options *options, struct synod_result **result);

/*
 * Read the changes of a node or subtree, oldest first.  Returns SYNOD_COMPACTED if FROM is no
 * longer kept.  A limit can end the result inside a revision.  If `more` is set, continue with the
 * last change's revision as FROM and its ordinal plus 1 as FROM_ORDINAL.
 *
 * A user without the admin permission on PATH sees changes only from the last change of their
 * permissions there.  If that withholds any, the result's `message` says so, also with SYNOD_OK.
 */
SYNOD_API int synod_log(struct synod *synod, const char *path,
                        const struct synod_read_options *options, struct synod_result **result);

/*
 * Return the quotas at, above and below PATH in result->quotas.  Only call, consistency and
 * at_least of OPTIONS apply.
 *
 * `synod quota` sets quotas.  A write that exceeds one fails with SYNOD_QUOTA and a message that
 * names it.
 */
SYNOD_API int synod_quotas(struct synod *synod, const char *path,
                           const struct synod_read_options *options, struct synod_result **result);

/* Count the descendants of a node in result->descendants. */
SYNOD_API int synod_count(struct synod *synod, const char *path,
                          const struct synod_read_options *options, struct synod_result **result);

/* ---- stored versions ---- */

/*
 * In chosen subtrees, the scopes, the ensemble stores each change of a persistent node with its
 * author, its time and the replaced value.  An old value is exact, or reported as gone.  Reading
 * versions needs the permissions read and history.  Below feature level 9, these calls return
 * SYNOD_UNSUPPORTED.
 */

/* One change of a versioned node. */
struct synod_stored_version {
	const char *path;
	uint64_t revision;
	enum synod_change_kind kind;
	uint64_t version;  /* of the node after the change, or before its deletion */
	uint64_t previous; /* the revision that wrote the replaced value; 0 for a creation */
	uint64_t time_ms;  /* Unix time on the leader's clock */
	/* "anonymous" without a login, "*" with a member's access key, NULL after an expiry. */
	const char *user;
	const char *client_name; /* NULL if unknown, or without the admin permission on / */
	const char *address;     /* the same */
	bool is_gone;            /* the value that this change wrote is no longer kept */
	const void *data;        /* with with_data: that value; NULL if absent */
	size_t size;
	uint64_t reserved[4];
};

enum synod_old_state {
	SYNOD_OLD_ABSENT = 0, /* only with only_differences: the node was created later */
	SYNOD_OLD_EXISTS = 1,
	SYNOD_OLD_GONE = 2, /* unknown: it was trimmed or forgotten */
	/* Only with only_differences: a TTL node, a container or Consul flags at this path have
	 * changed since.  This can follow another entry for the path, even beyond the limit. */
	SYNOD_OLD_UNVERSIONED = 3,
};

/* A versioned node at a past revision. */
struct synod_old_node {
	const char *path;
	enum synod_old_state state;
	const void *data; /* with with_data; NULL if absent */
	size_t size;
	uint64_t created, modified, version, modified_ms; /* as in struct synod_stat */
	bool was_restricted; /* an ACL hid the node or an ancestor, or the node was deleted with an
	                      * ACL of any kind; ACLs themselves are not stored */
	bool has_current;    /* there is a node at the path now, of any kind */
	struct synod_stat current;
	uint64_t reserved[4];
};

struct synod_version_scope {
	const char *path;
	uint64_t bytes_max; /* 0: the subtree is excluded, or its versions are being deleted */
	uint64_t bytes;
	uint64_t versions;
	uint64_t oldest_revision; /* the subtree can be read from this revision on, */
	uint64_t oldest_ms;       /* and from this Unix time on */
	uint64_t reserved[4];
};

struct synod_past {
	struct synod_stored_version *versions; /* versions */
	size_t version_count;
	struct synod_old_node *nodes; /* read_at */
	size_t node_count;
	struct synod_version_scope *scopes; /* scopes */
	size_t scope_count;
	uint64_t revision; /* revision_at */
	const char *next;  /* with result->more: the `after` of the next call */
	bool is_partial;   /* rules or ACLs may have hidden a part of the subtree */
	uint64_t reserved[4];
};

struct synod_past_options {
	struct synod_call call;
	enum synod_consistency consistency;
	uint64_t at_least;     /* SYNOD_AT_LEAST */
	bool recursive;        /* the subtree, including deleted nodes */
	bool with_data;        /* values too */
	bool newest_first;     /* versions */
	bool only_differences; /* recursive read_at: only the nodes that are different now */
	uint64_t from;         /* versions: the first revision */
	uint64_t limit;        /* 0: everything, fetched in pages */
	const char *after;     /* past->next of an earlier result, or NULL */
	uint64_t reserved[4];
};

/*
 * List the stored changes of a node or subtree in result->past->versions, oldest first.  Changes up
 * to result->oldest_revision may be missing, and so may all but the last 100 of a busy node.
 *
 * Returns SYNOD_COMPACTED if there is no scope at, above or below PATH.
 */
SYNOD_API int synod_versions(struct synod *synod, const char *path,
                             const struct synod_past_options *options,
                             struct synod_result **result);

/*
 * Read a node or subtree as it was at REVISION into result->past->nodes, parents first.  Nodes that
 * are never versioned, such as ephemeral ones, count as absent.  In a subtree, check the `state` of
 * each node.  result->revision is the present revision at the start of the read.
 *
 * Returns SYNOD_COMPACTED if PATH is in no scope, if the state of a single node is gone, or if
 * REVISION is older than the subtree's versions.  A single absent node gives SYNOD_NOT_FOUND, and
 * a future revision SYNOD_BAD_ARGUMENT.
 */
SYNOD_API int synod_read_at(struct synod *synod, const char *path, uint64_t revision,
                            const struct synod_past_options *options, struct synod_result **result);

/*
 * Find the revision at which to read PATH as it was at the Unix time TIME_MS, in
 * result->past->revision.  Returns SYNOD_COMPACTED if no version is that old.
 */
SYNOD_API int synod_revision_at(struct synod *synod, const char *path, uint64_t time_ms,
                                const struct synod_past_options *options,
                                struct synod_result **result);

/* List the scopes at, above and below PATH in result->past->scopes, sorted by path.  The nearest
 * one at or above a node decides.  This needs only the read permission. */
SYNOD_API int synod_version_scopes(struct synod *synod, const char *path,
                                   const struct synod_past_options *options,
                                   struct synod_result **result);

/*
 * Keep up to BYTES_MAX (4 KiB to 1 TiB) of versions for the subtree at PATH.  0 deletes them, and
 * excludes the subtree from a scope above it.  Needs the admin permission on /.  This call always
 * blocks.  A TIMEOUT_MS of 0 is the handle's.
 */
SYNOD_API int synod_keep_versions(struct synod *synod, const char *path, uint64_t bytes_max,
                                  unsigned timeout_ms, struct synod_result **result);

/*
 * Erase the old values of a node or subtree, and count them in result->deleted.  Authors, times and
 * the present values stay.  Every member also drops its recent changes of all paths, as synod_log()
 * and watches from a revision read them.  Needs the admin permission on PATH.
 *
 * This call always blocks, and TIMEOUT_MS applies to each of its requests.  After an error some
 * values may remain: call it again.
 */
SYNOD_API int synod_forget_versions(struct synod *synod, const char *path, bool recursive,
                                    unsigned timeout_ms, struct synod_result **result);

/* ---- node ACLs ---- */

/*
 * Prove the digest identity USER to the ensemble in all later calls of this handle.  Returns at
 * once with SYNOD_OK, BAD_ARGUMENT (USER contains ':'), TOO_LARGE (4 KiB), NO_MEMORY, or LIMIT
 * beyond 16 identities.  A wrong password is no error here: it matches no ACL.
 *
 * synod_open() does the same with USER:PASSWORD from $SYNOD_DIGEST or the credentials file.
 */
SYNOD_API int synod_add_digest(struct synod *synod, const char *user, const char *password);

/* Read a node's ACL into result->acl, and its stat.  Needs SYNOD_ACL_READ or SYNOD_ACL_ADMIN;
 * without the latter, the hash of each digest is shown as "x". */
SYNOD_API int synod_get_acl(struct synod *synod, const char *path,
                            const struct synod_read_options *options, struct synod_result **result);

/*
 * Replace a node's ACL, which applies to that node only.  result->node.stat is its new stat.  Only
 * call, conditions and guard of OPTIONS apply.
 *
 * Errors include SYNOD_NOT_FOUND, SYNOD_DENIED and SYNOD_BAD_ACL.
 */
SYNOD_API int synod_set_acl(struct synod *synod, const char *path, const struct synod_acl *acl,
                            const struct synod_write_options *options,
                            struct synod_result **result);

/* ---- transactions ---- */

enum synod_op {
	SYNOD_OP_GET = 1,
	SYNOD_OP_STAT = 2,
	SYNOD_OP_LIST = 3,
	SYNOD_OP_CHECK = 5,
	SYNOD_OP_ACCESS = 7, /* synod_read_txn() only */
	SYNOD_OP_CREATE = 10,
	SYNOD_OP_SET = 11,
	SYNOD_OP_PUT = 12,
	SYNOD_OP_DELETE = 13,
	SYNOD_OP_GET_ACL = 42,
	SYNOD_OP_SET_ACL = 43, /* to write->acl */
	/* Fails with SYNOD_CONFLICT if a versioned node at or below the path has changed after the
	 * revision read->from.  It does not see the transaction's own writes. */
	SYNOD_OP_UNCHANGED = 56,
	/* Acknowledges the claim with `token` on the item at the path, or fails with SYNOD_FENCED.
	 * If the transaction fails for another reason, the item stays claimed. */
	SYNOD_OP_ACK = 59,
};

struct synod_operation {
	enum synod_op op;
	const char *path;
	const void *data;
	size_t size;
	const struct synod_write_options *write; /* its call is ignored; may be NULL */
	const struct synod_read_options *read;
	uint64_t token; /* SYNOD_OP_ACK */
	uint64_t reserved[1];
};

struct synod_transaction {
	const struct synod_condition *conditions; /* each with its path */
	size_t condition_count;
	const struct synod_operation *then_operations; /* if all conditions hold */
	size_t then_count;
	const struct synod_operation *else_operations; /* otherwise */
	size_t else_count;
	uint64_t reserved[4];
};

/*
 * Execute a transaction atomically, in one revision.  Its reads see its earlier writes.  Only
 * `call` and `guard` of OPTIONS apply; each operation has its own options.  SYNOD_OP_CHECK tests
 * write->conditions.
 *
 * Returns SYNOD_OK if a whole branch was executed; result->then_taken says which.  Otherwise
 * nothing was changed: it returns the error of the failed operation, whose index is
 * result->failed_index.  More than 64 conditions, or 10,000 operations in a branch, give
 * SYNOD_BAD_ARGUMENT; a request of 2 MiB or more gives SYNOD_TOO_LARGE.
 */
SYNOD_API int synod_txn(struct synod *synod, const struct synod_transaction *transaction,
                        const struct synod_write_options *options, struct synod_result **result);

/*
 * Execute a read-only transaction: its conditions and all reads of the chosen branch see the state
 * at result->revision.  It is served like any other read, so it is not logged and needs no session.
 * Only call, consistency and at_least of OPTIONS apply.
 *
 * A branch has up to 10,000 operations: GET, STAT, LIST (one page: see `more`), CHECK, GET_ACL, and
 * ACCESS, which returns the caller's permissions at a path.  Each has an entry in result->results
 * with its own error, such as SYNOD_NOT_FOUND, SYNOD_DENIED or SYNOD_CONFLICT; the others still
 * run.
 *
 * Returns SYNOD_OK if a branch was executed; result->then_taken says which.  The whole call fails
 * with SYNOD_DENIED or SYNOD_FENCED for one of the transaction's own conditions, and
 * SYNOD_TOO_LARGE if the results exceed 2 MiB.
 */
SYNOD_API int synod_read_txn(struct synod *synod, const struct synod_transaction *transaction,
                             const struct synod_read_options *options,
                             struct synod_result **result);

/* ---- watches ---- */

enum synod_scope {
	SYNOD_WATCH_NODE = 0,     /* the node at the path, whether it exists or not */
	SYNOD_WATCH_CHILDREN = 1, /* the node and its children */
	SYNOD_WATCH_SUBTREE = 2,  /* the node and all its descendants */
};

enum synod_event_kind {
	SYNOD_EVENT_CHANGES = 1, /* whole revisions, in order, each change once */
	SYNOD_EVENT_STATE = 2,   /* the nodes at a revision; replaces all earlier state */
	SYNOD_EVENT_MARK = 3,    /* all changes up to this revision were delivered */
	SYNOD_EVENT_END = 4,     /* the watch has ended; see `error` */
};

struct synod_event {
	enum synod_event_kind kind;
	uint64_t revision;
	/* CHANGES: the last revision continues in the next event.  STATE: the state continues if
	 * the next event is a STATE of the same revision; otherwise it starts again. */
	bool more;
	bool compacted; /* STATE: changes were missed (trimmed, restore, permissions) */
	const struct synod_change *changes;
	size_t change_count;
	const struct synod_node *nodes; /* each with its full path and stat */
	size_t node_count;
	int error;           /* END */
	const char *message; /* END: may be NULL */
};

struct synod_watch;

typedef void synod_on_event(void *context, struct synod_watch *watch,
                            const struct synod_event *event);

struct synod_watch_options {
	enum synod_scope scope;
	uint64_t from;            /* the first revision to deliver; 0: from now on */
	bool initial;             /* deliver the current state, then every later change */
	bool with_data;           /* include the data of changes and nodes */
	bool marks;               /* deliver progress marks, about every 5 s unless idle */
	synod_on_event *on_event; /* NULL: synod_watch_next() */
	void *context;
	char *message; /* optional; receives the reason for SYNOD_BAD_PATH */
	size_t message_size;
	/* Not 0: a member without a quorum starts the watch from its local database, which may be
	 * out of date; synod_problem() reports that. */
	uint64_t allow_stale;
	uint64_t reserved[1];
};

/*
 * Watch PATH until synod_watch_close().  Every change is delivered once and in order, also across
 * reconnections and failovers.  If the history needed to resume is gone, the current state is
 * delivered instead (`compacted`).  On one handle, an event precedes every result that reflects it,
 * except results of SYNOD_LOCAL reads while no member is connected.
 *
 * Returns at once with SYNOD_OK, BAD_PATH, BAD_ARGUMENT, NO_MEMORY, LIMIT or CLOSED.  A refusal by
 * the ensemble arrives as an END event: BAD_ARGUMENT (a future revision), LIMIT (10,000 watches per
 * handle), TOO_LARGE (a state above 128 MiB: list it, and watch from the listing's revision + 1),
 * WRONG_LOGIN, DENIED or UNTRUSTED.  The last three also end a running watch when the user is
 * removed or the secret, permission or certificate is revoked.  END can follow a STATE with `more`;
 * that state is incomplete.
 *
 * Without on_event, the library queues up to 4 MiB of events, or one whole state, and fetches the
 * rest later.
 */
SYNOD_API int synod_watch_open(struct synod *synod, const char *path,
                               const struct synod_watch_options *options,
                               struct synod_watch **watch);

/*
 * Wait up to TIMEOUT_MS for the next event (0: poll; UINT_MAX: no limit).  *EVENT is valid until
 * the next call on this watch.  Only one thread may call it at a time.
 *
 * Returns SYNOD_OK, SYNOD_TIMEOUT, SYNOD_CANCELLED, SYNOD_BAD_ARGUMENT (in a callback, or with
 * on_event), or SYNOD_CLOSED (after END, or when another thread closes the watch or its handle).
 */
SYNOD_API int synod_watch_next(struct synod_watch *watch, unsigned timeout_ms,
                               const struct synod_event **event);

/* Return the revision up to which all changes have been delivered. */
SYNOD_API uint64_t synod_watch_revision(struct synod_watch *watch);

/* Close the watch.  No event is delivered after this returns, unless it is called in a callback.
 * Accepts NULL.  synod_close() closes the remaining watches; do not use them afterwards. */
SYNOD_API void synod_watch_close(struct synod_watch *watch);

/* ---- leases and sessions ---- */

/*
 * Grant a lease with a TTL of TTL_MS (1,000 to 604,800,000); result->id is its id.  It expires
 * TTL_MS after its last keepalive.  Attach any number of nodes by writing them with the kind
 * SYNOD_LEASED.
 *
 * With access control, only its owner, an administrator of "/" or a user with write permission on
 * /synod/leases/OWNER can renew it; without, any client that knows its id.  Errors include
 * SYNOD_BAD_ARGUMENT, SYNOD_LIMIT and SYNOD_DENIED.
 */
SYNOD_API int synod_lease_grant(struct synod *synod, uint64_t ttl_ms, const struct synod_call *call,
                                struct synod_result **result);

/*
 * Renew the lease until synod_lease_let_go(), synod_close(), or its end.  TTL_MS is the granted
 * TTL.  ON_END, if not NULL, is called once if the lease ends; its nodes are then gone.  After a
 * restore from a backup that has the lease, renewal continues there, with the nodes that it owned
 * in the backup.  Returns SYNOD_LIMIT beyond 1,000 leases per handle.
 */
SYNOD_API int synod_lease_keep(struct synod *synod, uint64_t lease, uint64_t ttl_ms,
                               void (*on_end)(void *context, uint64_t lease), void *context);
/* Stop renewing the lease.  Returns SYNOD_NO_LEASE if this handle does not renew it; if it did, the
 * lease has ended, and ON_END was or is being called. */
SYNOD_API int synod_lease_let_go(struct synod *synod, uint64_t lease);

/* Return how long a lease that this handle renews is still certain to exist, or 0. */
SYNOD_API unsigned synod_lease_remaining_ms(struct synod *synod, uint64_t lease);

/* End a lease, and delete its nodes in one revision; result->deleted counts them.  Beyond about
 * 35,000 nodes or 24 MB, the rest go in later revisions and are not counted.  Returns
 * SYNOD_NO_LEASE if it does not exist. */
SYNOD_API int synod_lease_revoke(struct synod *synod, uint64_t lease, const struct synod_call *call,
                                 struct synod_result **result);

/* End any client's session, and delete its nodes.  Returns SYNOD_NO_LEASE if it does not exist. */
SYNOD_API int synod_session_end(struct synod *synod, uint64_t session,
                                const struct synod_call *call, struct synod_result **result);

/* List the nodes of a session or lease in result->children, with their full paths.  Only call,
 * consistency, at_least, after (a path) and limit of OPTIONS apply. */
SYNOD_API int synod_owned(struct synod *synod, uint64_t owner,
                          const struct synod_read_options *options, struct synod_result **result);

struct synod_owner {
	uint64_t id;
	bool is_lease;
	uint64_t timeout_ms;
	uint64_t remaining_ms; /* time until expiry; only the leader knows it */
	bool has_remaining;
	/* The client behind it.  A field is 0 or NULL if it is unknown or the caller may not see
	 * it. The user is also NULL for an anonymous client. */
	uint64_t opened_ms; /* Unix time */
	const char *user;
	const char *
		address; /* the IP address that it last connected from, or granted the lease from */
	const char *client_name;
#if UINTPTR_MAX == UINT32_MAX
	uint32_t reserved[3]; /* the same size with 32-bit pointers */
#endif
};

struct synod_owners {
	struct synod_owner *owners; /* ascending by id */
	size_t owner_count;
};

/* List all sessions and leases, as the leader sees them.  Blocks.  TIMEOUT_MS 0 means 2,000. */
SYNOD_API int synod_owners(struct synod *synod, unsigned timeout_ms, struct synod_owners **owners);
SYNOD_API void synod_owners_free(struct synod_owners *owners);

/* ---- hooks for building recipes ---- */

/* Return whether this thread is in a callback of any handle, where blocking calls fail. */
SYNOD_API bool synod_in_callback(void);

struct synod_hook;

struct synod_hook_options {
	/* Called like on_state of struct synod_options, after it.  Also called with SYNOD_CONNECTED
	 * if the session is renewed after its deadline, before a suspension was reported. */
	void (*on_state)(void *context, enum synod_state state, unsigned remaining_ms);
	/* Called once for each synod_hook_after() that a later one did not replace. */
	void (*on_time)(void *context);
	/* Called in synod_close(), once all terms have ended: the last chance for asynchronous
	 * calls.  It may run concurrently with another callback of the handle. */
	void (*on_close)(void *context);
	/* Called once, after synod_hook_remove() or at the end of synod_close().  All earlier
	 * callbacks of the handle have returned, and only on_free follows.  CONTEXT may be
	 * freed. */
	void (*on_gone)(void *context);
	void *context;
	/* Called once, after on_gone, when no thread is inside the handle any more: see
	 * synod_enter(). */
	void (*on_free)(void *context);
	uint64_t reserved[3];
};

/*
 * Register callbacks for a handle's lifecycle, to build recipes such as locks.  Each callback may
 * be NULL.  Returns SYNOD_OK, BAD_ARGUMENT, NO_MEMORY or CLOSED.  synod_close() removes the
 * remaining hooks; do not use a hook after on_gone.
 */
SYNOD_API int synod_hook_add(struct synod *synod, const struct synod_hook_options *options,
                             struct synod_hook **hook);

/* Schedule on_time in DELAY_MS, replacing any earlier schedule.  UINT_MAX cancels it. */
SYNOD_API void synod_hook_after(struct synod_hook *hook, unsigned delay_ms);

/* Remove the hook, and return at once.  Call it once, also from its own callbacks.  Accepts
 * NULL. */
SYNOD_API void synod_hook_remove(struct synod_hook *hook);

/* ---- low-level lock operations ---- */

struct synod_contend_options {
	struct synod_call call;
	const void *value; /* the contender's data, such as a leader's address */
	size_t size;
	bool shared;       /* hold together with other shared contenders */
	bool try_only;     /* SYNOD_HELD instead of waiting */
	unsigned limit;    /* maximum holders, the same for all contenders; 0: 1 */
	unsigned delay_ms; /* lock delay after the lock is lost; at most 600,000 */
	uint64_t lease;    /* contend for this lease instead of the session; 0: none */
	uint64_t reserved[3];
};

/*
 * Acquire the lock at PATH or join its queue, in one round trip.  The lock is created if necessary.
 * If result->token is not 0, the lock is held.  Otherwise result->ahead contenders are ahead, and
 * the ephemeral node result->node.path gets a SYNOD_GRANTED change when its turn comes.
 *
 * Errors include SYNOD_EXISTS (this session already contends), SYNOD_HELD, SYNOD_NOT_A_LOCK,
 * SYNOD_CONFLICT (a different limit), SYNOD_LIMIT and SYNOD_BAD_PATH.
 *
 * With options->lease the call is idempotent: repeated from any handle, it returns the lease's
 * position or token.  It can also return SYNOD_NO_LEASE.
 */
SYNOD_API int synod_contend(struct synod *synod, const char *path,
                            const struct synod_contend_options *options,
                            struct synod_result **result);

/* Release the lock, or leave its queue.  TOKEN 0 matches any token.  Returns SYNOD_NOT_HELD if this
 * session does not contend.  With a timeout of UINT_MAX it also waits out a full disk. */
SYNOD_API int synod_withdraw(struct synod *synod, const char *path, uint64_t token,
                             const struct synod_call *call, struct synod_result **result);

/* Like synod_withdraw(), for the contender of LEASE. */
SYNOD_API int synod_lease_withdraw(struct synod *synod, const char *path, uint64_t lease,
                                   uint64_t token, const struct synod_call *call,
                                   struct synod_result **result);

/* ---- locks ---- */

struct synod_lock;

struct synod_lock_options {
	const void *value; /* the contender's data, such as a host name; copied */
	size_t size;
	bool shared;       /* a read lock: together with other shared holders */
	unsigned limit;    /* for a semaphore: maximum holders; 0: 1 */
	unsigned delay_ms; /* lock delay: no grant for this long after the lock is lost */
	bool try_only;     /* SYNOD_HELD instead of waiting */
	unsigned wait_ms;  /* give up with SYNOD_TIMEOUT; 0: wait for ever */
	/* If set, synod_lock_acquire() returns at once, and this is called once: with SYNOD_OK when
	 * the lock is held, or with the error that ended the wait.  If you ended the wait, LOCK is
	 * NULL and the error is SYNOD_CANCELLED (before synod_lock_release() returns, or soon after
	 * in a callback) or SYNOD_CLOSED (before synod_close() returns). */
	void (*on_acquired)(void *context, struct synod_lock *lock, int error);
	/* Called once if a held lock is lost: its session ended or may have ended, or the contender
	 * was deleted.  Stop the protected work earlier, before synod_lock_remaining_ms() reaches
	 * 0. */
	void (*on_lost)(void *context, struct synod_lock *lock);
	void *context;
	/* Optional.  On failure it receives the ensemble's message, such as the exceeded quota, or
	 * "".  With on_acquired it must stay valid until that is called. */
	char *message;
	size_t message_size;
	/* Not 0: hold a semaphore or a shared lock together with up to 511 other such requests of
	 * this handle.  All but one use a lease of their own; without one they wait their turn. */
	uint64_t concurrent;
	uint64_t reserved[3];
};

/*
 * Acquire the lock at PATH.  Waiters are served in order of arrival.  A lock that cannot share the
 * session's watch may fail with SYNOD_LIMIT.  *LOCK is set on SYNOD_OK, with on_acquired before any
 * callback.  Free it with synod_lock_release(), which also stops waiting.
 *
 * Requests for one path on one handle are granted one at a time, in order, even for shared locks
 * and semaphores, unless they have the option `concurrent`.  Returns SYNOD_EXISTS if this thread
 * already requested the lock and would deadlock.
 *
 * In a forked child, an inherited lock, election or candidate is not held: its token and remaining
 * time are 0, its guard is fenced, and functions that return a code return SYNOD_FORKED.  Releasing
 * it does not affect the parent.
 */
SYNOD_API int synod_lock_acquire(struct synod *synod, const char *path,
                                 const struct synod_lock_options *options,
                                 struct synod_lock **lock);

/* Return the fencing token, which exceeds that of every earlier holder, or 0 if not held. */
SYNOD_API uint64_t synod_lock_token(struct synod_lock *lock);

/* Return how long the lock is still certain to be held, or 0 if it is lost. */
SYNOD_API unsigned synod_lock_remaining_ms(struct synod_lock *lock);

/* Return a guard for struct synod_write_options.  A guarded write fails with SYNOD_FENCED once the
 * lock is no longer held, also after it was released and the handle closed. */
SYNOD_API struct synod_guard synod_lock_guard(struct synod_lock *lock);

/* Return the path of the contender node, or NULL before the ensemble has responded.  The string is
 * valid until the release. */
SYNOD_API const char *synod_lock_contender(struct synod_lock *lock);

/*
 * Release the lock or stop waiting, and always free LOCK.  Waits for the lock's running callbacks,
 * and up to TIMEOUT_MS (0: the handle's timeout) for the response; in a callback it does not wait.
 * Accepts NULL.  synod_close() releases the remaining locks; do not use them afterwards.
 *
 * Returns SYNOD_OK, SYNOD_NOT_HELD (the lock was lost) or SYNOD_UNKNOWN (no response in time; the
 * library keeps trying).
 */
SYNOD_API int synod_lock_release(struct synod_lock *lock, unsigned timeout_ms);

/* ---- elections ---- */

struct synod_election;

struct synod_election_options {
	unsigned delay_ms; /* as for locks */
	void (*on_elected)(void *context, struct synod_election *election, int error);
	void (*on_deposed)(void *context, struct synod_election *election); /* as on_lost */
	unsigned wait_ms;                                                   /* 0: for ever */
	void *context;
	char *message; /* as for locks */
	size_t message_size;
	uint64_t reserved[4];
};

/* Campaign for leadership with a copy of VALUE.  It behaves like synod_lock_acquire(). */
SYNOD_API int synod_election_campaign(struct synod *synod, const char *path, const void *value,
                                      size_t size, const struct synod_election_options *options,
                                      struct synod_election **election);
SYNOD_API uint64_t synod_election_token(struct synod_election *election);
SYNOD_API unsigned synod_election_remaining_ms(struct synod_election *election);
SYNOD_API struct synod_guard synod_election_guard(struct synod_election *election);
/* Replace the leader's value.  Returns SYNOD_FENCED or SYNOD_NOT_HELD if not leading. */
SYNOD_API int synod_election_proclaim(struct synod_election *election, const void *value,
                                      size_t size, unsigned timeout_ms);
/* Step down or stop campaigning, and free ELECTION. */
SYNOD_API int synod_election_resign(struct synod_election *election, unsigned timeout_ms);

struct synod_leader {
	uint64_t token; /* 0: there is no leader */
	uint64_t session;
	const void *value;
	size_t size;
	uint64_t revision; /* revision of this state */
	/* SYNOD_DENIED, WRONG_LOGIN, UNTRUSTED or LIMIT: the observer cannot watch the election, so
	 * the leader is unknown and TOKEN is 0.  It keeps trying, and reports the leader once it
	 * can. */
	int error;
	const char *message; /* explains the error, or NULL */
};

/* Return the leader's contender node in *RESULT, or SYNOD_NOT_FOUND if there is no leader. */
SYNOD_API int synod_election_leader(struct synod *synod, const char *path,
                                    const struct synod_call *call, struct synod_result **result);

struct synod_observer;

/* Call ON_LEADER with the current leader, and then whenever the leader or its value changes or
 * there is none.  Returns as synod_watch_open(). */
SYNOD_API int synod_election_observe(struct synod *synod, const char *path,
                                     void (*on_leader)(void *context,
                                                       const struct synod_leader *leader),
                                     void *context, struct synod_observer **observer);
SYNOD_API void synod_observer_close(struct synod_observer *observer); /* accepts NULL */

/* ---- candidates: elections that campaign again ---- */

struct synod_candidate;

/* One period of leadership.  It may be copied; after the term has ended, its guard is fenced. */
struct synod_term {
	uint64_t token; /* the fencing token, which identifies the term */
	struct synod_guard guard;
	uint64_t reserved[4];
};

/* Each callback may be NULL.  on_elected and on_deposed strictly alternate. */
struct synod_candidate_options {
	unsigned delay_ms; /* as for locks */
	/* After a lost term, campaign again only when synod_candidate_yield() confirms that the
	 * term's work has stopped.  false: as soon as on_deposed has returned.  A term that
	 * neither on_elected nor synod_candidate_wait() has delivered needs no yield.
	 * synod_close() waits for the yield too. */
	bool wait_for_yield;
	void (*on_elected)(void *context, struct synod_candidate *candidate,
	                   const struct synod_term *term);
	/* REASON is SYNOD_OK (it yielded), SYNOD_CLOSED, SYNOD_SESSION_ENDED, SYNOD_TIMEOUT (the
	 * session was not confirmed in time), SYNOD_NOT_HELD (the contender was deleted), or an
	 * error such as SYNOD_DENIED.  The candidate withdraws only after this has returned. */
	void (*on_deposed)(void *context, struct synod_candidate *candidate,
	                   const struct synod_term *term, int reason);
	/* Campaigning has failed or cannot proceed.  The candidate tries again, after 0.1 to 10 s.
	 * MESSAGE is never NULL. */
	void (*on_error)(void *context, struct synod_candidate *candidate, int error,
	                 const char *message);
	/* The last callback, after synod_candidate_close() or in synod_close().  CONTEXT may be
	 * freed. */
	void (*on_closed)(void *context);
	void *context;
	uint64_t reserved[4];
};

/*
 * Campaign at PATH with a copy of VALUE, and again after every term and every failure, until
 * synod_candidate_close().  Returns at once, and sets *CANDIDATE before any callback.  Returns
 * SYNOD_OK, BAD_PATH, BAD_ARGUMENT, TOO_LARGE, BUSY, NO_MEMORY or CLOSED; no callback follows an
 * error.
 */
SYNOD_API int synod_candidate_open(struct synod *synod, const char *path, const void *value,
                                   size_t size, const struct synod_candidate_options *options,
                                   struct synod_candidate **candidate);

/* Wait up to TIMEOUT_MS (0: poll, also in a callback; UINT_MAX: no limit) until the candidate
 * leads, and fill TERM.  Returns SYNOD_OK, TIMEOUT, CANCELLED or CLOSED.  After an error, TERM has
 * the token 0 and a guard that is fenced. */
SYNOD_API int synod_candidate_wait(struct synod_candidate *candidate, unsigned timeout_ms,
                                   struct synod_term *term);

/* Return how long the term TOKEN is still certain to last.  Once it is 0, it stays 0, also when the
 * candidate is elected again. */
SYNOD_API unsigned synod_candidate_remaining_ms(struct synod_candidate *candidate, uint64_t token);

/* Declare that the work of the term TOKEN has stopped: step down, and join the end of the queue.
 * Returns at once with SYNOD_OK, SYNOD_NOT_HELD if the term had already ended, or SYNOD_CLOSED if
 * the handle is closing, and may now be freed. */
SYNOD_API int synod_candidate_yield(struct synod_candidate *candidate, uint64_t token);

/* Replace the value, whether the candidate leads or not.  If it has a contender, wait up to
 * TIMEOUT_MS (0: the handle's timeout) until that has the value; in a callback it does not wait.
 * Later terms use the value even if this write fails. */
SYNOD_API int synod_candidate_proclaim(struct synod_candidate *candidate, const void *value,
                                       size_t size, unsigned timeout_ms);

/* Return why campaigning currently fails, with details in TEXT, or SYNOD_OK and an empty text. */
SYNOD_API int synod_candidate_problem(struct synod_candidate *candidate, char *text, size_t size);

/*
 * Step down or stop campaigning, and free CANDIDATE.  Waits for the remaining callbacks, and up to
 * TIMEOUT_MS (0: the handle's timeout) for the response; in a callback it does not wait.  Threads
 * in synod_candidate_wait() get SYNOD_CLOSED.  Accepts NULL.  synod_close() closes the remaining
 * candidates; do not use them afterwards.
 *
 * Returns SYNOD_OK, or SYNOD_UNKNOWN (no response in time; the library keeps trying).
 */
SYNOD_API int synod_candidate_close(struct synod_candidate *candidate, unsigned timeout_ms);

/* ---- barriers, counters and queues (blocking) ---- */

/*
 * A double barrier at PATH.  synod_barrier_enter() returns when COUNT participants have entered,
 * and synod_barrier_leave() when all have left.  TIMEOUT_MS 0 means no limit.  They return
 * SYNOD_OK, SYNOD_TIMEOUT or SYNOD_EXISTS (already entered).
 */
SYNOD_API int synod_barrier_enter(struct synod *synod, const char *path, unsigned count,
                                  unsigned timeout_ms);
SYNOD_API int synod_barrier_leave(struct synod *synod, const char *path, unsigned timeout_ms);

/* Atomically add DELTA to the decimal number at PATH (0 if absent), and return the sum in *VALUE.
 * Returns SYNOD_BAD_ARGUMENT if the data is not a number or the sum overflows.  Adding 0 is a read.
 */
SYNOD_API int synod_counter_add(struct synod *synod, const char *path, int64_t delta,
                                int64_t *value);

/*
 * A FIFO queue at PATH.  Taking an item deletes it, so it is delivered at most once: it is lost
 * if the consumer dies, and may be lost after SYNOD_UNKNOWN.  synod_queue_claim() loses nothing.
 * *RESULT's node has the item's path and data.
 *
 * TIMEOUT_MS limits the wait for an item; taking one has the usual call timeout.  An empty queue
 * gives SYNOD_TIMEOUT, or SYNOD_NOT_FOUND if TIMEOUT_MS is 0.
 */
SYNOD_API int synod_queue_put(struct synod *synod, const char *path, const void *data, size_t size);
SYNOD_API int synod_queue_take(struct synod *synod, const char *path, unsigned timeout_ms,
                               struct synod_result **result);

/*
 * Claim the first available item of the queue at PATH.  Other consumers skip it until the claim is
 * released or this session ends, and then it is delivered again, always with the same path.  An
 * item that returns for the first time keeps its place.  After that it goes behind the items that
 * were put before its last claim, so an item that always fails does not block the others.
 *
 * *RESULT has the item's path and data in `node`, the claim's `token`, and `deliveries`, which is 1
 * for the item's first claim.  TIMEOUT_MS is as for synod_queue_take().  After an error nothing
 * stays claimed.  It needs the permissions read, watch, create and delete, and room for one more
 * node in a quota; for two, if the item has an ACL or a lifetime.
 *
 * {node.path, token} is a struct synod_guard while *RESULT exists.  To store an item's result
 * exactly once, write it in a transaction with SYNOD_OP_ACK.  Both need feature level 9.
 */
SYNOD_API int synod_queue_claim(struct synod *synod, const char *path, unsigned timeout_ms,
                                struct synod_result **result);

/*
 * End the claim with TOKEN on the item whose path is ITEM.  synod_queue_ack() deletes the item, and
 * synod_queue_release() returns it to the queue: from its second delivery on after a pause, which
 * doubles from 100 ms to a minute.  Cancellation does not affect them.
 *
 * They return SYNOD_OK, SYNOD_FENCED (the claim had ended; nothing was changed) or SYNOD_UNKNOWN
 * (no response within TIMEOUT_MS, where 0 is the handle's timeout; the library keeps trying).
 */
SYNOD_API int synod_queue_ack(struct synod *synod, const char *item, uint64_t token,
                              unsigned timeout_ms);
SYNOD_API int synod_queue_release(struct synod *synod, const char *item, uint64_t token,
                                  unsigned timeout_ms);

/* ---- tree caches ---- */

/*
 * A tree cache is a local copy of a subtree, which need not exist yet, at exactly one revision even
 * across failovers.  It holds what the user may read and watch; a node whose ACL forbids reading
 * has no data.  Above 128 MiB it is loaded by listing, and fails with SYNOD_TOO_LARGE if there are
 * readable nodes below an unreadable one.
 */
struct synod_cache;

/* The immutable content of a cache at one revision.  Any thread may read it. */
struct synod_snapshot;

/* Only the library allocates nodes and updates, so later versions may append fields. */
struct synod_cache_node {
	const char *path;
	const char *name; /* the last component of the path */
	const void *data; /* NULL if absent; followed by a zero byte */
	size_t size;
	uint64_t created; /* these four as in struct synod_stat */
	uint64_t modified;
	uint64_t version;
	uint64_t owner;
};

struct synod_cache_change {
	enum synod_change_kind kind; /* SYNOD_CREATED, SYNOD_MODIFIED or SYNOD_DELETED */
	const char *path;
	const struct synod_cache_node *before; /* NULL if created */
	const struct synod_cache_node *after;  /* NULL if deleted */
};

/* The difference between two successive states of a cache.  It is valid during the callback. */
struct synod_cache_update {
	uint64_t revision;
	/* The cache held no data before: every node is reported as created.  Set for the first
	 * update, and for the first one after an error that dropped the data. */
	bool is_initial;
	const struct synod_cache_change *changes; /* one per path, parents first */
	size_t change_count;
	const struct synod_snapshot *snapshot; /* the new state */
};

struct synod_cache_status {
	bool is_loaded;    /* synod_cache_snapshot() has data to return */
	bool is_stale;     /* not loaded, or not known to follow the ensemble at present */
	uint64_t stale_ms; /* how long it has been stale */
	uint64_t revision; /* the copy includes every change up to this revision */
	uint64_t nodes;
	uint64_t bytes; /* counted against bytes_max */
	/* Why the cache cannot follow the ensemble; for a lost connection see synod_problem().
	 * SYNOD_DENIED, WRONG_LOGIN, UNTRUSTED and TOO_LARGE (bytes_max) drop the data, and the
	 * cache keeps trying.  SYNOD_CLOSED and SYNOD_FORKED are final. */
	int error;
	char message[256]; /* details of the error, or "" */
	uint64_t reserved[4];
};

struct synod_cache_options {
	/* Called after each revision that changed the subtree, when the copy is already updated.
	 * If revisions were missed (trimmed history, a restore, changed permissions), one update
	 * has their combined effect. */
	void (*on_change)(void *context, struct synod_cache *cache,
	                  const struct synod_cache_update *update);
	/* Called when is_loaded, is_stale or error changes, except by closing. */
	void (*on_status)(void *context, struct synod_cache *cache,
	                  const struct synod_cache_status *status);
	void *context;
	/* Limit on paths, data and about 130 bytes per node; 0: 256 MiB.  While the cache loads
	 * the subtree again, it holds the old copy as well. */
	uint64_t bytes_max;
	uint64_t allow_stale; /* as in struct synod_watch_options */
	uint64_t reserved[5];
};

/*
 * Open a cache of the subtree at PATH, and return at once.  *CACHE is set before any callback.
 * Returns SYNOD_OK, BAD_PATH, BAD_ARGUMENT, NO_MEMORY, CLOSED or FORKED.
 */
SYNOD_API int synod_cache_open(struct synod *synod, const char *path,
                               const struct synod_cache_options *options,
                               struct synod_cache **cache);

/*
 * Wait until the cache is loaded and includes REVISION, such as result->revision of a write; 0
 * waits only for loading.  CALL may be NULL, and its timeout_ms 0 means no limit.  With call->done,
 * the result has `error`, `message` and `revision`.
 *
 * Returns SYNOD_OK, SYNOD_TIMEOUT, SYNOD_CANCELLED, or the error of the cache's status.
 */
SYNOD_API int synod_cache_wait(struct synod_cache *cache, uint64_t revision,
                               const struct synod_call *call);

SYNOD_API void synod_cache_status(struct synod_cache *cache, struct synod_cache_status *status);

/*
 * Take a snapshot, in constant time and without a request.  A stale cache returns its last state.
 * Free the snapshot with synod_snapshot_free(); it may outlive the cache.
 *
 * Returns SYNOD_OK or SYNOD_NO_MEMORY.  A cache that is not loaded returns the error of its status,
 * or SYNOD_RETRY if it is still loading.
 */
SYNOD_API int synod_cache_snapshot(struct synod_cache *cache, struct synod_snapshot **snapshot);

/* Free the cache, before or after synod_close().  Outside a callback, it waits for the cache's
 * running callback.  No callback starts afterwards, except those of waits.  Accepts NULL. */
SYNOD_API void synod_cache_close(struct synod_cache *cache);

SYNOD_API uint64_t synod_snapshot_revision(const struct synod_snapshot *snapshot);

/* Return the node at the absolute PATH, or NULL.  Nodes are valid as long as their snapshot. */
SYNOD_API const struct synod_cache_node *synod_snapshot_get(const struct synod_snapshot *snapshot,
                                                            const char *path);

/* Return the child of PATH that follows PREVIOUS (NULL: the first) by name, or NULL at the end. */
SYNOD_API const struct synod_cache_node *
synod_snapshot_next_child(const struct synod_snapshot *snapshot, const char *path,
                          const struct synod_cache_node *previous);

/* Return the node that follows PREVIOUS (NULL: the first) in depth-first order, or NULL. */
SYNOD_API const struct synod_cache_node *
synod_snapshot_next(const struct synod_snapshot *snapshot, const struct synod_cache_node *previous);

SYNOD_API void synod_snapshot_free(struct synod_snapshot *snapshot); /* accepts NULL */

/* ---- member status ---- */

/* A period in which one part of a member made requests wait. */
struct synod_stall {
	const char *cause; /* a word: "commit", "sync", ...; see synod(1), STATUS */
	uint64_t duration_us;
	uint64_t ago_ms; /* since its end */
	uint64_t reserved[1];
};

/* One value of a labelled metric.  In a long list, the last entry, "(others)", sums the rest. */
struct synod_figure {
	const char *name;
	uint64_t number;
};
struct synod_figures {
	const struct synod_figure *figures;
	uint64_t count;
};

/* More status of a member.  Only the library allocates it, so later versions may append fields. */
struct synod_member_details {
	/* How long the member has been unable to make progress; `problem` has the reason.  0: it is
	 * not blocked. */
	uint64_t blocked_ms;
	uint64_t zookeeper_port;    /* 0: the member does not listen for ZooKeeper clients */
	uint64_t zookeeper_clients; /* how many of `clients` are connected to that port */
	uint64_t acl_nodes;         /* nodes whose ACL restricts access */
	const char *site;           /* the label of the member's location; empty: none */
	const char *leader_site;    /* the preferred site of the leader; empty: none */
	/* The current limit on writes that the member has proposed or forwarded and not answered.
	 */
	uint64_t write_window_bytes;
	uint64_t level_supported; /* the highest feature level */
	uint64_t level_held;      /* 1: an operator holds the feature level; see `synod upgrade` */
	/* The members that are down or do not support level_supported, for people; empty: none. */
	const char *level_blockers;
	uint64_t zookeeper_host_rules; /* 1: the ZooKeeper port uses the name rules of krb5.conf */
	/* The connected clients whose certificates expire within 30 days, for people; empty: none.
	 */
	const char *expiring_clients;
	/* A line "KEY = VALUE\n" for `audit`, and for each other setting that all members must
	 * share and that does not have its default.  Files and secrets are placeholders.  Empty:
	 * unknown. */
	const char *shared_settings;
};

struct synod_member_status {
	int error; /* SYNOD_OK, or why the member could not be queried */
	const char *endpoint;
	const char *name;
	uint64_t member_id;
	const char *role; /* "leader", "follower", "candidate" */
	const char *leader;
	const char *ballot;
	uint64_t epoch, chosen, applied, length, revision, nodes, sessions, clients, pending;
	uint64_t database_bytes, journal_bytes, sync_p99_us, uptime_ms;
	const char *state_hash;
	const char *software;
	const char *problem;
	const char *cluster_id;
	uint64_t voters, tolerates;
	uint64_t level; /* feature level that all members support */
	/* Stalls of 5 ms or more: the longest of the last five minutes and the latest, sorted by
	 * duration. */
	const struct synod_stall *stalls;
	uint64_t stall_count;
	uint64_t certificate_ends; /* expiry in Unix seconds; 0: no certificate */
	uint64_t clock_ms;         /* the member's clock at the request, in Unix time */
	/* Access control.  1: disabled; 2: enabled; 0: not reported. */
	uint64_t access;
	uint64_t leader_changes; /* since the member started */
	uint64_t watches;        /* open at this member */
	uint64_t cache_lookups;  /* node cache lookups since the start */
	uint64_t cache_hits;     /* lookups that found the node in memory */
	uint64_t lock_holders;   /* each holder of a shared lock counts */
	uint64_t lock_waiters;
	/* Suspect instances by service path, for the services that the user may read; and the
	 * round-trip time to each other member, by name.  NULL if the member could not be
	 * queried. */
	const struct synod_figures *suspects;
	const struct synod_figures *round_trip_us;
	/* The external HOST:PORT for clients or HTTP; empty if the member listens only on
	 * loopback. */
	const char *outside;
	const struct synod_member_details *details; /* never NULL; freed with the status */
};

struct synod_status {
	struct synod_member_status *members; /* one per configured or discovered endpoint */
	size_t member_count;
};

/* Query the status of every member, waiting up to TIMEOUT_MS (0: 2,000) for each.  Blocks.  Free
 * the result with synod_status_free(). */
SYNOD_API int synod_status(struct synod *synod, unsigned timeout_ms, struct synod_status **status);
/* Query only the member at ENDPOINT, "HOST:PORT". */
SYNOD_API int synod_status_of(struct synod *synod, const char *endpoint, unsigned timeout_ms,
                              struct synod_status **status);
SYNOD_API void synod_status_free(struct synod_status *status);

struct synod_member {
	uint64_t id;
	const char *name;
	const char *peer_address;
	const char *client_address;
	const char *role;
	bool reachable;   /* from the member that responded */
	uint64_t matched; /* from the leader: durable up to this slot */
	/* The current and the target state (enum synod_standing). */
	uint64_t standing, aim;
	uint64_t lag; /* from the leader: chosen slots that are not yet durable there */
	uint64_t reserved[5];
};

enum synod_standing {
	SYNOD_GONE = 1,
	SYNOD_INVITED = 2, /* may join with its token */
	SYNOD_LEARNER = 3, /* replicates and serves clients, but does not vote */
	SYNOD_VOTER = 4,
};

struct synod_members {
	struct synod_member *members;
	size_t member_count;
};

SYNOD_API int synod_members(struct synod *synod, unsigned timeout_ms,
                            struct synod_members **members);
SYNOD_API void synod_members_free(struct synod_members *members);

/* ---- permissions, membership changes and backups ---- */

/* Permission bits. */
enum synod_right {
	SYNOD_MAY_READ = 1,
	SYNOD_MAY_WRITE = 2,
	SYNOD_MAY_CREATE = 4,
	SYNOD_MAY_DELETE = 8,
	SYNOD_MAY_LOCK = 16,
	SYNOD_MAY_WATCH = 32,
	SYNOD_MAY_ADMINISTER = 64, /* all of these, and changing the rules */
	/* Stored versions.  An administrator may read them without this bit. */
	SYNOD_MAY_READ_HISTORY = 128,
};

struct synod_rule {
	const char *path;    /* the path of the rule */
	const char *subject; /* a user, a role, "everyone" or "anonymous" */
	uint64_t rights;
	uint64_t reserved[2];
};

struct synod_access {
	bool closed; /* access control is enabled */
	uint64_t rights;
	const struct synod_rule *rules; /* the rules that apply, nearest first */
	size_t rule_count;
	const char *user; /* NULL: an anonymous client */
	uint64_t reserved[3];
};

/*
 * Return the permissions of USER (NULL: the handle's user) at PATH, and the rules that grant them.
 * Free the result with synod_access_free().  Querying another user needs the admin permission on
 * PATH.  Errors include SYNOD_DENIED.
 */
SYNOD_API int synod_access(struct synod *synod, const char *path, const char *user,
                           unsigned timeout_ms, struct synod_access **access);
SYNOD_API void synod_access_free(struct synod_access *access); /* accepts NULL */

/* Transfer leadership to the member NAME (NULL: any member that is caught up).  Returns SYNOD_OK
 * once the transfer has started. */
SYNOD_API int synod_transfer(struct synod *synod, const char *name, unsigned timeout_ms);

struct synod_member_options {
	struct synod_call call;
	int standing;         /* target state.  0: a voter (add), or unchanged (change) */
	const char *address;  /* change: the new peer address, or NULL */
	const char *token;    /* add: a random join token of 16 to 64 characters */
	const char *replaces; /* add: the voter to remove once the new one can vote, or NULL */
	uint64_t reserved[4];
};

/*
 * Invite a new member NAME with the peer address ADDRESS.  Start it with `synodd --join
 * HOST:PORT,... --name NAME --token TOKEN`; it catches up and then becomes a voter.  Repeating the
 * call before it joins replaces the token.
 *
 * Returns SYNOD_OK, IS_MEMBER, NO_MEMBER (for `replaces`), CHANGING, LIMIT or BAD_ARGUMENT.
 */
SYNOD_API int synod_member_add(struct synod *synod, const char *name, const char *address,
                               const struct synod_member_options *options,
                               struct synod_result **result);

/*
 * Promote, demote or remove a member (options->standing), or change its peer address
 * (options->address).  SYNOD_OK means that the change has started; synod_members() shows its
 * progress.
 *
 * Errors include NO_MEMBER, LAST_VOTER, CHANGING, IS_MEMBER (the address is in use) and NOT_READY
 * (too few of the remaining voters are up and caught up).
 */
SYNOD_API int synod_member_change(struct synod *synod, const char *name,
                                  const struct synod_member_options *options,
                                  struct synod_result **result);

/*
 * Make all later revisions greater than AT_LEAST, for clients that have seen the revisions of
 * another system.  It cannot be undone, and needs the admin permission on "/".
 */
SYNOD_API int synod_revision_raise(struct synod *synod, uint64_t at_least,
                                   const struct synod_call *call, struct synod_result **result);

struct synod_copy_options {
	uint64_t at_least;   /* any member that has this revision; 0: linearizable */
	unsigned timeout_ms; /* fail after this long without data; 0: 30,000 */
	/* Write SIZE bytes at OFFSET of the file; later writes replace earlier ones.  Runs in the
	 * calling thread.  A result other than 0 ends the copy with SYNOD_CANCELLED. */
	int (*write)(void *context, uint64_t offset, const void *bytes, size_t size);
	void *context;
	uint64_t reserved[4];
};

struct synod_copy {
	uint64_t revision;   /* revision of the copy */
	uint64_t size_bytes; /* truncate the file to this size */
	char message[512];   /* details of an error, or empty */
	uint64_t reserved[4];
};

/*
 * Copy the ensemble's SQLite database while it serves requests.  Blocks.  The copy is not yet a
 * restorable backup; use `synod backup` for that.  The library reconnects after a lost connection,
 * and starts again at another member if necessary.
 *
 * Returns SYNOD_OK, LIMIT (the member abandoned the copy because too much was written meanwhile),
 * CANCELLED, TIMEOUT, NO_QUORUM or another error.  COPY has the details.
 */
SYNOD_API int synod_copy(struct synod *synod, const struct synod_copy_options *options,
                         struct synod_copy *copy);

#if defined __cplusplus && defined __GNUC__
#pragma GCC diagnostic pop
#endif

#ifdef __cplusplus
}
#endif

#endif
