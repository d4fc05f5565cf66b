/* Asks every running member which CAs of a rotation it has loaded. */
#ifndef CLIENT_CLI_ROTATION_PROGRESS_H
#define CLIENT_CLI_ROTATION_PROGRESS_H

#include "client/base/credentials.h"
#include "client/cli/auth/rotation.h"

struct member_progress {
	const struct synod_member *member;
	char problem[TLS_WHY_SIZE]; /* why the member could not be checked; empty if it was */
	bool trusts_old;            /* either of the old CAs */
	bool trusts_new;            /* both of the new ones */
	bool has_new_certificate;
};

struct rotation_progress {
	struct synod_members *members;
	struct member_progress *rows; /* voters and learners */
	size_t count;
};

/* Check the members of the open handle, and present the certificate of CREDENTIALS to them. Returns
 * 0, or an exit code after a message.  Call rotation_progress_fini() in any case. */
int rotation_progress_read(struct cli *cli, const struct rotation *rotation,
                           const struct credentials *credentials,
                           struct rotation_progress *progress);
void rotation_progress_fini(struct rotation_progress *progress);

/* Return NULL if the member has installed the files of STEP, otherwise what is missing. */
const char *rotation_progress_lack(const struct member_progress *row, enum rotation_step step);

/* Print a table, or JSON. */
void rotation_progress_print(const struct cli *cli, const struct rotation *rotation,
                             const struct rotation_progress *progress);

#endif
