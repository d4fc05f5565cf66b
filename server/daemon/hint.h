/* What helps a member that could not be started, or that nobody will find. */
#ifndef SERVER_DAEMON_HINT_H
#define SERVER_DAEMON_HINT_H

struct config;

/* The next step after ERROR, for the reason WHY.  Valid until the next call. */
const char *hint_for_start(int error, const char *why, const struct config *config);

/* Warn if ADDRESS, where the member listens because of SETTING, names this machine alone: on Debian
 * /etc/hosts has 127.0.1.1 for a machine's own name.  Whoever wrote the number knows. */
void hint_at_loopback(const char *address, const char *setting);

#endif
