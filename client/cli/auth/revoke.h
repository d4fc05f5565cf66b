/* The part of `synod cert` that reads and writes the ensemble's revocations. */
#ifndef CLIENT_CLI_REVOKE_H
#define CLIENT_CLI_REVOKE_H

#include "client/cli/cli.h"
#include "shared/tls/tls_issue.h"

/* The name that was recorded with a revoked certificate. */
struct revoked_name {
	uint8_t fingerprint[REVOCATION_SIZE];
	char name[REVOCATION_NAME_SIZE];
};

struct revoke_list {
	struct revocation *revocations;
	size_t count;
	struct revoked_name *names;
	size_t name_count;
	bool is_known; /* the ensemble has a list, and it was read */
};

/* Read the list from the ensemble.  Returns SYNOD_OK, also if there is none, or the call's error.
 * Call revoke_list_fini() in any case. */
int revoke_list_read(struct synod *synod, struct revoke_list *list);
bool revoke_list_covers(const struct revoke_list *list, const struct tls_facts *facts);
void revoke_list_fini(struct revoke_list *list);

/* Run `synod cert revoke NAME`.  NAME is a client or a member in DIRECTORY, all of whose
 * certificates are revoked, or the file or fingerprint of one certificate.  Returns the exit code.
 */
int revoke_run(struct cli *cli, const char *directory, const char *name);

/* Add the revocation of all client certificates of NAME to the transaction of RIGHTS.  Returns 0,
 * or an exit code after a message. */
struct rights;
int revoke_plan_user(struct cli *cli, struct rights *rights, const char *name);

#endif
