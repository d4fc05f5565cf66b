/*
 * Addresses of members besides the agreed ones.  They have two sources:
 *
 *   edits    entries of this member's `peers` setting that the operator has changed, and that the
 *            membership does not have yet.  They are dialled, and they count for certificates.
 *   reports  what an identified member has said about itself.  They are only dialled.
 *
 * An agreed address that is marked as former is not dialled: see server/member/addresses.h.
 *
 * Every function that takes a const book accepts NULL for an empty one.
 */
#ifndef SERVER_NETWORK_PEER_ADDRESS_BOOK_H
#define SERVER_NETWORK_PEER_ADDRESS_BOOK_H

#include "server/storage/identity.h"
#include "shared/net/connection.h"

#define ADDRESS_CANDIDATES_MAX 3

struct address_book {
	struct address_edit {
		char name[MEMBER_NAME_MAX + 1];
		char address[MEMBER_ADDRESS_MAX + 1];
	} edits[VOTERS_MAX];
	unsigned edit_count;
	struct address_report {
		member_id member;                     /* 0: the row is free */
		char address[MEMBER_ADDRESS_MAX + 1]; /* empty: the agreed one */
	} reports[MEMBERS_MAX];
	member_id former[MEMBERS_MAX];
	unsigned former_count;
};

/* Return true if the agreed address of member ID is a former one. */
bool address_book_is_former(const struct address_book *book, member_id id);

/* Return the edited address of MEMBER if there is one, otherwise the agreed one. */
const char *address_book_expected(const struct address_book *book,
                                  const struct member_identity *member);

/* Record that member ID of IDENTITY is at ADDRESS; "" stands for its agreed address.  Returns true
 * if that is news. */
bool address_book_report(struct address_book *book, const struct identity *identity, member_id id,
                         const char *address);

/* Fill CANDIDATES with the distinct addresses of MEMBER, the most likely one first.  Returns their
 * number, at least 1: without an address to dial, the only one is "". */
unsigned address_book_candidates(const struct address_book *book,
                                 const struct member_identity *member,
                                 const char *candidates[ADDRESS_CANDIDATES_MAX]);

/* Copy IDENTITY to TRUSTED with the addresses that count for certificates: the edited ones, and the
 * agreed ones unless an edit gives their host to another member. */
void address_book_trusted(const struct address_book *book, const struct identity *identity,
                          struct identity *trusted);

/*
 * Like greeting_prove_member(), with the trusted addresses.  A member that has not moved yet may
 * still have a certificate for its agreed address.
 */
int address_book_prove(const struct address_book *book, const struct connection *connection,
                       const struct identity *identity, const struct member_identity *member,
                       char *why);

/* Return true if the certificate on CONNECTION would identify MEMBER once ADDRESS is agreed. */
bool address_book_certifies(const struct address_book *book, const struct connection *connection,
                            const struct identity *identity, const struct member_identity *member,
                            const char *address);

#endif
