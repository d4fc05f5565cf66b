/* Writes the files of a CA rotation.  cert_rotate.c decides when a step is safe. */
#include "client/cli/auth/rotation.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/cli/auth/issued.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define RESTORE_HINT "restore the directory authority/rotation from a backup"

static const char *const step_names[] = {"none", "started", "switched", "finished"};

const char *
rotation_step_name(enum rotation_step step)
{
	return step_names[step];
}

bool
rotation_is_running(const struct rotation *rotation)
{
	return rotation->step == ROTATION_STARTED || rotation->step == ROTATION_SWITCHED;
}

static bool
is_from(const struct tls_facts cas[AUTHORITY_CA_COUNT], const struct tls_facts *facts)
{
	for (size_t i = 0; i < AUTHORITY_CA_COUNT; i++)
		if (strcmp(cas[i].name, facts->issuer) == 0)
			return true;
	return false;
}

bool
rotation_is_from_old(const struct rotation *rotation, const struct tls_facts *facts)
{
	return rotation->step != ROTATION_NONE && is_from(rotation->old_cas, facts);
}

bool
rotation_is_from_new(const struct rotation *rotation, const struct tls_facts *facts)
{
	return rotation->step != ROTATION_NONE && is_from(rotation->new_cas, facts);
}

/* ---- paths, all to be freed ---- */

/* AGE is "old" or "new". */
static char *
stored_path(const struct rotation *rotation, const char *age, size_t ca, const char *extension)
{
	return must_format("%s/authority/rotation/%s-%s%s", rotation->directory, age,
	                   authority_cas[ca], extension);
}

static char *
active_path(const struct rotation *rotation, size_t ca, const char *extension)
{
	return must_format("%s/authority/%s%s", rotation->directory, authority_cas[ca], extension);
}

static char *
step_path(const struct rotation *rotation)
{
	return must_format("%s/authority/rotation/step", rotation->directory);
}

/* ---- reading ---- */

/* Takes PATH over. */
static int
look(char *path, struct tls_facts *facts, const char *hint)
{
	char why[TLS_WHY_SIZE];
	int error = tls_look(path, facts, why);

	free(path);
	return error == SYNOD_OK ? 0 : cli_refuse("CA", error, why, hint);
}

static int
read_cas(struct rotation *rotation)
{
	int code = 0;

	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++) {
		code = look(stored_path(rotation, "old", i, ".crt"), &rotation->old_cas[i],
		            RESTORE_HINT);
		if (code == 0)
			code = look(stored_path(rotation, "new", i, ".crt"), &rotation->new_cas[i],
			            RESTORE_HINT);
	}
	return code;
}

static enum rotation_step
parse_step(const uint8_t *bytes, size_t size)
{
	while (size > 0 && (bytes[size - 1] == '\n' || bytes[size - 1] == '\r'))
		size--;
	for (enum rotation_step step = ROTATION_STARTED; step <= ROTATION_FINISHED; step++)
		if (slice_equal((struct slice){bytes, size}, slice_of(step_names[step])))
			return step;
	return ROTATION_NONE;
}

int
rotation_read(const char *directory, struct rotation *rotation)
{
	enum files_read result;
	uint8_t *bytes;
	size_t size;
	char *path;
	int code = 0;

	*rotation = (struct rotation){.directory = directory};
	path = step_path(rotation);
	result = files_read(path, 1, &bytes, &size);
	if (result == FILES_READ) {
		rotation->step = parse_step(bytes, size);
		free(bytes);
	}
	if (result == FILES_FAILED)
		code = cli_fail_system(path, errno);
	else if (rotation->step != ROTATION_NONE)
		code = read_cas(rotation);
	else if (result != FILES_MISSING)
		code = cli_refuse(path, SYNOD_BAD_CONFIG,
		                  "this file must contain started, switched or finished",
		                  RESTORE_HINT);
	free(path);
	return code;
}

