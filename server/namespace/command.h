/*
 * Commands: what the bytes of a chosen value mean.
 *
 *   CLIENT   [1, uptime_ms, wall_ms, session, seq, acknowledged, op, body, space,
 *            identities, login]
 *            op and body as the client sent them (shared/protocol/protocol.h); session,
 *            seq and acknowledged 0 for SESSION_OPEN; op REFUSED with an error
 *            number as its body: a write that the leader refused, which uses up its
 *            seq and has the refusal as its answer.  SPACE (enum command_space) is left out
 *            when it is 0, and counts from feature level 2 on.  So do IDENTITIES, those of
 *            the client's connection as bytes (shared/protocol/acl.h); they are left out if
 *            there are none.  LOGIN is that of the connection (struct access_login).  It
 *            counts from level 7 on, and is left out for an anonymous client
 *   EXPIRE   [2, uptime_ms, wall_ms, session, generation, [epoch, round, member]]
 *   MEMBER   [3, uptime_ms, wall_ms, member_id, name, peer address, client address, disk_id]
 *            a member's facts, recorded at the first contact and when they change.
 *            With an id that no member has (RECORD_*), a fact of the whole ensemble
 *   START    [4, epoch, round, member]: LEADER_START, made from the entry's kind
 *   COLLECT  [5, uptime_ms, wall_ms]: delete nodes whose time has come by uptime_ms, at most
 *            COLLECT_MAX, those that are due first first (same time: by parent and name);
 *            from feature level 1 on at most COLLECT_SLICE, so that nobody waits for long,
 *            and as many rows of a subtree that was deleted
 *   SILENCE  [6, uptime_ms, wall_ms, is_silent, [session...]]: mark sessions and leases as
 *            silent, or clear their marks (session/silence.h); from feature level 3 on
 *
 * The two clocks are the leader's: uptime_ms grows only while there is a leader
 * and is what every time-to-live counts in; wall_ms is Unix time, which only limits a raise.
 * SESSION_OPEN's body carries the hash of the secret in place of the secret: the
 * member puts it there before the command is proposed.
 */
#ifndef SERVER_NAMESPACE_COMMAND_H
#define SERVER_NAMESPACE_COMMAND_H

#include "shared/protocol/protocol.h"

enum command_type {
	COMMAND_CLIENT = 1,
	COMMAND_EXPIRE = 2,
	COMMAND_MEMBER = 3,
	COMMAND_START = 4,
	COMMAND_COLLECT = 5,
	COMMAND_SILENCE = 6,
};

#define COLLECT_MAX   1000
#define COLLECT_SLICE 250

/*
 * Facts of the whole ensemble stand among the records of its members, because the
 * first release keeps every record as it comes: whichever member applies one of
 * these has the same rows and the same state hash.
 *
 *   RECORD_LEVEL     name: the release that the level needs; disk_id: the level, one byte
 *   RECORD_ENSEMBLE  disk_id: what clients know the ensemble by, see namespace_ensemble();
 *                    peer_address: ENSEMBLE_KEEPS_VERSIONS, unless its founder was older than
 * 0.11.0 RECORD_RESTORED  the state was restored from a backup; disk_id: the state hash of that. It
 * is never a command: server/storage/backup/restore.c writes it RECORD_CONFIGURATION  disk_id: who
 * belongs to the ensemble, see configuration.h.  As a command the first one only, from feature
 * level 1 on RECORD_REVISION_OFFSET  see revision.h.  It is never a command RECORD_ADDRESSES  see
 * readdress.h.  It is only a command RECORD_HAS_HIDDEN  an ACL has hidden a node, see acl/table.h.
 * It is never a command
 */
#define RECORD_LEVEL            (UINT64_C(1) << 32)
#define RECORD_ENSEMBLE         (RECORD_LEVEL + 1)
#define RECORD_RESTORED         (RECORD_LEVEL + 2)
#define RECORD_CONFIGURATION    (RECORD_LEVEL + 3)
#define RECORD_REVISION_OFFSET  (RECORD_LEVEL + 8)
#define RECORD_ADDRESSES        (RECORD_LEVEL + 16)
#define RECORD_HAS_HIDDEN       (RECORD_LEVEL + 32)

#define ENSEMBLE_KEEPS_VERSIONS "versions"

/* A ballot, without depending on server/paxos. */
struct command_ballot {
	uint64_t epoch;
	uint64_t round;
	uint64_t member;
};

/* How much room the leader's disk had when it proposed a write: see safety.h. */
enum command_space {
	COMMAND_SPACE_AMPLE = 0,
	COMMAND_SPACE_LOW = 1,
	COMMAND_SPACE_NO_RESERVE = 2, /* low, and the leader's write reserve is used up */
};

struct command {
	uint8_t type;
	uint64_t uptime_ms;
	uint64_t wall_ms;
	uint64_t session;
	uint64_t seq;
	uint64_t acknowledged;
	uint8_t op;
	struct slice body;
	uint8_t space;                /* CLIENT: enum command_space */
	bool is_silent;               /* SILENCE, whose body is the array */
	struct slice identities;      /* CLIENT */
	struct slice login;           /* CLIENT */
	uint64_t generation;          /* EXPIRE */
	struct command_ballot ballot; /* EXPIRE, START */
	uint64_t member;              /* MEMBER */
	struct slice name;
	struct slice peer_address;
	struct slice client_address;
	struct slice disk_id;
};

void command_encode(struct buffer *out, const struct command *command);

/* SYNOD_OK or SYNOD_BAD_MESSAGE.  Slices point into BYTES.  The body of a CLIENT command is one
 * whole element; it is not checked further here. */
int command_decode(struct slice bytes, struct command *command);

/* The body of a LEASE_GRANT that a member refuses because of a limit: [ttl_ms, WHY].  From feature
 * level 2 on it uses up the number of the write, and its answer is LIMIT with WHY. */
void command_encode_refused_grant(struct buffer *out, const char *why);
/* WHY of such a body; absent for any other. */
struct slice command_grant_refusal(struct slice body);

#endif
