/*
 * An editable instance record, and the transitions of its checks.  Nothing here does I/O.
 *
 * The record writes only "state", "checks" and the fields of a drain anew.  It keeps every other
 * field as JSON text, byte for byte until it is set, so it also works for records that resolvers
 * reject, such as those without a port.  All arguments are copied.  When memory runs out,
 * instance_record_encode() fails.
 */
#ifndef CLIENT_RECORD_INSTANCE_RECORD_H
#define CLIENT_RECORD_INSTANCE_RECORD_H

#include "client/record/check_result.h"
#include "client/record/consul_fields.h"

/* The field of a draining record with the state that the end of the drain restores.  A program that
 * owns the record keeps the field only if it will follow that end. */
#define RECORD_UNDRAINED_STATE "undrained_state"

struct arena;
struct json_member;

/* What the record knows about a check besides its result.  Private to this folder. */
struct instance_check {
	struct json_member *unknown_fields;
	struct slice definition; /* to be stored; absent: the stored one stays */
	bool needs_lease;        /* restart its TTL: renew its lease, or grant one */
};

/* Callers read these fields, and change them only through the functions below. */
struct instance_record {
	bool exists;
	struct synod_stat stat; /* of the node that was read; zero if there was none */
	uint64_t now_ms;        /* Unix time, for since_ms */
	struct synod_check_result checks[INSTANCE_CHECKS_MAX];
	size_t check_count;
	bool is_draining;
	const char *maintenance;     /* NULL: no reason */
	const char *address;         /* NULL: none */
	struct consul_fields consul; /* edited through consul_record.h */

	/* Private to this folder. */
	struct instance_check details[INSTANCE_CHECKS_MAX];
	struct json_member *fields;
	struct cJSON *parsed;     /* a list of the objects that were read or registered */
	enum synod_health health; /* the state without checks and drain */
	bool is_reversible;       /* its owner follows the end of the drain */
	bool has_null_state;      /* Curator's own fields decide */
	bool has_wrong_state;     /* the stored state differs from the derived one */
	bool is_malformed;        /* the node exists, but does not hold a record */
	bool is_registered;       /* the node's owner becomes `lease` */
	bool is_deregistered;
	bool has_failed;     /* it is written with "failed" before its deletion */
	bool has_new_checks; /* the set of checks or a definition may have changed */
	bool needs_room;     /* it has grown, and must leave room for status changes */
	uint64_t lease;
	struct arena *arena;
};

/* ---- reading and writing (instance_record.c) ---- */

/* Return a record that does not exist, or NULL if memory ran out. */
struct instance_record *instance_record_new(uint64_t now_ms);
void instance_record_free(struct instance_record *record); /* accepts NULL */

/* Read TEXT into a new record.  Returns SYNOD_OK, NO_MEMORY, or BAD_MESSAGE, after which the record
 * still does not exist. */
int instance_record_decode(struct instance_record *record, struct slice text, char *why);

/*
 * Append the record's text.  Outputs and the maintenance reason are shortened until it fits into
 * 64 KiB.  A registration or a new check must leave room for the largest status change.  Returns
 * SYNOD_OK, TOO_LARGE or NO_MEMORY.
 */
int instance_record_encode(const struct instance_record *record, struct buffer *text, char *why);

/* Return the "state": draining, or else the worst check. */
enum synod_health instance_record_health(const struct instance_record *record);

/* A NULL ADDRESS removes the field. */
void instance_record_set_address(struct instance_record *record, const char *address);

/* Return the check with this id, or NULL. */
const struct synod_check_result *instance_record_check(const struct instance_record *record,
                                                       const char *id);

/* ---- private to this folder ---- */

/* Return the JSON text of a field other than state, checks and maintenance; absent if missing. */
struct slice instance_record_field(const struct instance_record *record, const char *name);

/* Return the value of such a field, or NULL.  The caller deletes it. */
struct cJSON *instance_record_parse_field(const struct instance_record *record, const char *name);

/* Set such a field to the valid JSON text VALUE, or remove it if VALUE is absent. */
void instance_record_set_field(struct instance_record *record, const char *name,
                               struct slice value);

/* Set such a field to the text of VALUE.  A NULL VALUE means that memory ran out. */
void instance_record_print_field(struct instance_record *record, const char *name,
                                 const struct cJSON *value);

/* Take the OBJECT that was read or registered, and decode `address` and `consul` from it.  Its
 * strings stay valid as long as the record. */
void instance_record_take(struct instance_record *record, struct cJSON *object);

