/* Chooses the addresses at which a member is dialled, and those that identify it. */
#include "server/network/peer/address_book.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/network/greeting.h"
#include "shared/base/error.h"
#include "shared/net/address.h"

/* No certificate is for this address.  An empty one would match any host name. */
#define NOWHERE "0.0.0.0:0"

const char *
address_book_expected(const struct address_book *book, const struct member_identity *member)
{
	if (book == NULL || member->part == PART_OUTSIDER)
		return member->address;
	for (unsigned i = 0; i < book->edit_count; i++)
		if (strcmp(book->edits[i].name, member->name) == 0)
			return book->edits[i].address;
	return member->address;
}

/* ---- dialling ---- */

bool
address_book_is_former(const struct address_book *book, member_id id)
{
	for (unsigned i = 0; book != NULL && i < book->former_count; i++)
		if (book->former[i] == id)
			return true;
	return false;
}

static const struct address_report *
find_report(const struct address_book *book, member_id id)
{
	for (unsigned i = 0; book != NULL && i < MEMBERS_MAX; i++)
		if (book->reports[i].member == id)
			return &book->reports[i];
	return NULL;
}

bool
address_book_report(struct address_book *book, const struct identity *identity, member_id id,
                    const char *address)
{
	struct address_report *report = (struct address_report *)find_report(book, id);
	bool is_news;

	for (unsigned i = 0; report == NULL && i < MEMBERS_MAX; i++)
		if (greeting_member(identity, book->reports[i].member) == NULL) {
			report = &book->reports[i];
			report->address[0] = '\0';
		}
	if (report == NULL)
		return false;
	is_news = strcmp(report->address, address) != 0;
	report->member = id;
	snprintf(report->address, sizeof report->address, "%s", address);
	return is_news;
}

static unsigned
add_candidate(const char **candidates, unsigned count, const char *address)
{
	for (unsigned i = 0; i < count; i++)
		if (strcmp(candidates[i], address) == 0)
			return count;
	candidates[count] = address;
	return count + 1;
}

unsigned
address_book_candidates(const struct address_book *book, const struct member_identity *member,
                        const char *candidates[ADDRESS_CANDIDATES_MAX])
{
	const struct address_report *report = find_report(book, member->id);
	const char *expected = address_book_expected(book, member);
	bool is_former = address_book_is_former(book, member->id);
	unsigned count = 0;

	if (report != NULL && (report->address[0] || !is_former))
		candidates[count++] = report->address[0] ? report->address : member->address;
	if (expected != member->address)
		count = add_candidate(candidates, count, expected);
	if (!is_former)
		count = add_candidate(candidates, count, member->address);
	return count > 0 ? count : add_candidate(candidates, 0, "");
}

/* ---- certificates ---- */

static bool
parse_host(const char *text, struct address *address)
{
	size_t length;

	if (address_parse(text, address) != SYNOD_OK)
		return false;
	length = strlen(address->host);
	if (length > 0 && address->host[length - 1] == '.')
		address->host[length - 1] = '\0';
	return true;
}

/* Return true if an edit puts another member on the agreed host of MEMBER. */
static bool
is_displaced(const struct address_book *book, const struct member_identity *member)
{
	struct address agreed, edited;

	if (book == NULL || !parse_host(member->address, &agreed))
		return false;
	for (unsigned i = 0; i < book->edit_count; i++)
		if (strcmp(book->edits[i].name, member->name) != 0 &&
		    parse_host(book->edits[i].address, &edited) &&
		    strcasecmp(edited.host, agreed.host) == 0)
			return true;
	return false;
}

void
address_book_trusted(const struct address_book *book, const struct identity *identity,
                     struct identity *trusted)
{
	*trusted = *identity;
	for (unsigned i = 0; i < identity->member_count; i++) {
		const struct member_identity *member = &identity->members[i];
		const char *address = address_book_expected(book, member);

		if (address == member->address && is_displaced(book, member))
			address = NOWHERE;
		snprintf(trusted->members[i].address, sizeof member->address, "%s", address);
	}
}

/* Check the certificate for MEMBER at ADDRESS; NULL stands for its trusted address. */
static int
prove_at(const struct address_book *book, const struct connection *connection,
         const struct identity *identity, const struct member_identity *member, const char *address,
         char *why)
{
	struct identity trusted;
	struct member_identity *row = &trusted.members[member - identity->members];

	address_book_trusted(book, identity, &trusted);
	if (address != NULL)
		snprintf(row->address, sizeof row->address, "%s", address);
	return greeting_prove_member(connection, &trusted, row, why);
}

int
address_book_prove(const struct address_book *book, const struct connection *connection,
                   const struct identity *identity, const struct member_identity *member, char *why)
{
	int error = prove_at(book, connection, identity, member, NULL, why);

	if (error == SYNOD_OK || address_book_expected(book, member) == member->address ||
	    is_displaced(book, member))
		return error;
	return prove_at(book, connection, identity, member, member->address, why);
}

bool
address_book_certifies(const struct address_book *book, const struct connection *connection,
                       const struct identity *identity, const struct member_identity *member,
                       const char *address)
{
	char why[GREETING_WHY_MAX];

	return prove_at(book, connection, identity, member, address, why) == SYNOD_OK;
}
