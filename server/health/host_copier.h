/*
 * The leader copies the state of each host into its instances (client/record/host_check.h).
 *
 * The copier compares records with the node records of the catalog index, and has no state of its
 * own that matters.  Each write requires the revision of the record that it read.  A late write of
 * a former leader is a change like any other, which the current leader corrects.
 *
 * It runs on the checker's thread.  Without node records it does not load the index.
 */
#ifndef SERVER_HEALTH_HOST_COPIER_H
#define SERVER_HEALTH_HOST_COPIER_H

#include "server/gateway/member_client.h"

struct host_copier;

/* CLIENT acts as the ensemble. */
struct host_copier *host_copier_new(struct member_client *client);
/* Call host_copier_stop() and disconnect the client first. */
void host_copier_free(struct host_copier *copier);

/* Call this after each turn of the client's loop, and at least four times a second.  With
 * HAS_CHECKS, some record may have a check although there is no node record. */
void host_copier_turn(struct host_copier *copier, bool has_checks);

/* End the subscription to the index, and drop the writes that have not started. */
void host_copier_stop(struct host_copier *copier);

#endif