/* Get and set the uninterpreted fields of the check at INDEX, and remove that check. */
struct slice instance_record_check_field(const struct instance_record *record, size_t index,
                                         const char *name);
void instance_record_set_check_field(struct instance_record *record, size_t index, const char *name,
                                     struct slice value);
void instance_record_remove_at(struct instance_record *record, size_t index);

/* ---- transitions (instance_registration.c, instance_edit.c) ---- */

struct instance_registration {
	/* A JSON object.  It replaces address, port, weight, zone, version, tags and metadata, and
	 * any other field that it has; null removes a field.  The caller validates these.  Its
	 * "state" applies if there are no checks. */
	struct slice fields;
	const struct synod_check_definition *checks;
	size_t check_count;
	bool keep_other_checks;
	uint64_t lease; /* 0: persistent */
};

/* The functions that return int return SYNOD_OK, BAD_ARGUMENT, NO_MEMORY, LIMIT (too many checks)
 * or NOT_FOUND (the record or the check).  After an error, discard the record. */

/* Create or replace the instance.  A drain and the check of the host stay, unless the instance is
 * dormant.  Each check is added as by the next function. */
int instance_record_register(struct instance_record *record,
                             const struct instance_registration *registration, char *why);

/* Add or replace a check.  A check with the same id keeps its status, unless the new one is
 * EXTERNAL and has one.  A TTL that has not expired restarts. */
int instance_record_put_check(struct instance_record *record,
                              const struct synod_check_definition *definition, char *why);
int instance_record_remove_check(struct instance_record *record, const char *id, char *why);

/* Add EXTRA_MS to the TTL of the check ID, which was just put with the longest TTL of a lease. */
void instance_record_extend_ttl(struct instance_record *record, const char *id, uint64_t extra_ms);

/* Apply a client's report to a TTL or EXTERNAL check; a NULL ID selects the only such check. */
int instance_record_report(struct instance_record *record, const char *id, enum synod_health status,
                           const char *output, char *why);

enum probe_failure {
	FAILURE_DEFINITE,
	FAILURE_SILENT,
	FAILURE_PROTECTED, /* silent, and kept by mass-expiry protection */
};

/* Apply the result of a probe.  The caller counts the thresholds.  A probe that confirms the
 * previous one keeps its output.  FAILURE applies only to critical: a usable check can fall silent,
 * and a definite failure ends the silence. */
int instance_record_probe(struct instance_record *record, const char *id, enum synod_health status,
                          const char *output, enum probe_failure failure, char *why);

/* If the check ID is silent, store that the silence began at REVISION.  That is kept after a
 * definite failure, until the check recovers. */
void instance_record_keep_absence(struct instance_record *record, const char *id,
                                  uint64_t revision);

/* Set "absent_revision" of the check ID, if its probe has failed. */
void instance_record_set_absence(struct instance_record *record, const char *id, uint64_t revision);

/* Add SHARERS to "port_sharers" of the check ID.  Unless ENDPOINT is 0, they are complete for it.
 */
void instance_record_add_sharers(struct instance_record *record, const char *id,
                                 struct slice sharers, uint64_t endpoint);

/* Make a TTL check critical because LEASE has ended.  Changes nothing if the check has another
 * lease by now: a report has arrived. */
int instance_record_expire(struct instance_record *record, const char *id, uint64_t lease,
                           bool is_protected, char *why);

/* Start or end mass-expiry protection.  Changes only a silent or dormant check. */
int instance_record_protect(struct instance_record *record, const char *id, bool is_protected,
                            char *why);

/* Make a silent check dormant, unless it is protected. */
int instance_record_make_dormant(struct instance_record *record, const char *id, char *why);

/* Discard the results and leases of all but EXTERNAL checks, as if they had just been added.
 * Return false if there is no such check. */
bool instance_record_reset_checks(struct instance_record *record);

/* Return true if a record stores only the beginning of REASON, which may be NULL. */
bool instance_reason_is_cut(const char *reason);

/* A NULL REASON keeps an earlier one. */
int instance_record_drain(struct instance_record *record, const char *reason, char *why);

/* Returns SYNOD_BAD_ARGUMENT if the program that owns the record would not follow. */
int instance_record_undrain(struct instance_record *record, char *why);

/* Remove the instance, also if its record is malformed. */
int instance_record_deregister(struct instance_record *record, char *why);

/* Remove the instance because of a check.  Unless it is draining, that can leave its service lost:
 * see server/namespace/discovery/loss.h. */
int instance_record_deregister_failed(struct instance_record *record, char *why);

#endif
