/*
 * Guests: living clients that may do only what rules let them.  The others, who administer
 * the ensemble, close it and change the rules all the time, while guests read and watch.
 *
 * A model of its own says from the chronicle what a guest may do at each revision: no answer
 * and no event may have more, and a refusal must be for a reason.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "tests/sim/workload/living_kv.h"

#define KEY_METADATA "/consul/keys"
#define GUEST_ROOT   LIVING_ROOT "/guest"

static const char *const ruled[] = {
	"/", LIVING_ROOT, LIVING_ROOT "/d0", LIVING_ROOT "/d1", GUEST_ROOT, GUEST_ROOT "/a"};

#define RULED_COUNT (sizeof ruled / sizeof *ruled)

static bool
is_guest_index(const struct world *world, unsigned index)
{
	return index < world->options.guests;
}

const char *
guest_name(const struct host *host)
{
	static const char *const names[] = {"g0", "g1", "g2", "g3", "g4", "g5"};
	unsigned index = host->index - MEMBERS_LIMIT - CLIENTS_LIMIT;

	return living_is(host) && is_guest_index(host->world, index) ? names[index] : NULL;
}

/* ---- what the rules say ---- */

/* A rule as it was from REVISION on. */
struct ruling {
	uint64_t revision;
	char path[CHRONICLE_PATH];
	char subject[16];
	unsigned rights;
	bool exists;
};

/* The path whose rules stand at KEY. */
static const char *
path_of_key(const char *key)
{
	struct buffer expected = BUFFER_EMPTY;
	const char *result = NULL;

	for (size_t i = 0; i < RULED_COUNT && !result; i++) {
		buffer_clear(&expected);
		access_rules_path(&expected, slice_of(ruled[i]));
		CHECK(!expected.failed);
		if (slice_equal(buffer_slice(&expected), slice_of(key)))
			result = ruled[i];
	}
	buffer_fini(&expected);
	return result;
}

/* Without a path, it only marks the revision as one in which permissions may have changed. */
static struct ruling *
add_ruling(struct living *living, const struct chronicled *change)
{
	LIVING_GROW(living->rulings, living->ruling_count, living->ruling_capacity);
	living->rulings[living->ruling_count] = (struct ruling){
		.revision = change->revision, .exists = change->kind != SYNOD_DELETED};
	return &living->rulings[living->ruling_count++];
}

static void
take_ruling(struct living *living, const struct chronicled *change)
{
	char key[CHRONICLE_PATH];
	struct ruling *ruling;
	const char *path;
	char *subject;

	snprintf(key, sizeof key, "%s", change->path);
	subject = strrchr(key, '/');
	*subject++ = '\0';
	path = path_of_key(key);
	if (!path)
		return;
	ruling = add_ruling(living, change);
	snprintf(ruling->path, sizeof ruling->path, "%s", path);
	snprintf(ruling->subject, sizeof ruling->subject, "%s", subject);
	CHECK(access_parse(slice_of(change->text), &ruling->rights, NULL));
}

void
guest_on_changes(struct living *living, size_t first)
{
	const struct chronicle *chronicle = living->chronicle;

	for (size_t i = first; living->world->options.guests > 0 && i < chronicle->count; i++) {
		const struct chronicled *change = &chronicle->changes[i];

		login_on_change(living, change);
		if (strcmp(change->path, ACCESS_CLOSED_PATH) == 0 && change->kind == SYNOD_CREATED)
			living->closed_revision = change->revision;
		else if (strcmp(change->path, ACCESS_CLOSED_PATH) == 0)
			add_ruling(living, change); /* a raise of the level may be the writer */
		else if (strncmp(change->path, ACCESS_RULES_PATH "/", sizeof ACCESS_RULES_PATH) ==
		         0)
			take_ruling(living, change);
	}
}

