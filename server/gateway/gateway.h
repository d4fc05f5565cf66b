/*
 * What all gateways have in common.
 *
 * A gateway translates another protocol into calls of libsynod, on a thread of its own.  It is a
 * client of its member, so limits, ordering and permissions are the same as for any other client.
 * server/daemon/gateways.c has the table of gateways.
 */
#ifndef SERVER_GATEWAY_GATEWAY_H
#define SERVER_GATEWAY_GATEWAY_H

#include <stdatomic.h>
#include <stddef.h>

#include "server/base/readiness.h"
#include "server/base/tally.h"
#include "shared/base/buffer.h"
#include "shared/protocol/level.h"

struct catalog_index;
struct config;
struct tls;
struct transport;

/* The request metrics of one protocol: one tally per operation.  They last as long as the
 * process. */
struct gateway_counters {
	const char *name; /* the value of the label `door` */
	struct tally *tallies;
	unsigned count;
	const void *rows; /* passed to `operation` */
	/* Write the label `operation` of the tally with index ROW. */
	void (*operation)(const void *rows, unsigned row, char *text, size_t size);
	/* Return the label `error` for an index into a tally's errors. */
	const char *(*error)(unsigned index);
};

/* The member that a gateway serves.  All pointers stay valid until the gateway is closed. */
struct gateway_options {
	struct transport *transport; /* on which the member accepts in-process connections */
	const char *member;          /* HOST:PORT where the member listens for clients */
	const char *name;            /* the member's name */
	const char *advertise;  /* the address that clients are given; "": the same as `member` */
	const char *peers;      /* HOST:PORT where the member listens for other members */
	const char *dns;        /* the setting of that name */
	const char *datacenter; /* the name that Consul's API reports */
	unsigned session_ttl_min_s; /* of that API; 0: Consul's default */
	/* PEM files for queries to other members: their CA, and this member's certificate and key.
	 * NULL without TLS. */
	const char *authority, *certificate, *key;
	struct tls *tls;  /* the TLS context of the client port, or NULL */
	const char *data; /* the member's data directory, or NULL */
	uint64_t space_reserve_bytes;
	unsigned connections_max; /* of the member; in-process connections count too */
	bool has_audit_log;
	bool restricts_network;  /* tls = on */
	struct tallies *tallies; /* the member's metrics */
	/* The metrics of all gateways, ending with NULL. */
	const struct gateway_counters *const *counters;
	/* Append the metrics of the member's other ports to TEXT; may be NULL. */
	void (*add_metrics)(const void *context, struct buffer *text);
	const void *metrics_context;
	const atomic_uint *feature_level; /* that the member has applied; NULL: the newest */
	const atomic_bool *has_access_control;
	const atomic_bool *awaits_access_control; /* see auth_bootstrap.h */
	unsigned slow_request_ms;                 /* slower requests are logged; 0: none are */
	const struct readiness *readiness;        /* NULL: the member is assumed to be ready */
	struct catalog_index *catalog;            /* see catalog/index.h */
};

/* Return the feature level that the member has applied.  It serves only from LEVEL_FLOOR on. */
static inline unsigned
gateway_level(const struct gateway_options *options)
{
	return options->feature_level != NULL ? atomic_load(options->feature_level) : LEVEL_NEWEST;
}

/* Return true if network clients without a certificate must be refused at present: see
 * server/member/request/uncertified.h. */
static inline bool
gateway_refuses_uncertified(const struct gateway_options *options)
{
	return options->restricts_network && !atomic_load(options->has_access_control);
}

/* Return true if that refusal does not end by itself when the member has caught up. */
static inline bool
gateway_knows_access_mode(const struct gateway_options *options)
{
	return options->readiness == NULL || atomic_load(&options->readiness->knows_access_mode);
}

#define GATEWAY_COUNTERS_MAX 2

struct gateway_ops {
	const char *name;
	/* Start the gateway, or leave *GATEWAY NULL if CONFIG turns it off.  On failure, write the
	 * reason to WHY. */
	int (*open)(const struct config *config, const struct gateway_options *options,
	            void **gateway, char *why, size_t size);
	void (*close)(void *gateway);
	const struct gateway_counters *counters[GATEWAY_COUNTERS_MAX]; /* one per protocol */
};

#endif