/* ---- writing ---- */

/* Takes PATH over. */
static int
remove_file(char *path)
{
	int code = unlink(path) == 0 || errno == ENOENT ? 0 : cli_fail_system(path, errno);

	free(path);
	return code;
}

static int
record_step(struct rotation *rotation, enum rotation_step step)
{
	char *path, *line;
	int code;

	rotation->step = step;
	if (step == ROTATION_NONE)
		return remove_file(step_path(rotation));
	path = step_path(rotation);
	line = must_format("%s\n", step_names[step]);
	code = authority_write_file(path, line, strlen(line));
	free(path);
	free(line);
	return code;
}

static int
append_ca(struct buffer *bundle, const struct rotation *rotation, const char *age, size_t ca)
{
	char *path = stored_path(rotation, age, ca, ".crt");
	uint8_t *bytes;
	size_t size;
	int code = 0;

	if (files_read(path, 1, &bytes, &size) == FILES_READ) {
		buffer_append(bundle, bytes, size);
		if (size > 0 && bytes[size - 1] != '\n')
			buffer_append(bundle, "\n", 1);
		CHECK(!bundle->failed);
		free(bytes);
	} else {
		code = cli_fail_system(path, errno != 0 ? errno : EIO);
	}
	free(path);
	return code;
}

/* Trust the CAs of the age FIRST and, unless it is NULL, SECOND. */
static int
write_bundles(const struct rotation *rotation, const char *first, const char *second)
{
	int code = 0;

	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++) {
		struct buffer bundle = BUFFER_EMPTY;
		char *path = active_path(rotation, i, ".crt");

		code = append_ca(&bundle, rotation, first, i);
		if (code == 0 && second != NULL)
			code = append_ca(&bundle, rotation, second, i);
		if (code == 0)
			code = authority_write_file(path, bundle.bytes, bundle.size);
		buffer_fini(&bundle);
		free(path);
	}
	return code;
}

/* The new keys overwrite those in use, so a damaged one would leave its CA without any key. */
static int
check_new_keys(const struct rotation *rotation)
{
	const char *hint = rotation->step == ROTATION_STARTED
	                           ? "run `synod cert rotate cancel` and start again"
	                           : RESTORE_HINT;
	int code = 0;

	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++) {
		char *certificate = stored_path(rotation, "new", i, ".crt");
		char *key = stored_path(rotation, "new", i, ".key");
		const struct tls_options files = {
			.certificate = certificate, .key = key, .authority = certificate};
		char why[TLS_WHY_SIZE];
		struct tls *tls;
		int error = tls_new(&files, &tls, why);

		if (error != SYNOD_OK)
			code = cli_refuse("new CA", error, why, hint);
		tls_release(tls);
		free(certificate);
		free(key);
	}
	return code;
}

static int
use_new_keys(const struct rotation *rotation)
{
	int code = 0;

	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++) {
		char *from = stored_path(rotation, "new", i, ".key");
		char *to = active_path(rotation, i, ".key");

		code = authority_copy_file(from, to);
		free(from);
		free(to);
	}
	return code;
}

static int
remove_new_keys(const struct rotation *rotation)
{
	int code = 0;

	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++)
		code = remove_file(stored_path(rotation, "new", i, ".key"));
	return code;
}

/* Finishing deletes these keys last, so they show that it was interrupted. */
static bool
has_new_keys(const struct rotation *rotation)
{
	char *path = stored_path(rotation, "new", 0, ".key");
	bool exists = access(path, F_OK) == 0;

	free(path);
	return exists;
}

/* ---- steps ---- */

static int
check_own_cas(const struct rotation *rotation)
{
	int code = 0;

	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++) {
		struct tls_facts facts;

		code = look(active_path(rotation, i, ".crt"), &facts,
		            "use --dir to give the directory that `synod init` created");
		if (code == 0 && !facts.is_own_root)
			code = cli_refuse(facts.name, SYNOD_BAD_ARGUMENT,
			                  "this CA was not created by `synod init`",
			                  "rotate it with the tool that created it");
	}
	return code;
}

