/* The client's side of one SASL login to ZooKeeper, which Cyrus SASL carries out. */
#ifndef CLIENT_CLI_ZOOKEEPER_SASL_H
#define CLIENT_CLI_ZOOKEEPER_SASL_H

#include <stdbool.h>

#include "shared/zookeeper/sasl_table.h"

/* At most one is set. */
struct zk_sasl_options {
	const struct sasl_row *secret; /* for DIGEST-MD5 */
	const char *service;           /* "SERVICE" or "SERVICE/HOST", for Kerberos */
};

enum zk_sasl_state {
	ZK_SASL_CONTINUES,
	ZK_SASL_COMPLETE,
	ZK_SASL_FAILED,
};

struct zk_sasl;

static inline bool
zk_sasl_is_wanted(const struct zk_sasl_options *options)
{
	return options->secret != NULL || options->service != NULL;
}

/* ADDRESS is the server's "HOST:PORT".  A process has one login at a time. */
struct zk_sasl *zk_sasl_new(const struct zk_sasl_options *options, const char *address);
void zk_sasl_free(struct zk_sasl *sasl);

/* Take the server's token IN, which the first step ignores.  *OUT is valid until the next call.
 * Kerberos may wait for the KDC. */
enum zk_sasl_state zk_sasl_step(struct zk_sasl *sasl, struct slice in, struct slice *out);

/* The cause of ZK_SASL_FAILED. */
const char *zk_sasl_why(const struct zk_sasl *sasl);

#endif
