/*
 * Encryption: what a member's ports speak, by the settings tls and tls_....
 *
 * Members show each other certificates of one authority, and each must carry the name
 * of its member (network/greeting.h).  Clients have an authority of their own.  Files
 * are looked at every second, and read again when they have changed or somebody asks.
 *
 * All functions belong to the main thread.
 */
#ifndef SERVER_DAEMON_ENCRYPTION_H
#define SERVER_DAEMON_ENCRYPTION_H

#include "server/config/config.h"
#include "server/member/member.h"
#include "shared/tls/tls.h"

#define ENCRYPTION_TICK_MS 1000
#define WARNED_CLIENTS_MAX 64

struct encryption {
	struct tls *members, *clients; /* NULL: plain text */
	/* What the member is given; and for the question to others that begins a membership. */
	struct transport *links, *ports, *joining;
	struct transport *zookeeper; /* for the ZooKeeper port */
	int64_t warned_s;            /* when the end of the certificate was last spoken of */
	struct {
		int64_t since_s;
		unsigned count;
		char names[WARNED_CLIENTS_MAX][TLS_NAME_SIZE];
	} warned_clients;            /* those that the log has named within a day */
	_Atomic uint64_t revoked_ms; /* when the revocations last changed */
};

/* Over LINKS and PORTS, which stay the caller's and are given out as they are without encryption.
 * An error has words in WHY (MEMBER_WHY_SIZE). */
int encryption_open(struct encryption *encryption, const struct config *config,
                    struct transport *links, struct transport *ports, char *why);

/* Would encryption_open() find certificates that it can use?  As there. */
int encryption_check(const struct config *config, char *why);

/* Would the other members refuse this one, since its certificate has another name or CA?  Then TEXT
 * says so. */
bool encryption_is_of_another(const struct config *config, char *text, size_t size);

/* Return true if that is certain: the data directory lists other members, and the name is wrong. */
bool encryption_isolates_member(const struct config *config);

/* Return true if this member's certificate has expired or is not yet valid.  Then TEXT says so. */
bool encryption_is_out_of_date(const struct config *config, char *text, size_t size);

/* Return true if only the settings of SASL let a ZooKeeper client connect without a certificate. */
bool encryption_relies_on_sasl(const struct config *config);

/* Believe these certificates no more, and close their connections: those of clients at once, links
 * at a later tick.  Any thread; CONTEXT is the
 * encryption. */
void encryption_revoke(void *context, const struct revocation *revocations, size_t count);

/* When the first of this member's certificates and CAs expires, in seconds since 1970; if that is
 * near, PROBLEM says which one.  Any thread; CONTEXT is the encryption. */
uint64_t encryption_certificate(void *context, char *problem, size_t size);

/* Describe the certificates of connected clients that expire soon, as of the last tick; TEXT is
 * empty if none does.  Any thread; CONTEXT is the encryption. */
void encryption_expiring_clients(void *context, char *text, size_t size);

/* Look whether files have changed; IS_ASKED: read them in any case.  Warn of an end that is near.
 */
void encryption_tick(struct encryption *encryption, bool is_asked);

void encryption_close(struct encryption *encryption);

#endif
