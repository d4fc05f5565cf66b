/*
 * Records: an instance as the JSON text in its node, read and written.
 *
 * A record is outside input: anybody can write any node.  What cannot be read is
 * malformed, with a reason for people.  Fields that we do not know are kept when
 * a record is rewritten on an operator's behalf, and ignored otherwise.
 *
 * Immutable once made, with a count of references, from any thread.
 */
#ifndef CLIENT_RECORD_RECORD_H
#define CLIENT_RECORD_RECORD_H

#include <stdatomic.h>

#include "client/discovery.h"
#include "client/record/consul_fields.h"
#include "shared/base/buffer.h"
#include "shared/protocol/check_nodes.h"

#define RECORD_SIZE_MAX   (64u << 10)
#define RECORD_NAME_MAX   63 /* of services and instances */
#define RECORD_LIST_MAX   64 /* metadata; the tags of a registration */
#define RECORD_WEIGHT     100
#define RECORD_WHY_SIZE   128
#define SERVICE_PATH_SIZE (sizeof SERVICES_PATH + 2 * (RECORD_NAME_MAX + 1))

/* record_decode() reads nothing of a larger text. */
#define RECORD_DECODE_SIZE_MAX (2 * RECORD_SIZE_MAX)

struct cJSON;

struct record {
	struct synod_instance instance; /* everything in it is in one block with this */
	atomic_uint references;
};

static inline struct record *
record_of_instance(const struct synod_instance *instance)
{
	return (struct record *)((char *)instance - offsetof(struct record, instance));
}

/*
 * Read TEXT as the record of the instance ID.  SYNOD_OK; SYNOD_BAD_MESSAGE, with WHY
 * (RECORD_WHY_SIZE bytes, or NULL; here and below) saying what is wrong, naming the field;
 * SYNOD_NO_MEMORY.
 * What the ensemble says of an instance (is_suspect, owner, revisions) is zero.
 */
int record_read(const char *id, const void *text, size_t size, struct record **record, char *why);

struct decoded_record {
	bool is_valid; /* record_read() accepts the text, and gives the same record */
	/* The record is not malformed.  That also holds for an instance of Consul's API or of
	 * Curator's format that resolvers skip, because it has no port or its address is no host.
	 * Its port is then 0, or its address any text. */
	bool is_well_formed;
	char why[RECORD_WHY_SIZE]; /* unless it is valid: why resolvers skip it */
	/* Of a malformed text, this has the values of the right type and range, and defaults for
	 * the others.  An unknown state is critical.  Curator's fields and "failed_checks" are
	 * ignored. */
	struct record *record;
	size_t stored_check_count; /* of the record's checks; 0 if they are "failed_checks" */

	struct consul_fields consul;
	/* For Consul's API, which has other defaults than `record`.  NULL, NaN or false if absent.
	 */
	struct {
		const char *state, *maintenance;
		double weight;
		const struct cJSON *tags;
		bool has_metadata;
	} stored;

	struct cJSON *json; /* private: holds the values above */
};

/* Like record_read(), but also return what can be used of a record that it rejects.  Returns false
 * if memory ran out.  Call decoded_record_fini() in any case. */
bool record_decode(const char *id, struct slice text, struct decoded_record *decoded);

/* Likewise for the data of NODE, and set what its stat says of the instance. */
bool record_decode_node(const char *id, const struct synod_node *node,
                        struct decoded_record *decoded);

/* Like record_decode(), but for resolvers, which use neither `consul` nor `stored`. */
bool record_decode_native(const char *id, struct slice text, struct decoded_record *decoded);

void decoded_record_fini(struct decoded_record *decoded);

/* Parse TEXT as strict JSON within the size limit.  *PROBLEM is a static text if the result is
 * NULL, and NULL otherwise. */
struct cJSON *record_parse(struct slice text, const char **problem);

/* A copy of INSTANCE, checked as synod_service_register() says: SYNOD_OK, BAD_ARGUMENT, BAD_PATH,
 * TOO_LARGE, NO_MEMORY; WHY names what is wrong. */
int record_make(const struct synod_instance *instance, struct record **record, char *why);

/* The same, but however long its text may be. */
int record_new(const struct synod_instance *instance, struct record **record, char *why);

/* The checks that readers share with record_new(), and its results. */
int record_check_id(const char *id, char *why);
int record_check_fields(const struct synod_instance *instance, char *why);

/* Copy INSTANCE without validating it.  Returns NULL if memory ran out. */
struct record *record_copy(const struct synod_instance *instance);

/* Append the JSON text, in one line with a final newline, fields in the order of discovery.h,
 * without empty ones and check results.  buffer->failed tells of a lack of memory. */
void record_write(const struct record *record, struct buffer *text);

void record_retain(struct record *record);
void record_release(struct record *record); /* accepts NULL */

/* Does it satisfy FILTER?  NULL: everything does.  Health 0 is "passing and warning". */
bool record_matches(const struct record *record, const struct synod_filter *filter);

/* A copy of FILTER in one block, to be freed with free(); NULL when memory ran out. */
struct synod_filter *filter_copy(const struct synod_filter *filter);

/* Names of services and instances. */
bool record_name_is_valid(const char *name);

/* Also allow the names that Consul's API and Dubbo give to the nodes of services and instances. */
bool record_name_can_exist(const char *name);

/* Return true if the field "address" can hold ADDRESS: it is a host name or an IP address. */
bool record_address_is_valid(const char *address);

/* Return true if TEXT can be a tag or a metadata key. */
bool record_tag_is_valid(const char *text);

/* PATH (SERVICE_PATH_SIZE bytes) of a service (ID NULL) or an instance.  The names are valid. */
void record_path(char *path, const char *service, const char *id);

/* Write "10.0.0.7:8080" or "[::1]:8080" to TEXT, and return it. */
#define ADDRESS_TEXT_SIZE 320 /* a host name of 253 bytes, brackets, a port */
const char *address_text(char text[ADDRESS_TEXT_SIZE], const char *address, unsigned port);

/* Write the id of an instance that was registered without one to ID. */
#define INSTANCE_ID_SIZE 64
void instance_default_id(const char *address, unsigned port, char id[INSTANCE_ID_SIZE]);

/* The state word; -1 if there is none of that name. */
int record_health_of(const char *name);

/* Return the "state" of the record OBJECT: passing if it is absent or null, -1 if it is unknown. */
int record_state_of(const struct cJSON *object);

#endif
