/* The generator.  An action makes its choices and sends one or a few requests of the current
 * client. */
#ifndef TESTS_PROPERTY_GENERATE_H
#define TESTS_PROPERTY_GENERATE_H

#include "tests/property/driver.h"

/* An operation, and the memory that it refers to. */
struct draft {
	struct operation operation;
	struct condition conditions[CONDITIONS_MAX + 1];
	struct buffer bytes; /* its ACL or checks */
};

/* generate_arguments.c */
const struct model_path *generate_path(struct driver *driver);
struct slice generate_bytes(struct driver *driver, size_t size);
struct slice generate_value(struct driver *driver); /* never absent */
void generate_acl(struct driver *driver, struct buffer *out);
void generate_condition(struct driver *driver, struct condition *condition);

/* generate_nodes.c */
void generate_draft(struct driver *driver, uint8_t op, struct draft *draft);
uint8_t generate_inner_op(struct driver *driver, uint8_t transaction_op);
void act_write(struct driver *driver);
void act_delete(struct driver *driver);
void act_lock(struct driver *driver);
void act_register(struct driver *driver);
void act_read(struct driver *driver);
void act_transaction(struct driver *driver);

/* generate_keys.c */
void act_keys(struct driver *driver);

/* generate_hosts.c */
void act_host(struct driver *driver);

/* generate_bulk.c */
void act_bulk(struct driver *driver);

/* generate_sessions.c */
uint64_t generate_lease(struct driver *driver); /* mostly the client's own, granted on first use */
void act_end_owner(struct driver *driver);
void act_session(struct driver *driver);

/* recipes.c: runs repeatedly at the end of a seed.  SUM is the expected value of its counter. */
void act_recipe(struct driver *driver, int64_t *sum);
/* These run once after that, and the check when all that is due has been collected. */
void act_old_queue(struct driver *driver);
void act_barrier(struct driver *driver);
void check_barrier_is_collected(const struct driver *driver);
/* logins.c: runs once, at the end of a seed. */
void act_logins(struct driver *driver);
/* secrets.c: runs after that. */
void act_secrets(struct driver *driver);

/* versions.c */
void act_versions(struct driver *driver);
void versions_observe(struct driver *driver); /* after each command */

/* generate_admin.c */
void generate_setup(struct driver *driver);
void act_rule(struct driver *driver);
void act_quota(struct driver *driver);
void act_ensemble(struct driver *driver);

#endif
