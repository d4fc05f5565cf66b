/*
 * The check "_host": the state of a host, as the leader copies it into each of its instances.
 *
 *   {"id": "_host", "name": "Host", "kind": "tcp", "status": "critical", "source": "probe",
 *    "output": "host 10.0.0.7 is drained", "since_ms": 1700000000000, "own_state": "warning"}
 *
 * "own_state" is the state of an instance without other checks, unless it is passing. "own_checks",
 * "own_enabled" and "own_sharing" hold the fields of those names while they are replaced; null
 * means that the field was absent.
 *
 * It is stored as the result of a probe, so that quotas admit it.  check_results_read() returns it
 * as EXTERNAL, because nothing runs it.  Nothing here does I/O.
 */
#ifndef CLIENT_RECORD_HOST_CHECK_H
#define CLIENT_RECORD_HOST_CHECK_H

#include "client/record/instance_record.h"
#include "client/record/record.h"

struct host_check {
	enum synod_health status; /* passing: the instance has no such check */
	bool is_silent;
	char output[256];
};

/* Return the check that instances must have on the host whose record is NODE. */
struct host_check host_check_wanted(const struct synod_instance *node);

/* Return the record of the node NAME, or NULL. */
typedef const struct synod_instance *host_node_finder(const void *context, const char *name);

/* Return the check that an instance with PLACEMENT must have: the worst of those of its hosts. */
struct host_check host_check_for(const struct host_placement *placement, host_node_finder *find,
                                 const void *context);

/* Return true if CHECK, which may be NULL, says that the node record called NAME is drained. */
bool host_check_is_drain_of(const struct synod_check_result *check, const char *name);

/* Return true if CHECK, which may be NULL, says that any host is drained. */
bool host_check_is_drain(const struct synod_check_result *check);

/* The same, and store the NAME of that node record. */
bool host_check_drained_node(const struct synod_check_result *check,
                             char name[RECORD_NAME_MAX + 1]);

/* Return the check of INSTANCE, or NULL. */
const struct synod_check_result *host_check_of(const struct synod_instance *instance);

/* Return true if INSTANCE needs no write.  That holds for every draining or dormant instance: an
 * owner would take a change of its draining record for an operator's drain. */
bool host_check_is_current(const struct synod_instance *instance, const struct host_check *wanted);

/* Add, change or remove the check of RECORD.  A check that stays silent stays protected.  Returns
 * SYNOD_OK, or SYNOD_LIMIT if the record has no room for another check. */
int instance_record_set_host(struct instance_record *record, const struct host_check *wanted,
                             char *why);

/* Append the record TEXT with the check WANTED to OUT.  Returns SYNOD_LIMIT or SYNOD_TOO_LARGE if
 * it has no room for that. */
int host_check_rewrite(struct slice text, const struct host_check *wanted, uint64_t now_ms,
                       struct buffer *out, char *why);
bool host_check_fits(struct slice text, const struct host_check *wanted);

#define HOST_CHECK_NO_ROOM                                                                         \
	"the change is stored, but %.64s/%.64s has no room for the check of its host"

#endif
