/*
 * Definitions of the checks that the ensemble runs: their limits, defaults and JSON form.
 *
 *   {"id": "web", "name": "...", "notes": "...", "kind": "http", "target": "http://...",
 *    "interval_ms": 10000, "timeout_ms": 10000, "ttl_ms": 10000, "deregister_after_ms": 60000,
 *    "successes_before_passing": 1, "failures_before_warning": 1, "failures_before_critical": 1,
 *    "method": "GET", "headers": {"Accept": ["a", "b"], "Host": "web"}, "body": "...",
 *    "disable_redirects": false, "use_tls": false, "tls_skip_verify": false,
 *    "tls_server_name": "...", "status": "passing", "output": "..."}
 *
 * The REST API accepts this form, and the nodes below /synod/checks store it.  Here and in the
 * other headers of this folder, WHY has INSTANCE_WHY_SIZE bytes and receives the reason for an
 * error.
 */
#ifndef CLIENT_RECORD_CHECK_DEFINITION_H
#define CLIENT_RECORD_CHECK_DEFINITION_H

#include "client/discovery.h"
#include "shared/base/buffer.h"

struct cJSON;

#define INSTANCE_WHY_SIZE       512
#define INSTANCE_CHECKS_MAX     32

#define CHECK_ID_MAX            512 /* bytes; also of the name */
#define CHECK_NOTES_MAX         4096
#define CHECK_OUTPUT_MAX        4096 /* also of a maintenance reason; longer text is truncated */
#define CHECK_TARGET_MAX        2048
#define CHECK_HEADERS_MAX       64
#define CHECK_HEADERS_SIZE_MAX  (8u << 10)
#define CHECK_BODY_MAX          (16u << 10)
#define CHECK_INTERVAL_MIN_MS   1000
#define CHECK_INTERVAL_MAX_MS   86400000 /* also of the timeout */
#define CHECK_INTERVAL_MS       10000
#define CHECK_TIMEOUT_MS        10000
#define CHECK_THRESHOLD_MAX     65535
#define CHECK_DEREGISTER_MIN_MS 1000

/* Return true for the kinds that members probe: HTTP, TCP and gRPC. */
bool check_kind_is_probe(enum synod_check_kind kind);

/* Return the kind of that name if the ensemble runs it, or 0. */
enum synod_check_kind check_kind_of(const char *name);

/* Check the limits, the syntax, and that every field that is set applies to the kind.  The id may
 * be NULL.  Returns SYNOD_OK or SYNOD_BAD_ARGUMENT.  The members apply the address rules. */
int check_definition_validate(const struct synod_check_definition *definition, char *why);

/* Replace the zero interval, timeout, thresholds and method of a probe with their defaults. */
void check_definition_set_defaults(struct synod_check_definition *definition);

/* Append the JSON form of a valid definition, without status and output, and with its defaults.
 * text->failed reports a lack of memory. */
void check_definition_encode(const struct synod_check_definition *definition, struct buffer *text);

/*
 * Read and validate a client's definition, in which an unknown field is an error.  *DEFINITION is
 * one block, to be freed with free().  Returns SYNOD_OK, BAD_ARGUMENT or NO_MEMORY.
 */
int check_definition_from_json(const struct cJSON *json, struct synod_check_definition **definition,
                               char *why);

/* Do the same for stored TEXT, and set the defaults. */
int check_definition_decode(struct slice text, struct synod_check_definition **definition,
                            char *why);

/* Return a copy of a valid definition in one block, or NULL if memory ran out. */
struct synod_check_definition *check_definition_copy(const struct synod_check_definition *source);

/* The name of a check's node below /synod/checks/SERVICE/ID: a hash of its id, in hexadecimal. */
#define CHECK_NODE_NAME_SIZE 33
void check_node_name(const char *id, char name[CHECK_NODE_NAME_SIZE]);

#endif
