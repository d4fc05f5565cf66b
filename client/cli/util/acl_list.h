/* An ACL that the command line or a file gives as text, SCHEME:ID:PERMISSIONS. */
#ifndef CLIENT_CLI_ACL_LIST_H
#define CLIENT_CLI_ACL_LIST_H

#include "client/synod.h"
#include "shared/base/buffer.h"

/* Append the entry in TEXT to ACL, which starts zeroed and is freed with acl_list_fini().  Returns
 * NULL, or a static text that says what is wrong. */
const char *acl_list_add(struct synod_acl *acl, struct slice text);

/* The same for entries that are separated by commas. */
const char *acl_list_parse(struct synod_acl *acl, const char *text);

/* Append the entries of a stored list (shared/protocol/acl.h), or those of SOURCE. */
void acl_list_unpack(struct synod_acl *acl, struct slice packed);
void acl_list_copy(struct synod_acl *acl, const struct synod_acl *source);

bool acl_list_equal(const struct synod_acl *a, const struct synod_acl *b);

void acl_list_fini(struct synod_acl *acl);

/* Return the entries of ACL as text, with SEPARATOR between them.  The caller frees it. */
char *acl_list_format(const struct synod_acl *acl, const char *separator);

#endif
