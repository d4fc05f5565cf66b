/*
 * Credentials: the file that tells a client where its ensemble is, and how both prove
 * who they are.  `synod init` and `synod cert issue` write it:
 *
 *     # comment
 *     endpoints = 10.0.0.1:7400,10.0.0.2:7400
 *     authority = members.crt
 *     certificate = admin.crt
 *     key = admin.key
 *     user = web
 *     password = ...
 *     token = ...                 in the place of both
 *     access_key = /var/lib/synod/access.key
 *     digest = USER:PASSWORD      an identity for node ACLs; taken literally, like a password
 *     site = frankfurt            prefer the members there
 *     moves = off                 off, named or any: see enum synod_moves
 *
 * Each line may stand once or be left out.  Paths begin where the file is, so that the
 * directory can be copied as a whole.  A file with a password or a token is refused if others
 * than its owner may read it.
 *
 * A value may stand in single or double quotes, without escapes, and may be followed by a blank
 * and a # comment.  There are two exceptions.  A password is the whole rest of its line, because it
 * may contain any character.  So is a path, if a file of that literal name exists.
 */
#ifndef SHARED_CREDENTIALS_H
#define SHARED_CREDENTIALS_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define CREDENTIALS_VALUE_MAX 4095
#define CREDENTIALS_WHY_SIZE  768

struct credentials {
#define CREDENTIAL(key, is_path) char key[CREDENTIALS_VALUE_MAX + 1];
#include "client/base/credentials.def"
#undef CREDENTIAL
	bool is_file_empty;              /* a regular file was read, and it has no setting */
	bool ignores_endpoints_variable; /* see credentials_endpoints_variable() */
};

/* TEXT is the content of the file DIRECTORY/NAME; "": the present directory.  SYNOD_OK, or
 * BAD_CONFIG with line and next step in WHY. */
int credentials_parse(struct slice text, const char *directory, struct credentials *credentials,
                      char *why);

/* The same from FILE. */
int credentials_read(const char *file, struct credentials *credentials, char *why);

/* Where credentials come from: a file, and values that override those in it.  NULL means none. */
struct credentials_source {
	const char *file;
	bool replaces_login;   /* the file's user, password, token and access_key are ignored */
	bool outranks_wrapper; /* a wrapper has set $SYNOD_ENDPOINTS, and passed on another file or
	                          none */
#define CREDENTIAL(key, is_path) const char *key;
#include "client/base/credentials.def"
#undef CREDENTIAL
};

/* Return the source that credentials_find() reads.  It points into GIVEN and the environment. */
struct credentials_source credentials_source_find(const char *given);

int credentials_source_read(const struct credentials_source *source,
                            struct credentials *credentials, char *why);

/* Copy the strings of SOURCE into COPY, with the file as an absolute path, so that later changes of
 * the environment or the working directory have no effect.  Returns SYNOD_OK or SYNOD_NO_MEMORY.
 * Call credentials_source_fini() on COPY in either case. */
int credentials_source_copy(const struct credentials_source *source,
                            struct credentials_source *copy);
void credentials_source_fini(struct credentials_source *copy);

/*
 * All that a client goes by: the file GIVEN, else $SYNOD_CREDENTIALS, and over it
 * $SYNOD_AUTHORITY, $SYNOD_CERTIFICATE and $SYNOD_KEY, and $SYNOD_USER, $SYNOD_PASSWORD,
 * $SYNOD_TOKEN, $SYNOD_ACCESS_KEY and $SYNOD_DIGEST.  GIVEN may be "": none at all.
 */
int credentials_find(const char *given, struct credentials *credentials, char *why);

/*
 * A wrapper such as `synod lock` that sets $SYNOD_ENDPOINTS for its command also sets this variable
 * to "ENDPOINTS FILE", where FILE is the credentials file that it passes on, if any.
 */
#define CREDENTIALS_INHERITED "SYNOD_INHERITED"

/* Return that FILE, which may be "", or NULL unless a wrapper has set $SYNOD_ENDPOINTS. */
const char *credentials_of_wrapper(void);

/* Return $SYNOD_ENDPOINTS, or NULL if it is empty or does not apply: a wrapper's endpoints override
 * only the file that the wrapper has passed on. */
const char *credentials_endpoints_variable(const struct credentials *credentials);

/* Is it clear who somebody is?  SYNOD_OK, and the key that the file access_key has, or ""; else
 * BAD_CONFIG or IO with the reason in WHY. */
#define CREDENTIALS_KEY_SIZE 256
int credentials_check_login(const struct credentials *credentials, char key[CREDENTIALS_KEY_SIZE],
                            char *why);

/* Take who somebody is out: others say that. */
void credentials_forget_login(struct credentials *credentials);

/* Do they ask for encryption? */
bool credentials_encrypt(const struct credentials *credentials);

/* The reason to refuse an empty file, unless the endpoints are given in another way. */
#define CREDENTIALS_ARE_EMPTY "the credentials file has no settings"

/* Return true if the password looks as if it had been written with quotes or a comment. */
bool credentials_password_has_markup(const struct credentials *credentials);

#endif
