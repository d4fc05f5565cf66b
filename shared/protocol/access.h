/*
 * Access: who may do what, as the nodes below /synod/access say it.
 *
 *   /synod/access/closed               is there: the ensemble is closed, and rules count
 *   /synod/access/users/USER           somebody who logs in with a secret.  Data: none
 *   /synod/access/users/USER/password  data: what crypto_pwhash_str() made of it
 *   /synod/access/tokens/HASH          data: the user whose token it is, perhaps with a line end
 * and more lines behind it.  HASH: access_token_name() /synod/access/roles/ROLE/USER      USER has
 * this role /synod/access/rules/KEY            data: a path.  KEY: access_rule_name() of it
 *   /synod/access/rules/KEY/SUBJECT    data: what SUBJECT may do there and below, "read,write"
 *
 * They are ordinary nodes, changed in transactions like all others.  A user whom a certificate
 * names needs no node.  What is written there by mistake and makes no sense gives nobody anything.
 *
 * Rules.  A subject is a user, a role, or "everyone", which is also whoever has not logged in;
 * "anonymous" is only him.  The rule that counts is the nearest one on the way from the path up
 * to the root that names the user or one of its roles; access_sum.h combines several at that path.
 * So a deeper rule may grant more or less, and a grant to one user takes nothing from others.  An
 * administrator of a path has every permission there and below, so that a bad rule can be fixed.
 * Without a rule there is no access.
 *
 * Rules say nothing about whether a node exists, and neither does a refusal: it depends on the
 * path alone.
 */
#ifndef SHARED_ACCESS_H
#define SHARED_ACCESS_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define LEASES_PATH        "/synod/leases" /* has only rules, and no nodes */
#define ACCESS_PATH        "/synod/access"
#define ACCESS_CLOSED_PATH ACCESS_PATH "/closed"
#define ACCESS_USERS_PATH  ACCESS_PATH "/users"
#define ACCESS_TOKENS_PATH ACCESS_PATH "/tokens"
#define ACCESS_ROLES_PATH  ACCESS_PATH "/roles"
#define ACCESS_RULES_PATH  ACCESS_PATH "/rules"

#define ACCESS_EVERYONE    "everyone"
#define ACCESS_ANONYMOUS   "anonymous"

/* Who has not logged in is the empty name; the ensemble itself, and whoever has the key that its
 * members keep with their data, is this one, which may do everything. */
#define ACCESS_ENSEMBLE "*"

enum access_right {
	ACCESS_READ = 1 << 0,   /* a node's data and stat, and that it exists */
	ACCESS_WRITE = 1 << 1,  /* the data of nodes that exist */
	ACCESS_CREATE = 1 << 2, /* nodes; missing parents with them */
	ACCESS_DELETE = 1 << 3,
	ACCESS_LOCK = 1 << 4,  /* take and give back; a missing lock is made */
	ACCESS_WATCH = 1 << 5, /* be told of changes of what one may read */
	ACCESS_ADMIN = 1 << 6, /* all this, and who else may; at "/" the ensemble too */
	ACCESS_ALL = (1 << 7) - 1,
	/* Stored versions.  ACCESS_ADMIN implies it, so ACCESS_ALL needs no bit for it. */
	ACCESS_HISTORY = 1 << 7,
};

/* "read,write", in any order and letter case, with blanks; "all" and "none".  False: TEXT has
 * another word, which *WRONG (may be NULL) receives. */
bool access_parse(struct slice text, unsigned *rights, struct slice *wrong);

/* The same, in the order above. */
#define ACCESS_TEXT_SIZE 64
const char *access_format(unsigned rights, char text[ACCESS_TEXT_SIZE]);

/* Append the path of the rules for PATH, and of one of them. */
void access_rules_path(struct buffer *out, struct slice path);
void access_rule_path(struct buffer *out, struct slice path, struct slice subject);
/* Return true if KEY is the path of the rules for PATH.  Rules below any other node have no effect.
 */
bool access_is_rules_path(struct slice key, struct slice path);

/* Append the path where TOKEN is found. */
void access_token_path(struct buffer *out, struct slice token);

/*
 * A login says whose it is, and which secret has made him that:
 *
 *   USER/REVISION         his password, as it was set in that revision
 *   USER/REVISION/HASH    the token whose node has this name
 *   USER//CERTIFICATE     a certificate (shared/protocol/revocation.h); from feature level 2 on
 *   USER                  no secret: a member's key, or a certificate before that level
 *
 * It holds as long as nobody has taken that secret away, or set it anew: a new user of the same
 * name has other ones.
 */
struct access_login {
	struct slice user;
	uint64_t revision; /* 0: it needs no secret */
	struct slice token;
	struct slice certificate; /* only read */
};

#define ACCESS_HASH_SIZE 64 /* letters of a token's hash */
#define ACCESS_LOGIN_MAX (ACCESS_NAME_MAX + 1 + 20 + 1 + ACCESS_HASH_SIZE)
void access_login_write(struct buffer *out, const struct access_login *login);
/* False: TEXT is none. */
bool access_login_read(struct slice text, struct access_login *login);
/* Append the path of the node that has the secret. */
void access_login_path(struct buffer *out, const struct access_login *login);

/* The text of SYNOD_DENIED for an anonymous client.  Old journals store it: see
 * server/namespace/legacy_texts.def. */
#define ACCESS_LOG_IN "access control is enabled: log in first"

/* May a user or a role have this name?  It is one component of a path, none of the words above, and
 * at most ACCESS_NAME_MAX bytes.  WHY (may be NULL) receives a static text. */
#define ACCESS_NAME_MAX 64
bool access_name_is_good(struct slice name, const char **why);

/* Does a node at PATH have data that nobody is shown? */
bool access_hides_data(struct slice path);

#endif
