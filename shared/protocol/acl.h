/*
 * Per-node access control lists, with ZooKeeper's schemes and permission bits.
 *
 *   ACL         [[permissions, scheme, id]...], one packed element
 *   identities  [scheme, id] [scheme, id] ...: packed pairs without an array around them
 *
 *   scheme  id in an ACL            matches
 *   world   anyone                  every client
 *   digest  USER:BASE64             the identity of that name; BASE64 is the SHA-1 of USER:PASSWORD
 *   ip      ADDRESS[/BITS]          a client at an address in that IPv4 or IPv6 network
 *   x509    SUBJECT                 a client whose certificate has exactly that subject
 *   sasl    NAME                    a ZooKeeper client that has logged in as NAME, or as super
 *   auth    any                     in requests only: replaced by the caller's digest and sasl
 *                                   identities, and by its certificate if the id is x509
 *
 * The identity `super` has every permission.  An ACL concerns one node and is not inherited; CREATE
 * and DELETE concern the node's children.  Nothing here does I/O or keeps state.
 */
#ifndef SHARED_PROTOCOL_ACL_H
#define SHARED_PROTOCOL_ACL_H

#include "shared/protocol/pack.h"

#define ACL_ENTRIES_MAX         256
#define ACL_SIZE_MAX            16384 /* packed bytes, also after `auth` is replaced */
#define ACL_IDENTITIES_MAX      64    /* of one connection */
#define ACL_IDENTITIES_SIZE_MAX 8192
#define ACL_SECRET_SIZE_MAX     4096 /* of USER:PASSWORD */

#define ACL_WORLD               "world"
#define ACL_ANYONE              "anyone"
#define ACL_AUTH                "auth"
#define ACL_DIGEST              "digest"
#define ACL_IP                  "ip"
#define ACL_X509                "x509"
#define ACL_SASL                "sasl"
#define ACL_SUPER               "super"

/* An identity that no entry can name: the user to which a SASL login is mapped.  A write runs as
 * that user instead of its session's. */
#define ACL_USER "user"
/* The same for the address of the client on whose behalf a gateway writes. */
#define ACL_CALLER "caller"

enum acl_permission {
	ACL_READ = 1 << 0,  /* the data, the children's names, and the ACL with its hashes masked */
	ACL_WRITE = 1 << 1, /* the data */
	ACL_CREATE = 1 << 2, /* children */
	ACL_DELETE = 1 << 3, /* children */
	ACL_ADMIN = 1 << 4,  /* read and replace the ACL */
	ACL_ALL = (1 << 5) - 1,
};

/* The summary of an ACL, in stats and changes, is 0 for the open ACL.  Otherwise it has this bit
 * and the permissions that world:anyone lacks. */
#define ACL_SUMMARY_SET 32

struct acl_entry {
	uint32_t permissions; /* unknown bits are stored and have no effect, as in ZooKeeper */
	struct slice scheme;
	struct slice id;
};

/* ---- encoding ---- */

/* Append one entry.  A list is pack_array() and then its entries. */
void acl_entry_encode(struct buffer *out, const struct acl_entry *entry);
/* Return the open ACL, world:anyone:cdrwa, which a node has unless it is given another. */
struct slice acl_open(void);

/* for (acl_begin(&reader, acl); acl_next(&reader, &entry);) ...  Slices point into ACL. */
struct acl_reader {
	struct cursor cursor; /* `failed` is set if the list is malformed */
	uint32_t left;
};

/* Return the number of entries. */
uint32_t acl_begin(struct acl_reader *reader, struct slice acl);
bool acl_next(struct acl_reader *reader, struct acl_entry *entry);

/* ---- validation ---- */

/* Return NULL if the scheme is known and the id has its form, otherwise a static text. */
const char *acl_entry_problem(const struct acl_entry *entry);

/*
 * Validate the ACL of a request, and append the list to store: duplicates are dropped, and then
 * `auth` is replaced from IDENTITIES.  Returns SYNOD_OK, or SYNOD_BAD_ACL with a static text in
 * *WHY.  The results and texts are those of the feature level LEVEL.
 */
int acl_resolve(struct buffer *out, struct slice acl, struct slice identities, unsigned level,
                const char **why);

/* ---- matching; ACL is a stored list ---- */

/* Return the permissions that ACL gives a client with IDENTITIES, which may be empty. */
unsigned acl_permissions(struct slice acl, struct slice identities);
uint8_t acl_summary(struct slice acl);
/* Append ACL with each digest id as USER:x. */
void acl_mask(struct buffer *out, struct slice acl);

/* ---- identities ---- */

struct acl_identity {
	struct slice scheme;
	struct slice id;
};

void acl_identity_encode(struct buffer *out, const struct acl_identity *identity);
/* Read the next identity.  Returns false at the end, or if CURSOR has failed. */
bool acl_identity_next(struct cursor *cursor, struct acl_identity *identity);
/* Return true if IDENTITIES is well formed and within the limits. */
bool acl_identities_are_valid(struct slice identities);
bool acl_identities_have(struct slice identities, const char *scheme);
/* Set *ID to that of the first identity of SCHEME.  Returns false if there is none. */
bool acl_identities_find(struct slice identities, const char *scheme, struct slice *id);

/* Append the digest id, USER:BASE64, that SECRET proves.  USER is SECRET up to its first colon. */
void acl_digest_id(struct buffer *out, struct slice secret);

/* ---- text (acl_text.c): SCHEME:ID:PERMISSIONS, such as digest:alice:BASE64:cdrwa ---- */

/* Parse one entry, whose slices point into TEXT.  Returns NULL, or a static text that says what is
 * wrong.  The entry is validated too. */
const char *acl_entry_parse(struct slice text, struct acl_entry *entry);
/* Parse entries that are separated by commas, and append the list.  Returns the same. */
const char *acl_parse(struct buffer *out, struct slice text);
/* Append the text, without a terminator.  Ids come from clients and are not escaped. */
void acl_entry_format(struct buffer *out, const struct acl_entry *entry);
void acl_format(struct buffer *out, struct slice acl);

#define ACL_PERMISSIONS_TEXT_SIZE 6
/* Write the letters of PERMISSIONS in the order "cdrwa", and return TEXT. */
const char *acl_permissions_format(uint32_t permissions, char text[ACL_PERMISSIONS_TEXT_SIZE]);
bool acl_permissions_parse(struct slice text, uint32_t *permissions);

#endif
