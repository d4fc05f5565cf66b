/*
 * Reads single fields of an instance's record, which may be any bytes.
 *
 * The results decide what commands do, so they must not depend on a JSON library, and must not
 * change for a released feature level.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_RECORD_SCAN_H
#define SERVER_NAMESPACE_DISCOVERY_RECORD_SCAN_H

#include <stdbool.h>

#include "shared/base/buffer.h"
#include "shared/consul/names.h"
#include "shared/protocol/check_nodes.h"

#define HOSTS_PATH        SERVICES_PATH "/" CONSUL_NODES_DIRECTORY
#define CHECK_FIELD_DEPTH 3 /* in an object in the array "checks" */

/* Return the content of the JSON string that begins at *AT, and move *AT to its closing quote. */
struct slice record_scan_string(struct slice text, size_t *at);

/* Return the first string called NAME at nesting level LEVEL; absent if there is none. */
struct slice record_scan_field(struct slice text, int level, const char *name);

/* The same for a number, true, false or null. */
struct slice record_scan_literal(struct slice text, int level, const char *name);

/* Count the checks in RECORD whose string field NAME has VALUE, or any value if that is NULL. */
size_t record_count_checks(struct slice record, const char *name, const char *value);

/* Return whether RECORD is passing or warning.  Curator's fields count too. */
bool record_scan_is_usable(struct slice record);

bool record_scan_is_draining(struct slice record);
bool record_scan_is_protected(struct slice record);

/* Return whether a check of RECORD is silent, whether its instance is kept or dropped. */
bool record_scan_is_silent(struct slice record);

/* Return true if a check of RECORD is dormant. */
bool record_scan_is_dormant(struct slice record);

#endif
