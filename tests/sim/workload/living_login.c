/*
 * Guests who log in with passwords and tokens.  The others set and take back these secrets,
 * remove users and make them anew, while guests read, watch and write.
 *
 * The chronicle says which secret counted at each revision: nothing may be answered or told to a
 * process, nor done for it, at a revision where its own did not.
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "tests/sim/workload/living.h"

#define WRITES_ROOT LIVING_ROOT "/guest/"

/* What members take for a hash, and compare in no time. */
#define STORED "$argon2id$v=19$m=8,t=1,p=1$"

int
crypto_pwhash_str_verify(const char stored[crypto_pwhash_STRBYTES], const char *password,
                         unsigned long long size)
{
	size_t start = strlen(STORED);

	return strncmp(stored, STORED, start) == 0 && strlen(stored + start) == size &&
	                       memcmp(stored + start, password, size) == 0
	               ? 0
	               : -1;
}

/* ---- secrets ---- */

/* A secret as it was from REVISION on. */
struct setting {
	uint64_t revision;
	char path[CHRONICLE_PATH];
	char text[CHRONICLE_TEXT];
	bool exists;
};

/* Append the path of its node. */
static void
add_path(struct buffer *path, const struct secret *secret)
{
	if (secret->is_token)
		access_token_path(path, slice_of(secret->text));
	else
		access_login_path(path, &(struct access_login){.user = slice_of(secret->user)});
}

/* What that node has. */
static void
write_data(const struct secret *secret, char data[CHRONICLE_TEXT])
{
	snprintf(data, CHRONICLE_TEXT, "%s%s", secret->is_token ? "" : STORED,
	         secret->is_token ? secret->user : secret->text);
}

void
login_on_change(struct living *living, const struct chronicled *change)
{
	struct setting *setting;

	if (strncmp(change->path, ACCESS_USERS_PATH, strlen(ACCESS_USERS_PATH)) != 0 &&
	    strncmp(change->path, ACCESS_TOKENS_PATH, strlen(ACCESS_TOKENS_PATH)) != 0)
		return;
	LIVING_GROW(living->settings, living->setting_count, living->setting_capacity);
	setting = &living->settings[living->setting_count++];
	*setting = (struct setting){.revision = change->revision,
	                            .exists = change->kind != SYNOD_DELETED};
	snprintf(setting->path, sizeof setting->path, "%s", change->path);
	snprintf(setting->text, sizeof setting->text, "%s", change->text);
}

/* Not if it is still to be given: the past may be told to who comes later. */
bool
login_is_lost(const struct living *living, const struct secret *secret, uint64_t revision)
{
	char path[CHRONICLE_PATH], text[CHRONICLE_TEXT];
	struct buffer whole = BUFFER_EMPTY;
	bool is_replaced = false;

	if (secret->text[0] == '\0')
		return false;
	add_path(&whole, secret);
	CHECK(!whole.failed);
	/* As the chronicle writes it, which may cut it. */
	snprintf(path, sizeof path, "%.*s", (int)whole.size, (const char *)whole.bytes);
	buffer_fini(&whole);
	write_data(secret, text);
	for (size_t i = living->setting_count; i > 0; i--) {
		const struct setting *setting = &living->settings[i - 1];

		if (setting->revision > revision || strcmp(setting->path, path) != 0)
			continue;
		if (setting->exists && strcmp(setting->text, text) == 0)
			return is_replaced;
		is_replaced = true;
	}
	return false;
}

uint64_t
login_set_revision(const struct living *living, uint64_t revision)
{
	for (size_t i = living->setting_count; i > 0; i--)
		if (living->settings[i - 1].revision <= revision)
			return living->settings[i - 1].revision;
	return 0;
}

/* ---- those who give and take them ---- */

static void
write_secret(struct living_client *client, const char *path, const char *data)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {
		.call = ask_call(ask), .make_parents = data != NULL, .recursive = data == NULL};
	struct synod *handle = client->host->handle;

	client->living->world->statistics.secrets++;
	if (data)
		ask_made(ask, synod_put(handle, path, data, strlen(data), &options, NULL));
	else
		ask_made(ask, synod_delete(handle, path, &options, NULL));
}

