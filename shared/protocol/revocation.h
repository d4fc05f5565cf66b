/*
 * Revoked certificates, as the nodes below /synod/revoked record them.
 *
 *   /synod/revoked/FINGERPRINT    this certificate is revoked.  Data: its name, for people
 *   /synod/revoked/client:NAME    data: "FINGERPRINT@TIME".  Every client certificate with this
 *                                 name that was issued up to TIME is revoked, as long as the node
 *                                 for FINGERPRINT exists
 *   /synod/revoked/member:NAME    the same for a member's certificates
 *
 * FINGERPRINT is the SHA-256 of a certificate in lower-case hexadecimal; TIME is in milliseconds
 * since 1970.  Deleting the first kind of node therefore undoes a whole revocation.  Other nodes
 * revoke nothing.
 */
#ifndef SHARED_REVOCATION_H
#define SHARED_REVOCATION_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define REVOCATIONS_PATH     "/synod/revoked"
#define REVOCATION_SIZE      32  /* bytes of a fingerprint */
#define REVOCATION_NAME_SIZE 128 /* with the zero byte */
#define REVOCATION_PATH_SIZE (sizeof REVOCATIONS_PATH "/member:" + REVOCATION_NAME_SIZE)

/* Identifies a certificate, and orders it among those of the same name. */
struct certificate_id {
	uint8_t fingerprint[REVOCATION_SIZE];
	uint64_t issued_ms;
};

/* "FINGERPRINT@TIME", with the zero byte. */
#define CERTIFICATE_ID_SIZE (2 * REVOCATION_SIZE + 1 + 15 + 1)

void certificate_id_format(const struct certificate_id *id, char text[CERTIFICATE_ID_SIZE]);
bool certificate_id_parse(struct slice text, struct certificate_id *id);

/* One revoked certificate and, if NAME is set, all of that name issued up to id.issued_ms. */
struct revocation {
	struct certificate_id id;
	char name[REVOCATION_NAME_SIZE];
	bool is_member;
};

/* Write the path of the node for a fingerprint, or for a name. */
void revocation_path(const uint8_t fingerprint[REVOCATION_SIZE], char path[REVOCATION_PATH_SIZE]);
void revocation_name_path(struct slice name, bool is_member, char path[REVOCATION_PATH_SIZE]);

/* Parse the name and the data of a child of /synod/revoked.  Returns false if it revokes nothing.
 */
bool revocation_parse(struct slice child, struct slice data, struct revocation *revocation);

/* Sort the COUNT parsed children, and drop those for a name whose fingerprint has no node.  Returns
 * how many remain. */
size_t revocations_prepare(struct revocation *revocations, size_t count);

/* Check a certificate against a prepared list. */
bool revocations_cover(const struct revocation *revocations, size_t count,
                       const struct certificate_id *id, const char *name, bool is_member);

#endif
