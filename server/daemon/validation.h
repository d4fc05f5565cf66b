/*
 * The validation that precedes every start, and that `synodd -n` runs alone.
 *
 * It covers what config_finish() cannot see: files, addresses and the data directory.  It changes
 * nothing and works beside the running member.  Permissions are those of the calling process.
 */
#ifndef SERVER_DAEMON_VALIDATION_H
#define SERVER_DAEMON_VALIDATION_H

#include "server/config/config.h"
#include "server/member/member.h"
#include "server/member/startup/founding.h"

/* The exit status for what another attempt cannot fix. */
#define STATUS_BAD_CONFIG 2

struct validation {
	/* Inputs. */
	const struct config *config;
	const struct member_options *options; /* with `join` and `rejoin` */
	void (*warn)(const char *text);       /* NULL: the start will find out by itself */

	/* What the data directory holds. */
	bool has_identity;
	struct identity identity;
	enum founding founding;

	/* After a failure. */
	int error;
	int status; /* of the process */
	char why[MEMBER_WHY_SIZE];
	const char *hint;
};

/* Return true if nothing is known to prevent a start. */
bool validate(struct validation *validation);

/* Return true if a member may listen at the peer ADDRESS that it learns when it joins.  This uses
 * only the input `config`. */
bool validate_assigned_address(struct validation *validation, const char *address);

/* For the parts of the validation.  The first records a failure, and returns false. */
bool validation_fail(struct validation *validation, int error, const char *hint, const char *format,
                     ...) __attribute__((format(printf, 4, 5)));
void validation_warn(const struct validation *validation, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* validation_listeners.c */
bool validate_listeners(struct validation *validation);

#endif
