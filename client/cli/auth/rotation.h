/*
 * The files of a CA rotation.  WHOSE is "members" or "clients".
 *
 *     authority/WHOSE.crt              the trusted CAs; the first one issues certificates
 *     authority/WHOSE.key              its key
 *     authority/rotation/old-WHOSE.crt
 *     authority/rotation/new-WHOSE.crt, and .key until the rotation is finished
 *     authority/rotation/step          "started", "switched" or "finished"
 *
 * The first two files, and their copies in the directories of members and clients, are derived
 * from the others.  Each step records itself and then writes them all, so an interrupted step is
 * completed by repeating it.
 */
#ifndef CLIENT_CLI_ROTATION_H
#define CLIENT_CLI_ROTATION_H

#include "client/cli/auth/authority.h"

enum rotation_step {
	ROTATION_NONE,
	ROTATION_STARTED,  /* both CAs are trusted, and the old one issues */
	ROTATION_SWITCHED, /* both are trusted, and the new one issues */
	ROTATION_FINISHED,
};

struct rotation {
	const char *directory;
	struct written_files *files; /* set it before a step */
	enum rotation_step step;
	/* Unless the step is ROTATION_NONE; in the order of authority_cas. */
	struct tls_facts old_cas[AUTHORITY_CA_COUNT], new_cas[AUTHORITY_CA_COUNT];
};

/* Return "none", "started", "switched" or "finished". */
const char *rotation_step_name(enum rotation_step step);

bool rotation_is_running(const struct rotation *rotation);

/* Return true if an old CA of the rotation, or a new one, has issued the certificate. */
bool rotation_is_from_old(const struct rotation *rotation, const struct tls_facts *facts);
bool rotation_is_from_new(const struct rotation *rotation, const struct tls_facts *facts);

/* The rest return 0, or an exit code after a message.  They add the files to install to `files`. */

int rotation_read(const char *directory, struct rotation *rotation);

/* Create the new CAs, unless a rotation is running, and trust them. */
int rotation_start(struct rotation *rotation);
/* Make the new CAs issue certificates, and delete the old keys. */
int rotation_switch(struct rotation *rotation);
/* Stop trusting the old CAs. */
int rotation_finish(struct rotation *rotation);
/* Stop trusting the new CAs.  The rotation must not have been switched. */
int rotation_cancel(struct rotation *rotation);

#endif
