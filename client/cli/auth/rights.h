/*
 * What is below /synod/access, read as a whole and changed in one transaction.
 *
 * Every change raises the version of /synod/access itself, on which it depends: so two
 * administrators at once never undo each other's checks.
 */
#ifndef CLIENT_CLI_RIGHTS_H
#define CLIENT_CLI_RIGHTS_H

#include "client/cli/cli.h"
#include "shared/protocol/access.h"

struct rule {
	char *path;    /* where it counts */
	char *subject; /* a user, a role, "everyone" or "anonymous" */
	unsigned rights;
};

/* The node that holds the rules for one path. */
struct rule_folder {
	char *node;
	size_t first, count; /* among the rules */
};

struct person {
	char *name;
	bool has_password;
	unsigned token_count;
};

struct membership {
	char *role;
	char *user; /* NULL: the role has nobody */
};

struct token {
	char *id; /* the name of its node */
	char *user;
	char *note; /* or NULL */
	uint64_t created_ms;
	uint64_t ttl_ms; /* 0: it does not end */
	uint64_t modified_ms;
};

/* Rows that are taken out have NULL in their first member. */
struct rights {
	bool is_closed;
	struct rule *rules;
	size_t rule_count;
	struct rule_folder *folders;
	size_t folder_count;
	struct person
		*people; /* those with a password or a node of their own, and owners of tokens */
	size_t person_count;
	size_t user_count; /* the first people, who have a node */
	struct membership *memberships;
	size_t membership_count;
	struct token *tokens;
	size_t token_count;

	uint64_t version; /* of /synod/access */
	bool is_new;      /* there is no such node yet */
	/* The transaction to come. */
	struct synod_operation *operations;
	size_t operation_count;
	bool revokes_own_certificate;
};

/* 0, or an exit code after a message. */
int rights_read(struct cli *cli, struct rights *rights);
void rights_free(struct rights *rights);

/* Who runs this command, by its credentials, to be freed; NULL: nobody in particular. */
char *rights_self(const struct cli *cli, const struct rights *rights);

/* Users may have certificates, of which nothing here knows. */
bool rights_may_have_certificates(const struct cli *cli);

/* Return true if the members reject the certificate of SYNOD as revoked. */
bool rights_is_refused_as_revoked(struct synod *synod);

/* Does USER administer "/"? */
bool rights_administers(const struct rights *rights, const char *user);

/* What remains after a change: 0, or an exit code after a message, if nobody could administer the
 * ensemble any more, or not the one who asks for this, BEFORE it and without --force. */
struct administration {
	bool had_one;
	char *self; /* who administers, and asks; or NULL */
};
struct administration rights_before(const struct cli *cli, const struct rights *rights);
int rights_check(const struct cli *cli, const struct rights *rights, struct administration before);

bool rights_is_role(const struct rights *rights, const char *name);
bool rights_has_role(const struct rights *rights, const char *user, const char *role);
/* Return the permissions that the rules give USER at PATH, at the feature level LEVEL. */
unsigned rights_given(const struct rights *rights, const char *user, const char *path,
                      uint64_t level);
struct rule *rights_find_rule(const struct rights *rights, const char *path, const char *subject);
struct person *rights_find_person(const struct rights *rights, const char *name);

/* One who administers "/" and can log in; NULL: nobody does. */
const char *rights_administrator(const struct cli *cli, const struct rights *rights);

/* synod_access(), until a member has answered or --timeout is over. */
int rights_ask(struct cli *cli, const char *path, const char *user, struct synod_access **access);

/* Add to the transaction: a node with DATA (copied; NULL: none) that is made or replaced, or that
 * goes with all below it.  PATH is taken over. */
void rights_put(struct rights *rights, char *path, const char *data, uint64_t ttl_ms);
void rights_delete(struct rights *rights, char *path);
/* Delete the folders without rules, and the roles that have neither a user nor a rule, as far as
 * the transaction has room.  Call it last in a plan that removes rules or users.  DELETED_ROLE, if
 * not null, is already deleted. */
void rights_delete_unused(const struct cli *cli, struct rights *rights, const char *deleted_role);
/* Put the rule that gives SUBJECT the permissions GIVEN at PATH. */
void rights_put_rule(struct rights *rights, const char *path, const char *subject, unsigned given);
char *rights_rule_path(const char *path, const char *subject);

/*
 * Read, have PLAN decide, and write, until nobody else has changed anything meanwhile.  PLAN
 * returns 0 or an exit code after a message.  With more than fits into one transaction it is called
 * again, until it adds nothing.
 */
typedef int rights_plan(struct cli *cli, struct rights *rights, void *context);
int rights_change(struct cli *cli, rights_plan *plan, void *context);

#endif
