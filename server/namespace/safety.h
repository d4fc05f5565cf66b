/*
 * Safety writes: what a full disk or a quota must not block.
 *
 * The leader screens each write by its bytes while its disk is low.  It proposes what may be a
 * safety write with a mark (enum command_space), and refuses the rest.  Every member then judges a
 * marked command by its effect, and undoes it with NO_SPACE unless each executed operation is
 *
 *   a read or a condition;
 *   a removal       DELETE, RELEASE, ACK, or a SET that removes the data of a node;
 *   a withdrawal    the record of an existing instance goes from in service to critical or
 *                   draining, or from one of these to both, or another of its checks fails;
 *   a new host      the first drain of a host creates its node record, from feature level 5 on;
 *   an access write a rule, an existing password, the switch for access control, or a certificate
 *                   revocation, with a small value;
 *   a check result  the ensemble itself writes a record that has the result of a health check, or a
 *                   small node with which the members coordinate their checks;
 *   a rewrite       another change to a record that is and stays out of service; or
 *   any other write in a transaction that also has a removal and does not grow the data, as the
 *                   release of a Consul lock does.
 *
 * Removals and withdrawals cannot be repeated without a write that is refused, so the existing data
 * bounds them.  The other kinds can be repeated.  The leader counts their bytes against a reserve;
 * once that is used up, only check results and the access writes of an administrator of "/" remain.
 * A REGISTER is judged by its record, unless it adds to the definitions of checks.
 *
 * A command that only removes, withdraws and writes check results is also exempt from the byte
 * limit of quotas.  One that drains a new host is exempt from their limit on nodes too.
 *
 * All of this begins with feature level 2.  Before it, the leader admits the transactions that only
 * read and remove, which need no judgment.
 */
#ifndef SERVER_NAMESPACE_SAFETY_H
#define SERVER_NAMESPACE_SAFETY_H

#include "shared/protocol/protocol.h"

/* A withdrawal may add this much to a record: the new state, and the output of a check. */
#define SAFETY_WITHDRAWAL_GROWTH_MAX (4096 + 512)

enum safety_screening {
	SAFETY_REFUSE,
	SAFETY_ADMIT,       /* it cannot add data */
	SAFETY_JUDGE,       /* it may be a withdrawal or an access write */
	SAFETY_JUDGE_MIXED, /* a transaction with removals and other writes */
};

/* Screen the write OP with BODY, for a leader whose disk is low. */
enum safety_screening safety_screen(uint8_t op, struct slice body);

struct answer;
struct namespace;
struct operation;

/* What the operations of the current command have done so far. */
struct safety {
	uint8_t space;            /* enum command_space */
	bool is_by_administrator; /* of "/", with access control enabled */
	bool has_removal;         /* a delete or a release */
	bool has_withdrawal;      /* an instance became critical or began to drain */
	bool has_marker;          /* ACCESS_PATH was written, as in every change of permissions */
	bool has_access;          /* a rule, a password or a certificate revocation was written */
	bool has_check_result;
	bool has_new_host;
	bool has_rewrite;    /* the record of an instance that was already out of service */
	bool has_other;      /* any other write */
	int64_t added_bytes; /* of data, at most */
};

/* Begin a write of namespace->user that was proposed with SPACE. */
void safety_begin(struct namespace *namespace, uint8_t space);
/* Classify OPERATION before it runs.  Returns SYNOD_OK, or a fault. */
int safety_note(struct namespace *namespace, const struct operation *operation);
/* Note that the running operation adds data that safety_note() could not foresee. */
void safety_note_growth(struct namespace *namespace);
/* Return true if the command only deleted nodes and took instances out of service. */
bool safety_is_quota_exempt(const struct namespace *namespace);
/* Return true if it may also exceed the number of nodes that a quota allows. */
bool safety_may_add_nodes(const struct namespace *namespace);
/* Set NO_SPACE in ANSWER if the disk has no room for the command.  Call it before undo_forget(). */
void safety_judge(const struct namespace *namespace, struct answer *answer);

/* Return true if the RECORD of an instance may have a check whose failure deletes it. */
bool safety_record_deregisters(struct slice record);

#endif
