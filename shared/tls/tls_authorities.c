/* Classifies trust anchors as member CAs or client CAs, and finds the first one to expire. */
#include "shared/tls/tls_authorities.h"

#include <stdio.h>
#include <stdlib.h>

#include <openssl/x509v3.h>

#include "shared/base/error.h"

struct anchor {
	X509 *certificate;
	enum tls_role role;
	bool is_parent;   /* of another CA in the same file */
	X509 *client_ca;  /* a client CA that is this one or below it, or NULL */
	bool is_followed; /* its issuers have been marked, too */
};

struct tls_authorities {
	int count;
	struct anchor anchors[]; /* those of members first */
};

static bool
have_same_key(X509 *a, X509 *b)
{
	return EVP_PKEY_eq(X509_get0_pubkey(a), X509_get0_pubkey(b)) == 1;
}

/* A CA can have several certificates, for example after it has been renewed. */
static bool
are_same_ca(X509 *a, X509 *b)
{
	return X509_subject_name_cmp(a, b) == 0 && have_same_key(a, b);
}

static bool
has_signed(X509 *issuer, X509 *subject)
{
	return X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(subject)) == 0 &&
	       !have_same_key(issuer, subject) &&
	       X509_verify(subject, X509_get0_pubkey(issuer)) == 1;
}

static bool
is_parent_in(STACK_OF(X509) * file, X509 *certificate)
{
	for (int i = 0; i < sk_X509_num(file); i++) {
		X509 *other = sk_X509_value(file, i);

		if (X509_check_ca(other) > 0 && has_signed(certificate, other))
			return true;
	}
	return false;
}

static int
count_of(STACK_OF(X509) * file)
{
	return file != NULL ? sk_X509_num(file) : 0;
}

static void
add_file(struct tls_authorities *authorities, STACK_OF(X509) * file, enum tls_role role)
{
	for (int i = 0; i < count_of(file); i++) {
		X509 *certificate = sk_X509_value(file, i);

		X509_up_ref(certificate);
		authorities->anchors[authorities->count++] = (struct anchor){
			.certificate = certificate,
			.role = role,
			.is_parent = is_parent_in(file, certificate),
			.client_ca = role == TLS_ROLE_CLIENT ? certificate : NULL,
		};
	}
}

static void
mark_issuers(struct tls_authorities *authorities, struct anchor *below)
{
	below->is_followed = true;
	for (int i = 0; i < authorities->count; i++) {
		struct anchor *other = &authorities->anchors[i];

		if (other->client_ca == NULL &&
		    (have_same_key(other->certificate, below->certificate) ||
		     has_signed(other->certificate, below->certificate)))
			other->client_ca = below->client_ca;
	}
}

/* Mark every anchor that is a client CA or is above one. */
static void
mark_client_chains(struct tls_authorities *authorities)
{
	for (bool has_marked = true; has_marked;) {
		has_marked = false;
		for (int i = 0; i < authorities->count; i++) {
			struct anchor *anchor = &authorities->anchors[i];

			if (anchor->client_ca != NULL && !anchor->is_followed) {
				mark_issuers(authorities, anchor);
				has_marked = true;
			}
		}
	}
}

static int
refuse_overlap(const struct tls_options *options, const struct anchor *anchor, char *why)
{
	char member_ca[65], client_ca[65], relation[100] = "is also";

	tls_name(anchor->certificate, member_ca, sizeof member_ca);
	tls_name(anchor->client_ca, client_ca, sizeof client_ca);
	if (!have_same_key(anchor->certificate, anchor->client_ca))
		snprintf(relation, sizeof relation, "is an issuer of \"%s\"", client_ca);
	snprintf(why, TLS_WHY_SIZE,
	         "a client certificate could be accepted as a member's: the certificate authority "
	         "\"%s\" in tls_members (%.150s) %s in tls_clients (%.150s); set tls_members to a "
	         "CA that issues member certificates only, which may be an intermediate CA",
	         member_ca, options->members, relation, options->authority);
	return SYNOD_BAD_CONFIG;
}

int
tls_authorities_new(const struct tls_options *options, const struct tls_files *files,
                    struct tls_authorities **result, char *why)
{
	size_t count = (size_t)count_of(files->members) + (size_t)count_of(files->authority);
	struct tls_authorities *authorities =
		calloc(1, sizeof *authorities + count * sizeof authorities->anchors[0]);

