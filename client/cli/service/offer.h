/* What the command line offers to others: an instance of a service, and its checks. */
#ifndef CLIENT_CLI_OFFER_H
#define CLIENT_CLI_OFFER_H

#include "client/cli/cli.h"
#include "client/cli/service/local_address.h"
#include "client/discovery/health/check.h"
#include "client/record/record.h"
#include "shared/net/endpoints.h"

struct offer {
	const char *service;
	struct synod_service_options options; /* points into the rest, and into the command line */
	struct synod_check checks[CHECKS_MAX];
	const char *tags[RECORD_LIST_MAX];
	struct synod_pair metadata[RECORD_LIST_MAX];
	bool is_local; /* no --address was given: it is that towards VIA */
	char address[LOCAL_ADDRESS_SIZE];
	char via[ENDPOINT_SIZE_MAX];
	unsigned drain_ms;
};

/*
 * Read the offer of an instance of SERVICE.
 * Returns 0, or EXIT_USAGE after saying what is wrong.  To be ended with offer_fini() in either
 * case.
 */
int offer_read(const struct cli *cli, const char *service, struct offer *offer);
/* The same without the checks. */
int offer_read_instance(const struct cli *cli, const char *service, struct offer *offer);
void offer_fini(struct offer *offer);

/* Read the options --meta into PAIRS, as parse_pair() does.  Returns 0 or EXIT_USAGE. */
int read_meta_options(const struct cli *cli, bool may_be_names, struct synod_pair *pairs,
                      size_t *count);

/* Report that NAME is not the name of a service or an instance (WHAT), or return 0. */
int check_discovery_name(const struct cli *cli, const char *what, const char *name);

/* After cli_open(): replace a wildcard --address by this host's.  Returns 0 or an exit code. */
int offer_replace_wildcard(const struct cli *cli, struct offer *offer);

#endif
