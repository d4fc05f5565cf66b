/*
 * The directory that `synod init` makes, and what is added to it later:
 *
 *     authority/members.crt members.key    vouches for members
 *     authority/clients.crt clients.key    vouches for clients
 *     authority/issued/ rotation/          see issued.h and rotation.h
 *     NAME/                                all that a member, or a client, needs to start:
 *         NAME.crt NAME.key members.crt    in either
 *         synod.conf clients.crt           a member's
 *         credentials                      a client's
 *
 * It is for one person; each NAME can be copied to where it is used.
 */
#ifndef CLIENT_CLI_AUTHORITY_H
#define CLIENT_CLI_AUTHORITY_H

#include "client/cli/cli.h"
#include "client/cli/util/confirm.h"
#include "shared/net/naming.h"
#include "shared/tls/tls_issue.h"

#define AUTHORITY_MEMBERS_MAX 7 /* that vote */
#define AUTHORITY_DAYS        365

enum {
	AUTHORITY_MEMBERS_CA,
	AUTHORITY_CLIENTS_CA,
	AUTHORITY_CA_COUNT
};
extern const char *const authority_cas[AUTHORITY_CA_COUNT]; /* "members" and "clients" */

/* A member as --member names it. */
struct place_of_member {
	char name[MEMBER_NAME_MAX + 1];
	char host[MEMBER_ADDRESS_MAX + 1]; /* with the brackets of IPv6 */
	unsigned port;                     /* for clients */
	unsigned peer_port;
	char hosts[TLS_HOSTS_SIZE]; /* for its certificate: `host`, then those of --san */
};

/* Read every --member, and choose ports between members.  Returns how many there are, or 0
 * after it has said what is wrong. */
unsigned authority_read_members(const struct cli *cli,
                                struct place_of_member members[AUTHORITY_MEMBERS_MAX]);

/* Each returns 0, or an exit code after it has said what is wrong. */

/* DIRECTORY, which must be new or empty, with its two authorities. */
int authority_found(const char *directory);

/* A directory for a member; PEERS: the list of all, or NULL for one that joins. */
int authority_add_member(const char *directory, const struct place_of_member *member,
                         const char *peers, unsigned days);
int authority_add_client(const char *directory, const char *name, const char *endpoints,
                         unsigned days);

/* Do the same with a new key, for a name that already has a directory.  A member's configuration
 * becomes that of one that joins, and the previous one is kept as synod.conf.old. */
int authority_replace_member(const char *directory, const struct place_of_member *member,
                             unsigned days);
int authority_replace_client(const char *directory, const char *name, const char *endpoints,
                             unsigned days);

/* Replace the certificate of NAME.  Only renewal.c calls this, after it has checked ORDER's key. */
int authority_renew(const char *directory, const char *name, const struct tls_order *order);

/* Give the CA of "members" or "clients" a new certificate.  Its name and key stay, so the
 * certificates that it has issued remain valid. */
int authority_renew_ca(const char *directory, const char *whose);
/* Create a CA for WHOSE in STEM.crt and STEM.key.  MARK makes its name unique. */
int authority_create_ca(const char *directory, const char *whose, unsigned mark, const char *stem);
/* Update the copies of the CAs' certificates in the directories of all members and clients, and
 * add them to FILES unless that is NULL. */
int authority_distribute_cas(const char *directory, struct written_files *files);

/* Create a private directory unless it exists; replace a file atomically and durably. */
int authority_make_directory(const char *path);
int authority_write_file(const char *path, const void *bytes, size_t size);
int authority_copy_file(const char *from, const char *to);

/* Return the time DAYS from now. */
int64_t authority_end_s(unsigned days);

/* Return "members" or "clients" if CA_NAME is that of a CA that Synod has created, else NULL. */
const char *authority_role_of(const char *ca_name);

/* Return true if a rotation has left the certificate behind with a CA that no longer issues. */
bool authority_is_from_former_ca(const char *directory, const struct tls_facts *facts);

/* Return the sorted names that have a certificate in DIRECTORY, followed by NULL. */
char **authority_names(const char *directory);
void authority_names_free(char **names);

/* "DIRECTORY/NAME/NAME.crt", to be freed. */
char *authority_certificate(const char *directory, const char *name);

/* PATH as a shell takes it, to be freed. */
char *authority_quote(const char *path);

#endif
