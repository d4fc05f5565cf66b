/*
 * Bootstrap: when a founder may take part in the first election.
 *
 * A majority of empty data directories is enough for Paxos to found an ensemble.  If another member
 * already belongs to one (its peers were edited, or the other volumes were emptied), clients would
 * then find two ensembles behind one list of endpoints.  So a member that has never promised
 * anything exchanges no Paxos messages until
 *
 *   - every member in `peers` has accepted a link with it; or
 *   - a linked member shows that the ensemble has been founded already.
 *
 * Members that joined later are not in `peers`, but they keep dialling the founders.  A founder
 * therefore listens before its first election, and stops whenever such a member refuses its disk.
 *
 * Dropping messages is always safe in Paxos.  Restored members do not wait: the operator has asked
 * for a new ensemble, and members of the old one may still run.
 *
 * A member with data also stops if it meets another ensemble that its own `peers` describes: that
 * one was founded while this directory was not mounted.
 */
#ifndef SERVER_MEMBER_BOOTSTRAP_H
#define SERVER_MEMBER_BOOTSTRAP_H

#include "server/paxos/paxos.h"
#include "server/storage/identity.h"

/* A running member dials again within 250 ms.  Across a network, a dial that began while this host
 * was down may first wait a second for TCP's retransmission. */
#define BOOTSTRAP_LISTEN_LOCAL_MS 500
#define BOOTSTRAP_LISTEN_MS       1500

#define BOOTSTRAP_LOG_FIRST_MS    3000
#define BOOTSTRAP_LOG_MS          60000

struct member;

struct bootstrap {
	bool is_recovering; /* perhaps at an address that the others do not know */
	bool is_founder;    /* of an ensemble that is not known to exist yet */
	uint64_t begun_ms;
	unsigned listen_ms;
	uint64_t log_ms; /* not before */
	/* By member id, which founders count from 1. */
	struct bootstrap_peer {
		bool has_accepted;
		int refusal; /* SYNOD_OK: none */
	} peers[PAXOS_VOTERS_MAX + 1];
	/* The configured peers are not in force, and would found the ensemble with this id. */
	bool has_rival_id;
	uint8_t rival_id[CLUSTER_ID_SIZE];
};

/* Call once, when the core has been started. */
void bootstrap_init(struct member *member);

/* Log for whom the member waits. */
void bootstrap_tick(struct member *member);

/* Return true if the ensemble is not known to exist yet. */
bool bootstrap_is_founding(const struct member *member);
/* Return true while the member must neither send nor handle Paxos messages. */
bool bootstrap_is_waiting(const struct member *member);
/* Return the time before which the core must not start an election; 0: there is none. */
uint64_t bootstrap_quiet_until_ms(const struct member *member);

/* Return the listed member whose refusal prevents founding, or NULL. */
const struct member_identity *bootstrap_refuser(const struct member *member);
/* Write why the member waits into TEXT.  Returns false if it does not wait. */
bool bootstrap_describe(const struct member *member, char *text, size_t size);

void bootstrap_on_accepted(struct member *member, uint64_t peer);
void bootstrap_on_refused(struct member *member, uint64_t peer, int error);
void bootstrap_on_message(struct member *member, const struct paxos_message *message);
/* HELLO came from a member of another ensemble.  May stop this member. */
void bootstrap_on_foreign_hello(struct member *member, const struct hello *hello);

#endif