	*result = NULL;
	if (authorities == NULL)
		return SYNOD_NO_MEMORY;
	add_file(authorities, files->members, TLS_ROLE_MEMBER);
	add_file(authorities, files->authority, TLS_ROLE_CLIENT);
	mark_client_chains(authorities);
	for (int i = 0; i < authorities->count; i++) {
		const struct anchor *anchor = &authorities->anchors[i];

		if (anchor->role == TLS_ROLE_MEMBER && !anchor->is_parent &&
		    anchor->client_ca != NULL) {
			int error = refuse_overlap(options, anchor, why);

			tls_authorities_free(authorities);
			return error;
		}
	}
	*result = authorities;
	return SYNOD_OK;
}

void
tls_authorities_free(struct tls_authorities *authorities)
{
	for (int i = 0; authorities != NULL && i < authorities->count; i++)
		X509_free(authorities->anchors[i].certificate);
	free(authorities);
}

/* DEPTH is the anchor's distance from PEER, the peer's certificate. */
static bool
vouches_at(const struct anchor *anchor, X509 *peer, int depth)
{
	if (anchor->role == TLS_ROLE_MEMBER && anchor->client_ca != NULL)
		return false;
	if (depth <= 1)
		return true;
	/* A CA that is not listed has issued it, perhaps to a person.  Members also act as servers.
	 */
	if (anchor->role == TLS_ROLE_MEMBER &&
	    X509_check_purpose(peer, X509_PURPOSE_SSL_SERVER, 0) != 1)
		return false;
	return !anchor->is_parent;
}

enum tls_role
tls_authorities_role(const struct tls_authorities *authorities, STACK_OF(X509) * chain)
{
	bool is_listed = false;

	for (int depth = 0; depth < sk_X509_num(chain) && !is_listed; depth++) {
		for (int i = 0; i < authorities->count; i++) {
			const struct anchor *anchor = &authorities->anchors[i];

			if (!are_same_ca(anchor->certificate, sk_X509_value(chain, depth)))
				continue;
			if (vouches_at(anchor, sk_X509_value(chain, 0), depth))
				return anchor->role;
			is_listed = true;
		}
	}
	return TLS_ROLE_NONE;
}

static bool
has_anchor(const struct tls_authorities *authorities, const struct anchor *wanted)
{
	for (int i = 0; i < authorities->count; i++) {
		const struct anchor *anchor = &authorities->anchors[i];

		if (anchor->role == wanted->role && anchor->is_parent == wanted->is_parent &&
		    are_same_ca(anchor->certificate, wanted->certificate))
			return true;
	}
	return false;
}

bool
tls_authorities_cover(const struct tls_authorities *next, const struct tls_authorities *previous)
{
	for (int i = 0; i < previous->count; i++)
		if (!has_anchor(next, &previous->anchors[i]))
			return false;
	return true;
}

/* ---- expiry ---- */

static int64_t
end_of(X509 *certificate)
{
	return tls_seconds(X509_get0_notAfter(certificate), INT64_MAX);
}

static bool
is_renewed_in(STACK_OF(X509) * file, X509 *certificate)
{
	for (int i = 0; i < count_of(file); i++) {
		X509 *other = sk_X509_value(file, i);

		if (are_same_ca(other, certificate) && end_of(other) > end_of(certificate))
			return true;
	}
	return false;
}

static void
consider(struct tls_expiry *expiry, X509 *certificate, enum tls_source source)
{
	if (expiry->end_s != 0 && end_of(certificate) >= expiry->end_s)
		return;
	expiry->end_s = end_of(certificate);
	expiry->source = source;
	tls_name(certificate, expiry->name, sizeof expiry->name);
}

static void
consider_file(struct tls_expiry *expiry, STACK_OF(X509) * file, enum tls_source source)
{
	for (int i = 0; i < count_of(file); i++)
		if (!is_renewed_in(file, sk_X509_value(file, i)))
			consider(expiry, sk_X509_value(file, i), source);
}

void
tls_first_ca_expiry(const struct tls_files *files, struct tls_expiry *expiry)
{
	*expiry = (struct tls_expiry){0};
	consider_file(expiry, files->members, TLS_SOURCE_MEMBERS);
	consider_file(expiry, files->authority, TLS_SOURCE_AUTHORITY);
	consider_file(expiry, files->chain, TLS_SOURCE_CHAIN);
}

/* CAs come first: if a certificate expires together with its CA, renewing it does not help. */
void
tls_first_expiry(const struct tls_files *files, struct tls_expiry *expiry)
{
	tls_first_ca_expiry(files, expiry);
	if (files->certificate != NULL)
		consider(expiry, files->certificate, TLS_SOURCE_OWN);
}
