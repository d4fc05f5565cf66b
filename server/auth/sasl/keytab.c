/* Loads a keytab with MIT Kerberos. */
#include "server/auth/sasl/keytab.h"

#include <errno.h>
#include <gssapi/gssapi_ext.h>
#include <profile.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "shared/base/check.h"

/* Return "TYPE:FILE", so that a colon in FILE has no meaning. */
static char *
with_type(const char *type, const char *file)
{
	size_t size = strlen(type) + strlen(file) + 2;
	char *name = check_malloc(size);

	snprintf(name, size, "%s:%s", type, file);
	return name;
}

static void
note_principal(struct keytab *keytab, krb5_const_principal principal)
{
	const krb5_data *realm = &principal->realm;
	char *configured = NULL;

	if (keytab->realm[0] == '\0') {
		if (krb5_get_default_realm(keytab->context, &configured) == 0)
			snprintf(keytab->realm, sizeof keytab->realm, "%s", configured);
		else
			snprintf(keytab->realm, sizeof keytab->realm, "%.*s", (int)realm->length,
			         realm->data);
		krb5_free_default_realm(keytab->context, configured);
	}
	if (keytab->service[0] == '\0' && principal->length > 0)
		snprintf(keytab->service, sizeof keytab->service, "%.*s/",
		         (int)principal->data[0].length, principal->data[0].data);
	keytab->has_key_of_realm |=
		slice_equal((struct slice){(const uint8_t *)realm->data, realm->length},
	                    slice_of(keytab->realm));
}

static krb5_error_code
copy_entries(struct keytab *keytab, krb5_keytab source)
{
	krb5_keytab_entry entry;
	krb5_kt_cursor cursor;
	krb5_error_code error = krb5_kt_start_seq_get(keytab->context, source, &cursor);

	if (error != 0)
		return error;
	while (error == 0) {
		error = krb5_kt_next_entry(keytab->context, source, &entry, &cursor);
		if (error != 0)
			break;
		note_principal(keytab, entry.principal);
		error = krb5_kt_add_entry(keytab->context, keytab->memory, &entry);
		krb5_free_keytab_entry_contents(keytab->context, &entry);
	}
	krb5_kt_end_seq_get(keytab->context, source, &cursor);
	return error == KRB5_KT_END ? 0 : error;
}

static bool
copy_file(struct keytab *keytab, const char *file, char *why)
{
	char *name = with_type("FILE", file);
	krb5_keytab source = NULL;
	krb5_error_code error = krb5_kt_resolve(keytab->context, keytab->name, &keytab->memory);

	if (error == 0)
		error = krb5_kt_resolve(keytab->context, name, &source);
	if (error == 0) {
		error = copy_entries(keytab, source);
		krb5_kt_close(keytab->context, source);
	}
	free(name);
	if (error != 0) {
		const char *message = krb5_get_error_message(keytab->context, error);

		snprintf(why, SASL_WHY_SIZE, "%s", message);
		krb5_free_error_message(keytab->context, message);
	} else if (keytab->realm[0] == '\0') {
		snprintf(why, SASL_WHY_SIZE, "the keytab has no keys");
	}
	return error == 0 && keytab->realm[0] != '\0';
}

static bool
acquire(struct keytab *keytab, const char *replay_cache, char *why)
{
	char *cache = with_type("file2", replay_cache);
	gss_key_value_element_desc elements[] = {{"keytab", keytab->name}, {"rcache", cache}};
	const gss_key_value_set_desc store = {2, elements};
	OM_uint32 minor;
	OM_uint32 major =
		gss_acquire_cred_from(&minor, GSS_C_NO_NAME, GSS_C_INDEFINITE, gss_mech_set_krb5,
	                              GSS_C_ACCEPT, &store, &keytab->credential, NULL, NULL);

	free(cache);
	if (GSS_ERROR(major))
		snprintf(why, SASL_WHY_SIZE, "GSSAPI cannot use the keys (status %u, %u)", major,
		         minor);
	return !GSS_ERROR(major);
}

/* While any context holds krb5.conf, MIT Kerberos misses changes in the files that it includes. */
static void
release_configuration(struct keytab *keytab)
{
	krb5_context context;
	profile_t empty;

	if (profile_init(NULL, &empty) != 0)
		return;
	if (krb5_init_context_profile(empty, 0, &context) == 0) {
		krb5_free_context(keytab->context);
		keytab->context = context;
	}
	profile_release(empty);
}

struct keytab *
keytab_read(const char *file, const char *replay_cache, char why[SASL_WHY_SIZE])
{
	struct keytab *keytab = check_calloc(1, sizeof *keytab);
	struct stat status;

	snprintf(keytab->name, sizeof keytab->name, "MEMORY:synod-%p", (void *)keytab);
	if (stat(file, &status) != 0)
		snprintf(why, SASL_WHY_SIZE, "%s", strerror(errno));
	else if (!S_ISREG(status.st_mode))
		snprintf(why, SASL_WHY_SIZE, "not a regular file");
	else if (krb5_init_context(&keytab->context) != 0)
		snprintf(why, SASL_WHY_SIZE, "Kerberos cannot read its configuration, krb5.conf");
	else if (copy_file(keytab, file, why) && acquire(keytab, replay_cache, why)) {
		release_configuration(keytab);
		return keytab;
	}
	keytab_free(keytab);
	return NULL;
}

void
keytab_free(struct keytab *keytab)
{
	OM_uint32 minor;

	if (keytab == NULL)
		return;
	if (keytab->credential != GSS_C_NO_CREDENTIAL)
		gss_release_cred(&minor, &keytab->credential);
	if (keytab->memory != NULL)
		krb5_kt_close(keytab->context, keytab->memory);
	if (keytab->context != NULL)
		krb5_free_context(keytab->context);
	free(keytab);
}
