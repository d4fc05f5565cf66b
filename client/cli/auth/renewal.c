/* Decides whether a renewal may keep the key, and carries it out. */
#include "client/cli/auth/renewal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/cli/auth/authority.h"
#include "client/cli/util/memory.h"
#include "shared/base/error.h"

static bool
is_key_revoked(const struct renewal *renewal, const uint8_t key_id[TLS_FINGERPRINT_SIZE])
{
	for (size_t i = 0; i < renewal->issued->count; i++) {
		const struct tls_facts *facts = &renewal->issued->items[i].facts;

		if (memcmp(facts->key_id, key_id, sizeof facts->key_id) == 0 &&
		    revoke_list_covers(renewal->revoked, facts))
			return true;
	}
	return false;
}

static bool
has_revocation_without_copy(const struct renewal *renewal, const char *name)
{
	for (size_t i = 0; i < renewal->revoked->name_count; i++) {
		const struct revoked_name *entry = &renewal->revoked->names[i];

		if (strcmp(entry->name, name) == 0 &&
		    !issued_contains(renewal->issued, entry->fingerprint))
			return true;
	}
	return false;
}

/* Return why the key must be replaced, or NULL if it can be kept. */
static const char *
find_key_problem(const struct renewal *renewal, const struct tls_facts *facts,
                 const uint8_t key_id[TLS_FINGERPRINT_SIZE])
{
	if (renewal->revoked == NULL)
		return "the ensemble did not confirm that the old one is unrevoked";
	if (is_key_revoked(renewal, key_id))
		return "a certificate for the old one is revoked";
	if (has_revocation_without_copy(renewal, facts->name))
		return "a revoked certificate that is not in this directory may have the old one";
	/* Revocations that earlier releases recorded expire with their certificate. */
	if (facts->end_s <= time(NULL))
		return "the certificate had expired";
	return NULL;
}

static int
sign(const struct renewal *renewal, const char *name, const struct tls_facts *facts,
     struct tls_order order)
{
	bool is_revoked = renewal->revoked != NULL && revoke_list_covers(renewal->revoked, facts);
	const char *key_file = order.key, *problem;
	uint8_t key_id[TLS_FINGERPRINT_SIZE];
	char why[TLS_WHY_SIZE];
	int error = tls_key_id(key_file, key_id, why), code;

	if (error != SYNOD_OK)
		return cli_refuse(
			name, error, why,
			"restore the key, or create a new one with `synod cert issue --force`");
	problem = find_key_problem(renewal, facts, key_id);
	if (problem != NULL)
		order.key = NULL;
	/* Callers pass a revoked certificate only if the user has named it. */
	order.issued_ms = is_revoked ? 0 : facts->issued_ms;
	code = authority_renew(renewal->directory, name, &order);
	if (code != 0 || problem == NULL)
		return code;
	cli_warn(name,
	         "created a new key, because %s\n  install it together with the certificate%s",
	         problem, is_revoked ? "; they give this name access again" : "");
	written_files_add(renewal->files, key_file, key_file);
	return 0;
}

int
renewal_run(const struct renewal *renewal, const char *name, const char *hosts, int64_t end_s)
{
	char *file = authority_certificate(renewal->directory, name);
	char *key = must_format("%s/%s/%s.key", renewal->directory, name, name);
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;
	int error = tls_look(file, &facts, why), code;
	const struct tls_order order = {
		.use = facts.use,
		.hosts = hosts != NULL ? hosts : facts.hosts,
		.key = key,
		.end_s = end_s,
	};

	if (error != SYNOD_OK)
		code = cli_refuse(name, error, why, "`synod cert ls` lists the certificates");
	else if (hosts != NULL && facts.use != TLS_USE_MEMBER)
		code = cli_refuse(name, SYNOD_BAD_ARGUMENT,
		                  "this is a client certificate, which has no address",
		                  "use `synod cert renew NAME` without --member");
	else
		code = sign(renewal, name, &facts, order);
	if (code == 0)
		written_files_add(renewal->files, file, file);
	free(file);
	free(key);
	return code;
}