static int
create_cas(struct rotation *rotation)
{
	char *place = must_format("%s/authority/rotation", rotation->directory);
	int code = authority_make_directory(place);
	unsigned mark = 0;

	free(place);
	if (code == 0)
		code = record_step(rotation, ROTATION_NONE);
	/* CAs are told apart by name, so this mark has more digits than that of `synod init`. */
	if (code == 0 && getrandom(&mark, sizeof mark, 0) != sizeof mark)
		code = cli_fail_system("getrandom", errno);
	for (size_t i = 0; i < AUTHORITY_CA_COUNT && code == 0; i++) {
		char *active = active_path(rotation, i, ".crt");
		char *old = stored_path(rotation, "old", i, ".crt");
		char *stem = stored_path(rotation, "new", i, "");

		code = issued_record(rotation->directory, active);
		if (code == 0)
			code = authority_copy_file(active, old);
		if (code == 0)
			code = authority_create_ca(rotation->directory, authority_cas[i],
			                           mark | 1U << 31, stem);
		free(active);
		free(old);
		free(stem);
	}
	if (code == 0)
		code = record_step(rotation, ROTATION_STARTED);
	return code == 0 ? read_cas(rotation) : code;
}

static int
retire_old_cas(const struct rotation *rotation)
{
	/* Once complete, the files are left alone: the CAs may have been renewed since. */
	int code = has_new_keys(rotation) ? write_bundles(rotation, "new", NULL) : 0;

	return code == 0 ? remove_new_keys(rotation) : code;
}

int
rotation_start(struct rotation *rotation)
{
	int code = rotation->step == ROTATION_FINISHED ? retire_old_cas(rotation) : 0;

	CHECK(rotation->step != ROTATION_SWITCHED);

	if (code == 0 && rotation->step != ROTATION_STARTED)
		code = check_own_cas(rotation);
	if (code == 0 && rotation->step != ROTATION_STARTED)
		code = create_cas(rotation);
	if (code == 0)
		code = write_bundles(rotation, "old", "new");
	return code == 0 ? authority_distribute_cas(rotation->directory, rotation->files) : code;
}

int
rotation_switch(struct rotation *rotation)
{
	int code;

	CHECK(rotation_is_running(rotation));

	code = check_new_keys(rotation);
	if (code == 0)
		code = record_step(rotation, ROTATION_SWITCHED);
	if (code == 0)
		code = write_bundles(rotation, "new", "old");
	if (code == 0)
		code = use_new_keys(rotation);
	/* Only the order of the CAs changes, so these files need not be installed again. */
	return code == 0 ? authority_distribute_cas(rotation->directory, NULL) : code;
}

int
rotation_finish(struct rotation *rotation)
{
	int code = 0;

	CHECK(rotation->step >= ROTATION_SWITCHED);

	if (rotation->step == ROTATION_SWITCHED)
		code = check_new_keys(rotation);
	if (code == 0 && rotation->step == ROTATION_SWITCHED)
		code = use_new_keys(rotation);
	if (code == 0)
		code = record_step(rotation, ROTATION_FINISHED);
	if (code == 0)
		code = retire_old_cas(rotation);
	return code == 0 ? authority_distribute_cas(rotation->directory, rotation->files) : code;
}

/* The step is removed last, because nothing could complete an interrupted cancellation after it. */
int
rotation_cancel(struct rotation *rotation)
{
	int code;

	CHECK(rotation->step == ROTATION_STARTED);

	code = write_bundles(rotation, "old", NULL);
	if (code == 0)
		code = authority_distribute_cas(rotation->directory, rotation->files);
	if (code == 0)
		code = record_step(rotation, ROTATION_NONE);
	return code == 0 ? remove_new_keys(rotation) : code;
}
