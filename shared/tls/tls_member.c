/* Matches certificates with members' names and host names.  tls_member.h has the rules. */
#include "shared/tls/tls_member.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "shared/base/error.h"
#include "shared/tls/tls_engine.h"
#include "shared/tls/tls_issue.h"

#define NAME_SIZE (ADDRESS_HOST_MAX + 2) /* a longer name is cut off, and then matches nothing */

/* ---- the names in a certificate ---- */

typedef bool name_test(const char *name, const char *wanted);

static bool
is_same_text(const char *name, const char *wanted)
{
	return strcmp(name, wanted) == 0;
}

static size_t
length_without_dot(const char *host)
{
	size_t length = strlen(host);

	return length > 0 && host[length - 1] == '.' ? length - 1 : length;
}

static bool
is_same_host(const char *name, const char *wanted)
{
	size_t length = length_without_dot(name);

	return length > 0 && length == length_without_dot(wanted) &&
	       strncasecmp(name, wanted, length) == 0;
}

static bool
is_any_host(const char *name, const char *wanted)
{
	(void)wanted;
	return strchr(name, '*') == NULL;
}

static bool
has_common_name(X509 *certificate, name_test *test, const char *wanted)
{
	char name[NAME_SIZE];

	tls_common_name(X509_get_subject_name(certificate), name, sizeof name);
	return name[0] != '\0' && test(name, wanted);
}

/* RFC 6125, 6.4.4: the common name counts as a host name only if there is no DNS name. */
static bool
has_dns_name(X509 *certificate, name_test *test, const char *wanted)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	bool has_any = false, is_found = false;

	for (int i = 0; i < sk_GENERAL_NAME_num(names) && !is_found; i++) {
		const GENERAL_NAME *entry = sk_GENERAL_NAME_value(names, i);
		char name[NAME_SIZE];

		if (entry->type != GEN_DNS)
			continue;
		has_any = true;
		is_found = tls_format_name(entry, name, sizeof name) && test(name, wanted);
	}
	GENERAL_NAMES_free(names);
	return has_any ? is_found : has_common_name(certificate, test, wanted);
}

static bool
has_member_name(X509 *certificate, const char *name)
{
	return has_common_name(certificate, is_same_text, name) ||
	       has_dns_name(certificate, is_same_text, name);
}

static bool
has_host_of(X509 *certificate, const struct tls_member *member)
{
	struct address address;

	return address_parse(member->address, &address) == SYNOD_OK && !address.is_number &&
	       has_dns_name(certificate, is_same_host, address.host);
}

static bool
is_issued_by_synod(X509 *certificate)
{
	char issuer[NAME_SIZE];

	tls_common_name(X509_get_issuer_name(certificate), issuer, sizeof issuer);
	return strncmp(issuer, TLS_MEMBERS_CA_PREFIX, strlen(TLS_MEMBERS_CA_PREFIX)) == 0;
}

/* ---- claims ---- */

static bool
have_same_address(const struct tls_member *a, const struct tls_member *b)
{
	struct address first, second;

	return address_parse(a->address, &first) == SYNOD_OK &&
	       address_parse(b->address, &second) == SYNOD_OK &&
	       is_same_host(first.host, second.host) && strcmp(first.port, second.port) == 0;
}

/* Return another member that CERTIFICATE could also belong to, or NULL. */
static const struct tls_member *
find_rival(X509 *certificate, const struct tls_claim *claim)
{
	for (size_t i = 0; i < claim->other_count; i++) {
		const struct tls_member *other = &claim->others[i];

		if (strcmp(other->name, claim->member.name) == 0)
			continue;
		if (has_member_name(certificate, other->name) ||
		    has_dns_name(certificate, is_same_host, other->name) ||
		    (has_host_of(certificate, other) && !have_same_address(other, &claim->member)))
			return other;
	}
	return NULL;
}

/* Return a member that depends on the host name in CERTIFICATE, or NULL.  A DNS name that equals
 * the claimed name is then a coincidence, such as the short name of a service. */
static const struct tls_member *
find_host_owner(X509 *certificate, const struct tls_claim *claim)
{
	if (has_host_of(certificate, &claim->member))
		return NULL;
	for (size_t i = 0; i < claim->other_count; i++)
		if (has_host_of(certificate, &claim->others[i]) &&
		    !has_member_name(certificate, claim->others[i].name))
			return &claim->others[i];
	return NULL;
}

static bool
is_for_host(X509 *certificate, const struct tls_member *member)
{
	return member->address[0] == '\0' ? has_dns_name(certificate, is_any_host, NULL)
	                                  : has_host_of(certificate, member);
}

bool
tls_member_check(X509 *certificate, const struct tls_claim *claim, char *why, size_t size)
{
	const struct tls_member *member = &claim->member, *rival;

	why[0] = '\0';
	if (member->name[0] == '\0')
		return false;
	if (has_common_name(certificate, is_same_text, member->name))
		return true;
	if (is_issued_by_synod(certificate))
		return false;
	if (has_member_name(certificate, member->name) &&
	    find_host_owner(certificate, claim) == NULL)
		return true;
	/* A CA may change the case of a member's name when it writes it as a DNS name. */
	if (!has_dns_name(certificate, is_same_host, member->name) &&
	    !is_for_host(certificate, member)) {
		snprintf(why, size,
		         "it needs that name or the member's host name; wildcards and IP "
		         "addresses do not count");
		return false;
	}
	rival = find_rival(certificate, claim);
	if (rival != NULL)
		snprintf(why, size,
		         "it also matches member '%s'; use the member's name as common name",
		         rival->name);
	return rival == NULL;
}

bool
tls_member_check_file(const char *file, const struct tls_claim *claim)
{
	STACK_OF(X509) *certificates = NULL;
	char why[TLS_WHY_SIZE];
	bool is_match;

	if (!tls_enter())
		return false;
	is_match = tls_certificates_read(file, &certificates, why) == SYNOD_OK &&
	           tls_member_check(sk_X509_value(certificates, 0), claim, why, sizeof why);
	sk_X509_pop_free(certificates, X509_free);
	ERR_clear_error();
	tls_leave();
	return is_match;
}
