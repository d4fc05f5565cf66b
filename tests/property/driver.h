/* Plays the clients and the leader: turns requests into commands, and has their outcomes checked.
 */
#ifndef TESTS_PROPERTY_DRIVER_H
#define TESTS_PROPERTY_DRIVER_H

#include "tests/property/model.h"
#include "tests/property/run.h"

#define CLIENTS 4 /* the first one has every permission */

struct client {
	struct slice user;
	struct buffer identities;
	uint8_t secret[32];
	uint64_t session, generation, seq, acknowledged;
	uint64_t lease;      /* which is also its Consul session */
	uint64_t lease_step; /* in which it last asked for a lease */
};

struct driver {
	const struct run_options *options;
	struct run_totals *totals;
	struct profile profile;
	struct group group;
	struct model model;
	struct client clients[CLIENTS];
	struct command_ballot ballot;
	unsigned level;
	uint64_t uptime_ms, revision, next_due_ms;
	struct buffer sightings; /* versions.c */

	/* Of the current step: */
	struct choice *choice;
	struct client *client;
	uint8_t space; /* enum command_space */
};

/* The result of the returned outcome is not valid. */
struct outcome driver_propose(struct driver *driver, struct command command);
void driver_execute(struct driver *driver, const struct input *input);

/* Open a session for the current client unless it has one. */
void driver_open_session(struct driver *driver);
/* Send a read or a write of the current client, and free BODY.  It is dropped if no frame holds it.
 */
struct outcome driver_send(struct driver *driver, uint8_t op, struct buffer *body);
/* The same for an operation without conditions. */
struct outcome driver_send_operation(struct driver *driver, const struct operation *operation);

#endif
