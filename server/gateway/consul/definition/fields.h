/*
 * Typed access to the fields of a definition (definition.h).
 *
 * The first error is kept, and a field with an error reads as absent.  So a parser reads all its
 * fields and tests error->status once.  Null is the same as absent.
 */
#ifndef SERVER_GATEWAY_CONSUL_DEFINITION_FIELDS_H
#define SERVER_GATEWAY_CONSUL_DEFINITION_FIELDS_H

#include "server/gateway/consul/definition/definition.h"
#include "server/gateway/consul_format/values.h"

/* Record an error, unless there is one already.  Returns false. */
bool definition_fail(struct definition_error *error, unsigned status, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* An absent field yields "", false, 0 or NULL. */
const char *definition_string(const cJSON *json, const char *name, struct definition_error *error);
bool definition_bool(const cJSON *json, const char *name, struct definition_error *error);
int64_t definition_integer(const cJSON *json, const char *name, struct definition_error *error);
const cJSON *definition_object(const cJSON *json, const char *name, struct definition_error *error);
const cJSON *definition_array(const cJSON *json, const char *name, struct definition_error *error);

/* Read a Go duration, or a number of nanoseconds.  A negative one yields 0, and a positive one at
 * least 1. */
uint64_t definition_duration_ms(const cJSON *json, const char *name,
                                struct definition_error *error);

/* Refuse a Namespace or Partition other than the default. */
void definition_refuse_scopes(const cJSON *json, struct definition_error *error);

/* ---- checks (check_definition.c) ---- */

/* Append the Check and Checks of the definition JSON of SERVICE. */
bool definition_service_checks(const cJSON *json, const struct consul_service *service,
                               struct consul_checks *checks, struct definition_error *error);

/* Append the Check and Checks of the catalog registration JSON. */
bool definition_catalog_checks(const cJSON *json, const struct node_definition *node,
                               const struct consul_service *service, struct consul_checks *checks,
                               struct definition_error *error);

/* Return the string ITEM, "" if it is null, or else NULL. */
const char *definition_text(const cJSON *item);

#endif