void
login_act_secret(struct living_client *client)
{
	struct living *living = client->living;
	unsigned guest = (unsigned)random_below(&client->random, living->world->options.guests);
	bool is_token = random_below(&client->random, 2), is_new = random_below(&client->random, 3);
	struct secret *secret = &living->secrets[guest][is_token];
	struct buffer path = BUFFER_EMPTY;
	char data[CHRONICLE_TEXT];

	if (is_new || secret->text[0] == '\0') {
		*secret = (struct secret){.is_token = is_token};
		snprintf(secret->user, sizeof secret->user, "g%u", guest);
		snprintf(secret->text, sizeof secret->text, "%lu", (unsigned long)++living->serial);
		is_new = true;
	}
	write_data(secret, data);
	add_path(&path, secret);
	if (!is_token && !is_new) /* the whole user goes */
		path.size = path.size - strlen("/password");
	buffer_append(&path, "", 1);
	CHECK(!path.failed);
	write_secret(client, (const char *)path.bytes, is_new ? data : NULL);
	buffer_fini(&path);
}

/* ---- guests ---- */

const struct synod_login *
login_choose(struct living_client *client, struct synod_login *login)
{
	struct living *living = client->living;

	client->secret = (struct secret){0};
	if (!living->world->options.l_secret || !guest_name(client->host))
		return NULL;
	client->secret = living->secrets[client->index][random_below(&client->random, 2)];
	if (client->secret.text[0] == '\0') {
		client->secret.is_token = true;
		snprintf(client->secret.text, sizeof client->secret.text, "none yet");
	}
	*login = (struct synod_login){0};
	if (client->secret.is_token) {
		login->token = client->secret.text;
	} else {
		login->user = client->secret.user;
		login->password = client->secret.text;
	}
	return login;
}

/* The data names the secret with which it was written. */
void
login_act_write(struct living_client *client)
{
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {.call = ask_call(ask), .make_parents = true};
	const struct secret *secret = &client->secret;
	char path[LIVING_PATH], data[CHRONICLE_TEXT];

	snprintf(path, sizeof path, WRITES_ROOT "%s", guest_name(client->host));
	snprintf(data, sizeof data, "%c%s", secret->is_token ? 't' : 'p', secret->text);
	ask_made(ask, synod_put(client->host->handle, path, data, strlen(data), &options, NULL));
}

/* ---- judging ---- */

static void
fail(const struct living *living, const char *what, const struct secret *secret, uint64_t revision)
{
	world_fail(living->world, "login",
	           "%s at revision %lu for the %s %s, which did not count any more", what,
	           (unsigned long)revision, secret->is_token ? "token" : "password", secret->text);
}

static void
check_writes(const struct living *living)
{
	const struct chronicle *chronicle = living->chronicle;

	for (size_t i = 0; i < chronicle->count; i++) {
		const struct chronicled *change = &chronicle->changes[i];
		struct secret secret = {.is_token = change->text[0] == 't'};

		if (strncmp(change->path, WRITES_ROOT "g", sizeof WRITES_ROOT) != 0 ||
		    change->kind == SYNOD_DELETED || change->text[0] == '\0')
			continue;
		snprintf(secret.user, sizeof secret.user, "%.2s",
		         change->path + strlen(WRITES_ROOT));
		snprintf(secret.text, sizeof secret.text, "%.15s", change->text + 1);
		living->world->statistics.guest_writes++;
		if (login_is_lost(living, &secret, change->revision - 1))
			fail(living, "a write was done", &secret, change->revision);
	}
}

static void
check_events(const struct living *living)
{
	for (size_t i = 0; i < living->watcher_count; i++) {
		const struct watcher *watcher = living->watchers[i];

		for (size_t j = 0; j < watcher->told_count; j++) {
			const struct told *told = &watcher->told[j];

			if (told->kind != SYNOD_EVENT_END &&
			    login_is_lost(living, &watcher->secret, told->revision))
				fail(living, "an event was told", &watcher->secret, told->revision);
		}
	}
}

void
check_login(struct living *living)
{
	if (!living->world->options.l_secret)
		return;
	for (size_t i = 0; i < living->answer_count; i++) {
		const struct guest_answer *answer = &living->answers[i];

		if (login_is_lost(living, &answer->secret, answer->revision))
			fail(living, "an answer was given", &answer->secret, answer->revision);
	}
	check_events(living);
	check_writes(living);
}
