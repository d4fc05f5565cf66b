/* The record that a registration wants to have stored: the program's instance, combined with the
 * results of its checks and with drains. */
#ifndef CLIENT_DISCOVERY_REGISTER_OWN_RECORD_H
#define CLIENT_DISCOVERY_REGISTER_OWN_RECORD_H

#include "client/discovery/register/reasons.h"
#include "client/record/record.h"
#include "client/record/sharing.h"

#define DRAINING_HASHES_KEPT 16

struct own_record {
	struct record *base; /* as the program has set it */
	bool lacks_address;  /* it has a placeholder for a wildcard */
	bool is_dirty;       /* it has changed since it was written */
	bool is_draining;    /* the program is deregistering */
	bool is_drained;     /* by an operator */
	bool is_offered;     /* the program's own drain waits for a standby to take the record */
	char *drain_reason;  /* the operator's, or NULL */

	size_t check_count;
	unsigned checks_run, checks_passed; /* a bit for each check that ever has */
	struct reasons reasons;

	enum synod_health written_health; /* without an operator's drain */
	uint64_t written_hash;
	size_t written_size;
	/* A change does not name its writer, so the last own texts with "draining" are kept. */
	uint64_t draining_hashes[DRAINING_HASHES_KEPT];
};

void own_record_fini(struct own_record *own);

/* These change the program's instance, and return as record_make(). */
int own_record_set(struct own_record *own, const struct synod_instance *instance);
int own_record_set_address(struct own_record *own, const char *address);
int own_record_set_metadata(struct own_record *own, const char *name, const char *value);

void own_record_set_check(struct own_record *own, size_t check, enum synod_health health,
                          const char *why, uint64_t wall_ms);

/* Mark the record dirty if its checks require a write.  Returns when to call again, or 0. */
unsigned own_record_review_checks(struct own_record *own, uint64_t now_ms);

/* Adopt the operator's drain of DRAINED, or end it with NULL.  Returns true if it began or ended.
 */
bool own_record_follow_drain(struct own_record *own, const struct record *drained);

enum synod_health own_record_health(const struct own_record *own);

/* Fill the empty TEXT, and count it as written. */
void own_record_write(struct own_record *own, struct sharing sharing, uint64_t now_ms,
                      struct buffer *text);

/* Return true if TEXT is the last one written, or one of the last that said "draining". */
bool own_record_is_latest(const struct own_record *own, struct slice text);
bool own_record_wrote_draining(const struct own_record *own, struct slice text);

/* Read TEXT as a record with the same id.  Returns NULL if that fails. */
struct record *own_record_parse(const struct own_record *own, struct slice text);

#endif