/* The rule for SUBJECT at PATH (SIZE bytes) as of REVISION; NULL: there is none. */
static const struct ruling *
ruling_at(const struct living *living, const char *path, size_t size, const char *subject,
          uint64_t revision)
{
	for (size_t i = living->ruling_count; i > 0; i--) {
		const struct ruling *ruling = &living->rulings[i - 1];

		if (ruling->revision <= revision && strlen(ruling->path) == size &&
		    memcmp(ruling->path, path, size) == 0 && strcmp(ruling->subject, subject) == 0)
			return ruling->exists ? ruling : NULL;
	}
	return NULL;
}

static uint64_t
level_at(const struct chronicle *chronicle, uint64_t revision)
{
	for (size_t i = chronicle->command_count; i > 0; i--)
		if (chronicle->commands[i - 1].revision <= revision)
			return chronicle->commands[i - 1].level;
	return 0;
}

bool
guest_permits(const struct living *living, const struct host *host, unsigned rights,
              const char *path, uint64_t revision)
{
	const char *user = guest_name(host);
	size_t size = strlen(path);

	if (!user || living->closed_revision == 0 || revision < living->closed_revision)
		return true;
	/* The system's own nodes are for who administers it. */
	if (strncmp(path, "/synod", 6) == 0)
		return false;
	/* The metadata of a Consul key has the permissions of the key. */
	if (strncmp(path, KEY_METADATA, strlen(KEY_METADATA)) == 0) {
		path = size > strlen(KEY_METADATA) ? path + strlen(KEY_METADATA) : "/";
		size = strlen(path);
	}
	for (;;) {
		const struct ruling *own = ruling_at(living, path, size, user, revision);
		const struct ruling *all = ruling_at(living, path, size, ACCESS_EVERYONE, revision);

		/* A guest's own `none` cancels the rule for everyone. */
		if (own && all && own->rights == 0 && level_at(living->chronicle, revision) >= 9)
			all = NULL;
		if (own || all)
			return (rights & ~((own ? own->rights : 0) | (all ? all->rights : 0))) == 0;
		if (size == 1)
			return false;
		while (path[--size] != '/')
			;
		if (size == 0)
			size = 1;
	}
}

uint64_t
guest_ruled_revision(const struct living *living, uint64_t revision)
{
	uint64_t last = living->closed_revision <= revision ? living->closed_revision : 0;
	uint64_t set = login_set_revision(living, revision);

	if (set > last)
		last = set;
	for (size_t i = 0; i < living->ruling_count; i++)
		if (living->rulings[i].revision <= revision && living->rulings[i].revision > last)
			last = living->rulings[i].revision;
	return last;
}

/* ---- those who make the rules ---- */

void
guest_act_rule(struct living_client *client)
{
	static const struct synod_write_options with_parents = {.make_parents = true};
	static const char *const rights[] = {"none", "read", "read,watch",
	                                     "read,watch,write,create"};
	const char *path = ruled[random_below(&client->random, RULED_COUNT)];
	const char *given = rights[random_below(&client->random, 4)];
	struct buffer key = BUFFER_EMPTY, rule = BUFFER_EMPTY;
	struct ask *ask = ask_new(client, NULL);
	char subject[16];

	snprintf(subject, sizeof subject, "g%u",
	         (unsigned)random_below(&client->random, client->living->world->options.guests));
	if (random_below(&client->random, 4) == 0)
		snprintf(subject, sizeof subject, "%s", ACCESS_EVERYONE);
	access_rules_path(&key, slice_of(path));
	buffer_append(&key, "", 1);
	access_rule_path(&rule, slice_of(path), slice_of(subject));
	buffer_append(&rule, "", 1);
	CHECK(!rule.failed);
	{
		const struct synod_operation operations[] = {
			{.op = SYNOD_OP_PUT, .path = ACCESS_CLOSED_PATH, .write = &with_parents},
			{.op = SYNOD_OP_PUT,
		         .path = (const char *)key.bytes,
		         .data = path,
		         .size = strlen(path),
		         .write = &with_parents},
			{.op = SYNOD_OP_PUT,
		         .path = (const char *)rule.bytes,
		         .data = given,
		         .size = strlen(given),
		         .write = &with_parents},
		};
		const struct synod_transaction transaction = {.then_operations = operations,
		                                              .then_count = 3};
		const struct synod_write_options options = {.call = ask_call(ask)};

		ask_made(ask, synod_txn(client->host->handle, &transaction, &options, NULL));
	}
	client->living->world->statistics.rulings++;
	buffer_fini(&key);
	buffer_fini(&rule);
}

