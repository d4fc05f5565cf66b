/* The "consul" object of a record as a structure.  consul_fields.def lists its members. */
#ifndef CLIENT_RECORD_CONSUL_FIELDS_H
#define CLIENT_RECORD_CONSUL_FIELDS_H

#include <stdbool.h>
#include <stddef.h>

struct cJSON;

struct stored_number {
	bool is_set;
	double value; /* NaN if the member has another type */
};

/* Any client can write a record, so a text or flag of another type reads as absent. */
#define CONSUL_TEXT(name)   const char *name /* NULL if absent */
#define CONSUL_FLAG(name)   bool name
#define CONSUL_NUMBER(name) struct stored_number name
#define CONSUL_JSON(name)   const struct cJSON *name /* of any type; NULL if absent */

/* All zero is a record without the object. */
struct consul_fields {
	/* What the fields were decoded from and point into, with its unknown members and its order.
	 */
	struct cJSON *object;
#define FIELD(name, type, on_node_update) CONSUL_##type(name);
#include "client/record/consul_fields.def"
#undef FIELD
};

enum consul_field {
#define FIELD(name, type, on_node_update) CONSUL_FIELD_##name,
#include "client/record/consul_fields.def"
#undef FIELD
	CONSUL_FIELD_COUNT
};

/* What the object says about one check.  Pointers are NULL if absent. */
struct consul_check_fields {
	const struct cJSON *definition; /* the Definition of a catalog registration */
	const char *host;        /* the client of a node's check, or of its maintenance mode */
	const char *former_node; /* where a moved check was registered */
	bool is_run_by_agent;
	const char *kind; /* that the agent runs */
	double sequence;  /* of the agent's last result */
};

/* Read OBJECT, which may be NULL or any JSON value. */
void consul_fields_decode(struct consul_fields *fields, struct cJSON *object);

struct consul_check_fields consul_fields_of_check(const struct consul_fields *fields,
                                                  const char *id);

/* Return a new object with the FIELDS that are set, or NULL if memory ran out. */
struct cJSON *consul_fields_encode(const struct consul_fields *fields);

/* The next functions return false if memory ran out. */

/* Give FIELD in OBJECT the stored value of OLD, of any type, or remove it if OLD has none. */
bool consul_fields_copy(struct cJSON *object, const struct consul_fields *old,
                        enum consul_field field);

/* Copy the fields of the node OLD that are KEPT to OBJECT in their stored order, and also its host
 * if KEEPS_HOST. */
bool consul_fields_inherit(struct cJSON *object, const struct consul_fields *old, bool keeps_host);

/* OBJECT has the fields OLD.  Write those in which NEW differs: unknown members and the order stay,
 * and further members go last.  A changed value must not point into OBJECT. */
bool consul_fields_write(struct cJSON *object, const struct consul_fields *old,
                         const struct consul_fields *new);

const char *consul_field_name(enum consul_field field);

/* Return TEXT, or OTHERWISE if it is absent or empty. */
static inline const char *
nonempty_or(const char *text, const char *otherwise)
{
	return text != NULL && text[0] != '\0' ? text : otherwise;
}

#endif
