/*
 * The responses to ZooKeeper's four-letter commands.  Monitoring tools parse them with regular
 * expressions, so the layout is ZooKeeper's.  A value that Synod does not have is omitted.
 */
#ifndef SERVER_MEMBER_ZOOKEEPER_REPORTS_H
#define SERVER_MEMBER_ZOOKEEPER_REPORTS_H

#include "server/executor/summary.h"

struct member;

struct zookeeper_report {
	struct member *member;
	const struct summary_item *summary; /* NULL for ruok, isro and envi */
	struct buffer text;
};

void zookeeper_report_conf(struct zookeeper_report *report);
void zookeeper_report_cons(struct zookeeper_report *report);
void zookeeper_report_dirs(struct zookeeper_report *report);
void zookeeper_report_dump(struct zookeeper_report *report);
void zookeeper_report_envi(struct zookeeper_report *report);
void zookeeper_report_isro(struct zookeeper_report *report);
void zookeeper_report_mntr(struct zookeeper_report *report);
void zookeeper_report_ruok(struct zookeeper_report *report);
void zookeeper_report_srvr(struct zookeeper_report *report);
void zookeeper_report_stat(struct zookeeper_report *report);
void zookeeper_report_wchs(struct zookeeper_report *report);

/* These reset the statistics of the connections, and of the member. */
void zookeeper_report_crst(struct zookeeper_report *report);
void zookeeper_report_srst(struct zookeeper_report *report);

#endif