/* ---- guests ---- */

static struct guest_answer *
add_answer(struct ask *ask, const char *path)
{
	struct living *living = ask->client->living;
	struct guest_answer *answer;

	LIVING_GROW(living->answers, living->answer_count, living->answer_capacity);
	answer = &living->answers[living->answer_count++];
	*answer = (struct guest_answer){.host = ask->client->host,
	                                .secret = ask->client->secret,
	                                .revision = ask->revision,
	                                .error = ask->error};
	snprintf(answer->path, sizeof answer->path, "%s", path);
	return answer;
}

/* What was asked for stands in `number`: the index among the paths that have rules. */
static void
then_note(struct ask *ask, const struct synod_result *result)
{
	const char *path = ruled[ask->number];
	char child[CHRONICLE_PATH];

	if (ask->revision == 0 ||
	    (ask->error != SYNOD_OK && ask->error != SYNOD_NOT_FOUND && ask->error != SYNOD_DENIED))
		return;
	add_answer(ask, path);
	for (size_t i = 0; i < result->child_count; i++) {
		snprintf(child, sizeof child, "%s%s%s", path, strlen(path) > 1 ? "/" : "",
		         result->children[i].path);
		add_answer(ask, child);
	}
}

void
guest_act(struct living_client *client)
{
	struct ask *ask;
	struct synod_read_options options = {0};

	if (random_below(&client->random, 2)) {
		watch_act(client);
		return;
	}
	if (client->living->closed_revision != 0 && random_below(&client->random, 4) == 0) {
		owner_act_foreign_lease(client);
		return;
	}
	if (client->living->world->options.l_kv > 0 && random_below(&client->random, 4) == 0) {
		lifetime_act(client);
		return;
	}
	if (client->secret.text[0] != '\0' && random_below(&client->random, 2)) {
		login_act_write(client);
		return;
	}
	ask = ask_new(client, then_note);
	ask->number = random_below(&client->random, RULED_COUNT);
	options.call = ask_call(ask);
	options.consistency = random_below(&client->random, 2) ? SYNOD_LOCAL : SYNOD_LINEARIZABLE;
	ask->is_local = options.consistency == SYNOD_LOCAL;
	if (random_below(&client->random, 2))
		ask_made(ask, synod_list(client->host->handle, ruled[ask->number], &options, NULL));
	else
		ask_made(ask, synod_get(client->host->handle, ruled[ask->number], &options, NULL));
}

void
guests_free(struct living *living)
{
	free(living->rulings);
	free(living->answers);
	free(living->settings);
}

void
check_guest(struct living *living)
{
	struct world *world = living->world;

	for (size_t i = 0; i < living->answer_count && !world->has_failed; i++) {
		const struct guest_answer *answer = &living->answers[i];
		bool is_denied = answer->error == SYNOD_DENIED;

		world->statistics.guest_answers++;
		world->statistics.guest_denials += is_denied;
		if (guest_permits(living, answer->host, ACCESS_READ, answer->path,
		                  answer->revision) == is_denied)
			world_fail(world, "guest",
			           "%s was %s %s at revision %lu, against the rules",
			           answer->host->name, is_denied ? "denied" : "shown", answer->path,
			           (unsigned long)answer->revision);
	}
}
