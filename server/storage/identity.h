/*
 * Who this member is, and what it has promised: DATA/promise.a and
 * DATA/promise.b, two copies of the same.
 *
 *   offset size
 *        0    8  magic "SYNODPRM"
 *        8    4  format: 2.  Format 1 has the same layout, and is only read
 *       12    4  size of the packed part
 *       16    8  generation: the higher valid one of the two files is true
 *       24    8  XXH3-64 of bytes 0-23 and the packed part
 *       32  ...  MessagePack [cluster_id, epoch, member_id, disk_id, name,
 *                 promised ballot, [[member_id, name, peer address, disk_id or nil, part,
 *                 true if the address is a former one; omitted otherwise]...],
 *                 level, release, begin, version], the ballot as [epoch, round, member]; the
 *                 last four may be missing, and begin, version and part are while the members
 *                 are those of the founding
 *
 * One write of 8192 bytes to promise.a, fdatasync, the same to promise.b,
 * fdatasync; then it counts.  So whatever counted stands in both, and one damaged
 * or missing file costs nothing: it was being written, or has rotted, and the other
 * holds every promise that anybody can have heard of.  (Written in turn, a rotten
 * newer file would look like an interrupted write and a promise would be
 * forgotten.)  With both damaged the member must not vote: SYNOD_CORRUPT.
 * identity_open() writes both anew, which also makes certain that what was read
 * is on the disk and not only in the page cache.
 *
 * The caller compares with the journal: an accepted ballot above the promise
 * means that both files are older than they should be.
 */
#ifndef SERVER_STORAGE_IDENTITY_H
#define SERVER_STORAGE_IDENTITY_H

#include "server/namespace/level.h"
#include "server/namespace/membership/configuration.h"
#include "server/paxos/ballot.h"
#include "server/storage/disk.h"
#include "shared/protocol/protocol.h"

/* The advice that ends a message about a member that has lost promises or accepted values. */
#define REPLACE_MEMBER                                                                             \
	"run `synod member replace NAME NEW_NAME HOST:PORT`, then start the new member in an "     \
	"empty "                                                                                   \
	"data directory with the command that it prints; see DAMAGE in synodd(8)"

/* What a member has to do with the epoch. */
enum part {
	PART_VOTER = 0,
	PART_LEARNER = 1,
	/* Nothing: it belonged to the epoch before, or comes from a later one.  Until everybody has
	 * arrived, members of two epochs have to tell each other what is missing. */
	PART_OUTSIDER = 2,
};

struct member_identity {
	member_id id;
	char name[MEMBER_NAME_MAX + 1];
	char address[MEMBER_ADDRESS_MAX + 1]; /* where its peers reach it */
	bool has_disk_id;                     /* learnt in the first HELLO, then never changed */
	uint8_t disk_id[DISK_ID_SIZE];
	uint8_t part;   /* enum part */
	bool is_former; /* as in struct configured */
};

struct identity {
	uint8_t cluster_id[CLUSTER_ID_SIZE];
	uint64_t epoch;
	member_id self;
	uint8_t disk_id[DISK_ID_SIZE];
	struct ballot promised;
	struct member_identity members[MEMBERS_MAX]; /* whom it speaks with, ascending ids */
	unsigned member_count;
	uint64_t begin;   /* slot of the STOP that led to the epoch; 0: there was none */
	uint64_t version; /* of the configuration that MEMBERS is from; 0: the founding */
	/* The highest feature level that the journal ever named, chosen or not, and the release
	 * that it needs.  Durable before the journal has it. */
	unsigned level;
	char release[LEVEL_RELEASE_SIZE];
	/* What clients are told of the ensemble, once it is agreed.  The namespace keeps it, not
	 * these files. */
	bool has_ensemble_id;
	uint8_t ensemble_id[CLUSTER_ID_SIZE];
};

struct identity_store;

/*
 * Read what DIRECTORY holds.  SYNOD_OK; SYNOD_NOT_FOUND if neither file exists
 * (a new member: call identity_create); SYNOD_CORRUPT; SYNOD_WRONG_PROTOCOL (a newer
 * version has written what this one does not know); SYNOD_IO.  WHY (at least 512 bytes)
 * says what was wrong and what to do.
 */
int identity_open(struct disk *disk, const char *directory, struct identity *identity,
                  struct identity_store **store, char *why);

/* Make both files, durably, directory entries included.  Refuses to overwrite: SYNOD_EXISTS. */
int identity_create(struct disk *disk, const char *directory, const struct identity *identity,
                    struct identity_store **store, char *why);

/* Read what DIRECTORY holds and change nothing, also while a member uses it.  Results as above. */
int identity_look(struct disk *disk, const char *directory, struct identity *identity, char *why);

/* Put IDENTITY, which may belong to another cluster, in the place of one that has promised nothing,
 * which the CHECKs demand.  Whatever interrupts it leaves the one or the other.  Any error: stop.
 */
int identity_replace(struct disk *disk, const char *directory, const struct identity *identity,
                     struct identity_store *store, char *why);

/* Durable when it returns SYNOD_OK.  CHECKs that promised does not decrease and that cluster,
 * member and disk stay the same.  SYNOD_NO_SPACE: try again later.  SYNOD_IO: stop. */
int identity_save(struct identity_store *store, const struct identity *identity);

void identity_close(struct identity_store *store); /* accepts NULL */

/* Take the members over from CONFIGURATION, of this epoch or a later one; whoever left with the
 * last change stays an outsider, and so does this member itself if it did. */
void identity_follow(struct identity *identity, const struct configuration *configuration);
/* One more OUTSIDER, if need be in the place of another.  False: there is no room. */
bool identity_admit(struct identity *identity, const struct member_identity *outsider);

/* The cluster id of a first configuration: XXH3-128 of the sorted "name=address" list. */
void identity_cluster_id(const struct member_identity *members, unsigned count,
                         uint8_t cluster_id[CLUSTER_ID_SIZE]);

#endif
