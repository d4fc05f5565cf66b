/* Checks the dates and the purpose of certificates. */
#include "shared/tls/tls_usable.h"

#include <stdio.h>
#include <sys/param.h>
#include <time.h>

#include <openssl/err.h>

#include "shared/base/error.h"
#include "shared/tls/tls_engine.h"

#define NOTICE_S (INT64_C(21) * 86400)

static bool
has_expired(const X509 *certificate)
{
	return tls_seconds(X509_get0_notAfter(certificate), 0) <= time(NULL);
}

static const char *
find_problem(X509 *certificate, bool may_be_early)
{
	if (has_expired(certificate))
		return "the certificate has expired: replace it";
	if (!may_be_early && tls_seconds(X509_get0_notBefore(certificate), 0) > time(NULL))
		return "the certificate is not valid yet: wait, or correct this host's clock";
	if (X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) != 1)
		return "the certificate is not for a server: issue one with the usage serverAuth";
	return NULL;
}

/* A certificate that lasts for days must not always be about to expire. */
static int64_t
renewal_time_s(const X509 *certificate)
{
	int64_t end_s = tls_seconds(X509_get0_notAfter(certificate), 0);
	int64_t lifetime_s = end_s - tls_seconds(X509_get0_notBefore(certificate), 0);

	return end_s - MIN(NOTICE_S, lifetime_s / 10);
}

static bool
have_all_expired(const STACK_OF(X509) * certificates)
{
	for (int i = 0; i < sk_X509_num(certificates); i++)
		if (!has_expired(sk_X509_value(certificates, i)))
			return false;
	return true;
}

bool
tls_files_are_usable(const struct tls_options *options, bool may_be_early, int64_t *renewal_s,
                     char *why)
{
	const char *file = options->certificate, *problem = NULL;
	struct tls_files files;

	if (!tls_enter()) {
		snprintf(why, TLS_WHY_SIZE, "%s", error_text(SYNOD_CLOSED));
		return false;
	}
	bool is_read = tls_files_read(options, &files, why) == SYNOD_OK;

	if (is_read && files.certificate != NULL) {
		problem = find_problem(files.certificate, may_be_early);
		*renewal_s = renewal_time_s(files.certificate);
	}
	if (is_read && files.authority != NULL && have_all_expired(files.authority)) {
		file = options->authority;
		problem = "all CA certificates in the file have expired: replace it";
	}
	if (problem != NULL)
		snprintf(why, TLS_WHY_SIZE, "%.300s: %s", file, problem);
	tls_files_fini(&files);
	ERR_clear_error();
	tls_leave();
	return is_read && problem == NULL;
}
