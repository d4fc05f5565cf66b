/*
 * STATUS and MEMBERS: the member's half of the answer, completed by the executor,
 * which knows the state hash at its applied slot and the recorded members.
 *
 * SESSIONS: the executor's half, completed by the member, which, if it leads, knows
 * how long each session has.
 */
#ifndef SERVER_EXECUTOR_STATUS_H
#define SERVER_EXECUTOR_STATUS_H

#include "server/namespace/namespace.h"
#include "server/paxos/paxos.h"
#include "server/storage/identity.h"
#include "server/storage/stalls.h"

/* What only the member knows, copied at the time of the request (pending->body). */
struct status_half {
	struct paxos_view view;
	char name[MEMBER_NAME_MAX + 1];
	char leader[MEMBER_NAME_MAX + 1];
	char site[MEMBER_NAME_MAX + 1];
	char problem[256];
	char level_blockers[MEMBERS_MAX * (MEMBER_NAME_MAX + sizeof ", is too old ")];
	char expiring_clients[512];
	const char *shared_settings; /* lives as long as the member; may be NULL */
	char software[64];
	char outside[MEMBER_ADDRESS_MAX + 1]; /* empty: reached from its own machine only */
	bool is_replaying;                    /* so its permissions may be obsolete */
	uint64_t self;
	uint8_t role; /* enum member_role */
	uint64_t clients;
	uint64_t zookeeper_port, zookeeper_clients;
	bool zookeeper_host_rules;
	uint64_t pending;
	uint64_t journal_bytes;
	uint64_t sync_p99_us;
	uint64_t uptime_ms;
	uint64_t tolerates;
	uint64_t certificate_ends;
	uint64_t clock_ms;
	uint64_t leader_changes;
	uint64_t blocked_ms;
	uint64_t write_window_bytes;
	uint64_t epoch;
	uint8_t cluster_id[CLUSTER_ID_SIZE];
	struct stalls *stalls; /* looked at by the executor: what has held it is the news */
	unsigned voters;
	unsigned member_count;
	struct status_member {
		uint64_t id;
		char name[MEMBER_NAME_MAX + 1];
		char peer_address[MEMBER_ADDRESS_MAX + 1];
		char client_address[MEMBER_ADDRESS_MAX + 1]; /* empty: not heard from yet */
		char site[MEMBER_NAME_MAX + 1];
		uint8_t role;
		bool is_reachable;
		bool has_former_address; /* so its recorded client address is not given out */
		uint64_t matched;
		uint64_t round_trip_us; /* 0: not known */
	} members[MEMBERS_MAX];
};

/* For USER, who hears of the services that he may read. */
void status_encode(struct buffer *out, const struct status_half *half, struct namespace *namespace,
                   struct slice user, uint64_t database_bytes, uint64_t watches);
/* SYNOD_OK, or a fault of the namespace. */
int members_encode(struct buffer *out, const struct status_half *half, struct namespace *namespace);
/* The same from CONFIGURATION, without the client addresses that only the database has. */
void members_encode_configured(struct buffer *out, const struct status_half *half,
                               const struct configuration *configuration);

/* BODY: the request's, [after id, limit], checked.  Packs [[[id, is lease, timeout_ms]...], more].
 */
void sessions_encode(struct buffer *out, struct slice body, struct namespace *namespace,
                     struct slice user);

#endif
