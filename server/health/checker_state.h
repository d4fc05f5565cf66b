/* The state that the checker's modules share.  Only the checker's thread uses it. */
#ifndef SERVER_HEALTH_CHECKER_STATE_H
#define SERVER_HEALTH_CHECKER_STATE_H

#include "server/gateway/member_client.h"
#include "server/health/check_table.h"
#include "server/health/checker.h"
#include "server/health/machine_renewals.h"
#include "server/health/successors.h"
#include "shared/protocol/check_nodes.h"

#define CHECKER_RETRY_MS  250
#define CHECKER_PATH_SIZE 4352 /* any path, with a prefix */

struct idle_scan {
	bool is_polling, is_listing;
	uint64_t poll_ms;        /* when /synod/checks is polled next */
	uint64_t parent_changed; /* the revision at which /synod last gained or lost a child */
	uint64_t parent_scanned; /* its value at the start of the last pass */
	uint64_t pass_ms; /* when the next pass over the services begins, or the current began */
	uint64_t scanned; /* the revision at which the last complete pass began */
	uint64_t began;   /* the same of the current pass */
	char **services;  /* that this pass has yet to read */
	size_t service_count, service_capacity;
};

struct inputs {
	struct catalog_subscription *subscription;
	const struct catalog_view *view; /* that the table reflects; NULL: it may be out of date */
	struct synod_watch *watch;
	bool has_watch_ended;
	unsigned reads; /* in flight */
	uint64_t retry_ms;
};

struct presence {
	struct member_client client; /* its session owns this member's nodes */
	uint64_t session;            /* 0 until the member's node is written */
	bool has_joined;             /* that node has appeared in the roster */
	bool is_broken;              /* close the handle, and join again */
	bool is_in_state;            /* the watch is delivering its initial state */
	uint64_t state_revision;
	uint64_t retry_ms;
	unsigned losses;   /* of the session, recently */
	unsigned failures; /* in a row */
};

struct checker {
	struct event_loop loop;
	struct checker_settings settings;
	struct member_client reader;
	struct prober *prober;
	struct host_copier *host_copier;
	struct check_table table;
	uint64_t needed_ms; /* when there was last a sign of checks; 0: never */

	bool is_working;           /* it has joined, and its member has a quorum */
	uint64_t working_since_ms; /* results of earlier probes are discarded */
	uint64_t idle_since_ms;    /* since when it has not worked although it could */
	uint64_t quorum_ms;        /* when its member last had a quorum */
	uint64_t ballot_round;     /* of the leader, as of the previous turn */
	uint64_t turn_ms;          /* the time of the previous turn */
	bool is_throttled;         /* a due probe waits for check_rate or check_connections */
	uint64_t credit;           /* for check_rate, in thousandths of a probe */

	struct idle_scan scan;
	struct inputs inputs;
	struct successors successors;
	struct presence presence;
	struct machine_renewals renewals;
	unsigned writes;     /* in flight */
	uint64_t cleanup_ms; /* no abandoned vote is removed before this time */
};

/* The functions that end in _turn are called after each turn of the loop. */

/* Sets needed_ms when there may be checks. */
void idle_scan_turn(struct checker *checker);
/* After the reader is closed. */
void idle_scan_fini(struct idle_scan *scan);

void inputs_turn(struct checker *checker);
void inputs_stop(struct checker *checker);
/* Return whether the table follows all changes, and whether it has no backlog of nodes to read. */
bool inputs_are_current(const struct checker *checker);
bool inputs_are_loaded(const struct checker *checker);
void inputs_describe_service(struct tracked_service *tracked);
bool inputs_is_address_taken(const struct tracked_instance *tracked, uint64_t revision);

/* Join if IS_WANTED, and otherwise leave. */
void presence_turn(struct checker *checker, bool is_wanted);
void presence_leave(struct checker *checker);
void presence_member_path(const char *name, char path[CHECKER_PATH_SIZE]);
void presence_vote_path(uint64_t key, uint64_t session, char path[CHECKER_PATH_SIZE]);

void status_writer_turn(struct checker *checker);
bool status_writer_has_room(const struct checker *checker);
/* The check of WRITE is about to be freed.  Accepts NULL. */
void status_write_detach(struct status_write *write);

#endif
