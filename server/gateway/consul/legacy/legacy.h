/*
 * Registrations in the format of release 0.2.0, and their migration.
 *
 * Below feature level 2 a member serves registrations as that release did, so that both versions
 * understand every record (update.h).  Once the ensemble is at level 2, each member converts
 * those records and removes their agent entries.  Nothing else depends on the legacy_* files.
 */
#ifndef SERVER_GATEWAY_CONSUL_LEGACY_LEGACY_H
#define SERVER_GATEWAY_CONSUL_LEGACY_LEGACY_H

#include "server/gateway/consul/consul.h"

#define LEGACY_UPGRADE_HINT                                                                        \
	"needs version 0.3.0 on every member: finish the upgrade, with `synod upgrade finalize` "  \
	"if the feature level is held"

/* Return true while the ensemble is below feature level 2. */
bool legacy_is_required(const struct gateway_options *options);

/* Store the path of the agent entry of the service ID on NODE.  Returns false if it has none. */
bool legacy_entry_path(const char *node, const char *id, char path[CONSUL_PATH_SIZE]);

/* ---- handlers, for requests that the current ones have validated ---- */

void legacy_service_register(struct exchange *exchange);
void legacy_service_deregister(struct exchange *exchange);
void legacy_service_maintenance(struct exchange *exchange);
void legacy_check_register(struct exchange *exchange);
void legacy_check_deregister(struct exchange *exchange);
void legacy_check_pass(struct exchange *exchange);
void legacy_check_warn(struct exchange *exchange);
void legacy_check_fail(struct exchange *exchange);
void legacy_check_update(struct exchange *exchange);
void legacy_catalog_register(struct exchange *exchange);
void legacy_catalog_deregister(struct exchange *exchange);

struct catalog_access;

/* Respond to /v1/agent/services or /v1/agent/checks. */
void legacy_list(struct exchange *exchange, const struct catalog_access *access, bool wants_checks);

/* ---- migration (migration.c) ---- */

struct legacy_migration;

/* Start the thread that waits for level 2, migrates and ends.  Returns NULL if it cannot start. */
struct legacy_migration *legacy_migration_start(const struct gateway_options *options);
void legacy_migration_stop(struct legacy_migration *migration);

/* Return true while agent entries may exist. */
bool legacy_migration_is_pending(void);

#endif
