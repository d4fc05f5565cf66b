/*
 * Decides whether network clients without a certificate are served.
 *
 * With `tls = on`, either a certificate or access control must restrict a client on another host.
 * The client port, the ZooKeeper port, HTTP and DNS all refuse one that neither restricts.  The
 * rule is not replicated: it follows each member's own setting.
 */
#ifndef SERVER_MEMBER_REQUEST_UNCERTIFIED_H
#define SERVER_MEMBER_REQUEST_UNCERTIFIED_H

struct member;

/* Return SYNOD_OK if they are served.  Otherwise set *WHY, and return UNTRUSTED, or RETRY while the
 * member may have yet to learn that access control is enabled. */
int uncertified_check(const struct member *member, const char **why);

/* Disconnect those that are no longer served, and publish the state for the gateways. */
void uncertified_tick(struct member *member);

#endif
