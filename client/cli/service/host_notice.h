/* Tells the user when an instance's host is drained. */
#ifndef CLIENT_CLI_HOST_NOTICE_H
#define CLIENT_CLI_HOST_NOTICE_H

#include <stdatomic.h>

#include "client/cli/cli.h"

/* Zero it.  It must outlive the handle. */
struct host_notice {
	struct synod_watch *watch;
	atomic_bool is_watching, is_drained; /* set by the watch */
	bool is_reported;
};

/* Watch the record of SERVICE/ID, unless that is still in progress. */
void host_notice_watch(struct host_notice *notice, struct synod *synod, const char *service,
                       const char *id);

/* Print a warning about SUBJECT if a drain has begun or ended.  signals_wait() returns then. */
void host_notice_report(struct host_notice *notice, const char *subject);

void host_notice_stop(struct host_notice *notice);

/* Read the record of SERVICE/ID, and print a warning if its host is drained. */
void host_notice_once(struct cli *cli, const char *service, const char *id);

#endif
