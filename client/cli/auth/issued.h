/*
 * Every certificate that the directory of `synod init` has issued.
 *
 * authority/issued/ keeps a copy of each, named after the first digits of its fingerprint.  A
 * directory of an earlier release has no copies; its certificates get one when they are replaced.
 */
#ifndef CLIENT_CLI_ISSUED_H
#define CLIENT_CLI_ISSUED_H

#include "client/cli/cli.h"
#include "shared/tls/tls_issue.h"

#define ISSUED_ID_DIGITS 16
#define ISSUED_HEX_SIZE  (2 * TLS_FINGERPRINT_SIZE + 1)

struct issued {
	struct tls_facts facts;
	char *file;
	char *holder; /* NAME if FILE is DIRECTORY/NAME/NAME.crt; NULL if it is only a copy */
};

struct issued_list {
	struct issued *items;
	size_t count, capacity;
};

void issued_format_fingerprint(const uint8_t fingerprint[TLS_FINGERPRINT_SIZE],
                               char text[ISSUED_HEX_SIZE]);

/* Keep a copy of the certificate in FILE, if it has one.  Returns 0 or an exit code. */
int issued_record(const char *directory, const char *file);

/* Read all certificates, each once.  They are sorted by name; within a name the one in use comes
 * first, then the newest.  Returns 0, or an exit code after a message.  Call issued_fini() in any
 * case. */
int issued_read(const char *directory, struct issued_list *list);
void issued_fini(struct issued_list *list);

/* Return true if LIST has the certificate with this FINGERPRINT. */
bool issued_contains(const struct issued_list *list,
                     const uint8_t fingerprint[TLS_FINGERPRINT_SIZE]);

/* Return the path of the certificate whose fingerprint starts with TEXT, which has at least
 * ISSUED_ID_DIGITS digits, or NULL.  The caller frees it. */
char *issued_find_fingerprint(const char *directory, const char *text);

/* Return the path of the newest certificate of the member or client NAME, or NULL.  The caller
 * frees it.
 */
char *issued_find_name(const char *directory, const char *name);

/* Return the directory of `synod init` if the caller's certificate is in it, or else NULL.  The
 * caller frees it. */
char *issued_own_directory(const struct cli *cli);

/* Return true if that directory has a certificate for NAME. */
bool issued_has_user(const struct cli *cli, const char *name);

#endif
