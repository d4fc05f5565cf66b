/* Connects to the peer ports of the other members. */
#include "server/daemon/recover_probe.h"

#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/net/address.h"

#define CONNECT_S 3

static bool
accepts_connection(const char *text)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	const struct timeval limit = {.tv_sec = CONNECT_S};
	struct addrinfo *all;
	struct address address;
	bool is_accepted = false;

	if (address_parse(text, &address) != SYNOD_OK ||
	    getaddrinfo(address.host, address.port, &hints, &all) != 0)
		return false;
	for (const struct addrinfo *one = all; one != NULL && !is_accepted; one = one->ai_next) {
		int fd = socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

		if (fd < 0)
			continue;
		setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
		is_accepted = connect(fd, one->ai_addr, one->ai_addrlen) == 0;
		close(fd);
	}
	freeaddrinfo(all);
	return is_accepted;
}

static bool
is_running(const struct member_options *options, const struct member_identity *member)
{
	for (unsigned i = 0; i < options->peer_count && !options->peers_are_default; i++) {
		const struct member_identity *peer = &options->peers[i];

		if (strcmp(peer->name, member->name) == 0 &&
		    strcmp(peer->address, member->address) != 0 &&
		    accepts_connection(peer->address))
			return true;
	}
	return accepts_connection(member->address);
}

void
recover_probe(const struct member_options *options, const struct identity *identity,
              struct recovery_others *others)
{
	unsigned voters = 0, present = 0, sources = 0;

	*others = (struct recovery_others){0};
	for (unsigned i = 0; i < identity->member_count; i++) {
		const struct member_identity *member = &identity->members[i];
		bool is_self = member->id == identity->self;

		others->answers[i] =
			!is_self && member->part != PART_OUTSIDER && is_running(options, member);
		voters += member->part == PART_VOTER;
		present += member->part == PART_VOTER && (is_self || others->answers[i]);
		sources += others->answers[i];
	}
	/* A sole voter is a majority, but needs a learner to repair its database. */
	others->are_majority = present > voters / 2 && sources > 0;
}
