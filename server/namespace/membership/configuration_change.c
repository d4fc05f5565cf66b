/* The configuration: what people may ask for, and what becomes of it. */
#include <string.h>

#include "server/namespace/command.h"
#include "server/namespace/membership/configuration.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/refusals.h"

struct configured *
configuration_find(struct configuration *configuration, uint64_t id)
{
	for (unsigned i = 0; i < configuration->count; i++)
		if (configuration->members[i].id == id)
			return &configuration->members[i];
	return NULL;
}

struct configured *
configuration_named(struct configuration *configuration, struct slice name)
{
	for (unsigned i = configuration->count; i > 0; i--)
		if (slice_equal(name, slice_of(configuration->members[i - 1].name)))
			return &configuration->members[i - 1];
	return NULL;
}

/* For `return refuse(...)`. */
static int
refuse(const char **why, int error, const char *text)
{
	*why = text;
	return error;
}

/* ---- names and addresses ---- */

static int
take_text(struct slice text, const char *(*check)(const char *), char *out, size_t size,
          const char **why)
{
	if (text.size == 0 || text.size >= size || memchr(text.bytes, 0, text.size) != NULL)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "a member needs a name of at most 63 bytes and a HOST:PORT of at "
		              "most 261");
	memcpy(out, text.bytes, text.size);
	out[text.size] = '\0';
	*why = check(out);
	return *why != NULL ? SYNOD_BAD_ARGUMENT : SYNOD_OK;
}

/* Others dial it, and nobody else has it; but a machine that has lost its disk keeps its address,
 * so OWNER may have that of the member whom it REPLACES. */
static int
take_address(const struct configuration *configuration, struct slice text,
             const struct configured *owner, uint64_t replaces, char *out, const char **why)
{
	int error = take_text(text, naming_check_address, out, MEMBER_ADDRESS_MAX + 1, why);

	if (error != SYNOD_OK)
		return refuse(why, error,
		              "its address must be HOST:PORT or [IPV6]:PORT, with a port from 1 to "
		              "65535 and at most 261 bytes");
	if (naming_port_is_free(out) || naming_host_is_any(out))
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "the address must have a host and port that the other members can "
		              "connect to");
	for (unsigned i = 0; i < configuration->count; i++) {
		const struct configured *other = &configuration->members[i];

		if (other != owner && other->id != replaces && strcmp(other->address, out) == 0)
			return refuse(why, SYNOD_IS_MEMBER, "another member has this address");
	}
	return SYNOD_OK;
}

/* ---- what is under way ---- */

/* As if nobody had joined under this name. */
static bool
is_only_invited(const struct configured *member)
{
	return member->standing == STANDING_INVITED && !member->has_disk_id;
}

static bool
is_on_its_way(const struct configured *member)
{
	return member->standing != member->aim &&
	       (member->standing != STANDING_INVITED || member->has_disk_id);
}

/* Somebody besides MEMBER, which may be NULL. */
static bool
is_changing(const struct configuration *configuration, const struct configured *member)
{
	for (unsigned i = 0; i < configuration->count; i++)
		if (&configuration->members[i] != member &&
		    is_on_its_way(&configuration->members[i]))
			return true;
	return false;
}

static bool
is_replaced(const struct configuration *configuration, uint64_t id)
{
	for (unsigned i = 0; i < configuration->count; i++)
		if (configuration->members[i].replaces == id)
			return true;
	return false;
}

/* Voters that are to stay. */
static unsigned
count_lasting(const struct configuration *configuration)
{
	unsigned count = 0;

	for (unsigned i = 0; i < configuration->count; i++)
		count += configuration->members[i].standing == STANDING_VOTER &&
		         configuration->members[i].aim == STANDING_VOTER;
	return count;
}

/* Voters once everybody is where he is to be. */
static unsigned
count_aiming(const struct configuration *configuration)
{
	unsigned count = 0;

	for (unsigned i = 0; i < configuration->count; i++) {
		const struct configured *member = &configuration->members[i];

		count += member->aim == STANDING_VOTER && !is_replaced(configuration, member->id);
	}
	return count;
}

/* ---- adding ---- */

/* Who is to go for the new one: 0 if nobody is named. */
static int
find_replaced(struct configuration *configuration, struct slice name, uint64_t *id,
              const char **why)
{
	const struct configured *old;

	*id = 0;
	if (name.size == 0)
		return SYNOD_OK;
	old = configuration_named(configuration, name);
	if (old == NULL)
		return refuse(why, SYNOD_NO_MEMBER, "the member to be replaced does not exist");
	if (old->standing != STANDING_VOTER || old->aim != STANDING_VOTER)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "only a voter can be replaced: remove the learner and add a new one");
	*id = old->id;
	return SYNOD_OK;
}

static int
check_room(const struct configuration *configuration, const struct configured *added,
           const char **why)
{
	if (configuration->count >= CONFIGURED_MAX)
		return refuse(why, SYNOD_LIMIT, REFUSAL_MEMBERS_MAX);
	if (added->aim == STANDING_VOTER && added->replaces == 0 &&
	    count_aiming(configuration) >= VOTERS_MAX)
		return refuse(why, SYNOD_LIMIT, REFUSAL_VOTERS_MAX ": add it as a learner");
	if (added->replaces != 0 && is_replaced(configuration, added->replaces))
		return refuse(why, SYNOD_CHANGING, "this member is already being replaced");
	return SYNOD_OK;
}

/* The command was lost, or is given again: the same place with a new secret. */
static bool
is_invited_alike(const struct configured *known, const struct configured *added)
{
	return is_only_invited(known) && known->aim == added->aim &&
	       known->replaces == added->replaces && strcmp(known->address, added->address) == 0;
}

int
configuration_add(struct configuration *configuration, const struct operation *operation,
                  uint64_t *id, const char **why)
{
	struct configured added = {.standing = STANDING_INVITED, .has_token = true};
	struct configured *known = configuration_named(configuration, operation->member);
	int error =
		take_text(operation->member, naming_check_name, added.name, sizeof added.name, why);

	added.aim = operation->aim != 0 ? (uint8_t)operation->aim : STANDING_VOTER;
	if (error == SYNOD_OK)
		error = find_replaced(configuration, operation->replaced, &added.replaces, why);
	if (error == SYNOD_OK)
		error = take_address(configuration, operation->address, known, added.replaces,
		                     added.address, why);
	if (error != SYNOD_OK)
		return error;
	if (added.replaces != 0 && added.aim != STANDING_VOTER)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "the replacement for a voter cannot be a learner: add the learner "
		              "separately");
	if (operation->secret.size != TOKEN_HASH_SIZE)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "adding a member requires the hash of a join token");
	memcpy(added.token_hash, operation->secret.bytes, TOKEN_HASH_SIZE);
	if (known != NULL && !is_invited_alike(known, &added))
		return refuse(why, SYNOD_IS_MEMBER,
		              is_only_invited(known)
		                      ? "this member was already added with a different address or "
		                        "role: run `synod member remove` first"
		                      : "a member with this name already exists");
	if (known == NULL) {
		error = check_room(configuration, &added, why);
		if (error != SYNOD_OK)
			return error;
		known = &configuration->members[configuration->count++];
		added.id = configuration->next_id++;
	} else {
		added.id = known->id;
	}
	*known = added;
	*id = added.id;
	configuration->version++;
	return SYNOD_OK;
}

/* ---- changing ---- */

static void
drop(struct configuration *configuration, struct configured *member)
{
	struct configured *end = &configuration->members[--configuration->count];

	memmove(member, member + 1, (size_t)(end - member) * sizeof *member);
}

static int
check_aim(const struct configuration *configuration, const struct configured *member, uint8_t aim,
          const char **why)
{
	if (aim == STANDING_INVITED)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "a member cannot return to the invited state: use `synod member add` "
		              "for a new one");
	if (is_only_invited(member) && aim != STANDING_GONE)
		return refuse(why, SYNOD_BAD_ARGUMENT, "this member has not joined yet");
	if (!is_only_invited(member) && is_changing(configuration, member))
		return refuse(why, SYNOD_CHANGING, NULL);
	if (aim != STANDING_VOTER && member->standing == STANDING_VOTER &&
	    member->aim == STANDING_VOTER && count_lasting(configuration) == 1)
		return refuse(why, SYNOD_LAST_VOTER, NULL);
	if (aim == STANDING_VOTER && member->aim != STANDING_VOTER &&
	    count_aiming(configuration) >= VOTERS_MAX)
		return refuse(why, SYNOD_LIMIT, REFUSAL_VOTERS_MAX);
	return SYNOD_OK;
}

int
configuration_change(struct configuration *configuration, const struct operation *operation,
                     const char **why)
{
	struct configured *member = configuration_named(configuration, operation->member);
	char address[MEMBER_ADDRESS_MAX + 1] = "";
	int error = SYNOD_OK;

	if (member == NULL)
		return refuse(why, SYNOD_NO_MEMBER, NULL);
	if (operation->aim == 0 && operation->address.size == 0)
		return refuse(why, SYNOD_BAD_ARGUMENT,
		              "the request has neither a target state nor an address");
	if (operation->address.size > 0)
		error = take_address(configuration, operation->address, member, member->replaces,
		                     address, why);
	if (error == SYNOD_OK && operation->aim != 0)
		error = check_aim(configuration, member, (uint8_t)operation->aim, why);
	if (error != SYNOD_OK)
		return error;
	configuration->version++;
	if (address[0] != '\0') {
		member->is_former = member->is_former && strcmp(member->address, address) == 0;
		memcpy(member->address, address, sizeof address);
	}
	if (operation->aim == 0)
		return SYNOD_OK;
	if (operation->aim != STANDING_VOTER)
		member->replaces = 0;
	member->aim = (uint8_t)operation->aim;
	if (is_only_invited(member))
		drop(configuration, member);
	return SYNOD_OK;
}

int
configuration_join(struct configuration *configuration, const struct operation *operation,
                   const char **why)
{
	struct configured *member = configuration_named(configuration, operation->member);

	if (member == NULL)
		return refuse(
			why, SYNOD_NO_MEMBER,
			"no member with this name has been added: run `synod member add` first");
	if (!member->has_token ||
	    !slice_equal(operation->secret, (struct slice){member->token_hash, TOKEN_HASH_SIZE}))
		return refuse(why, SYNOD_WRONG_TOKEN, NULL);
	if (operation->disk.size != DISK_ID_SIZE)
		return refuse(why, SYNOD_BAD_ARGUMENT, "the join request has no valid disk id");
	if (member->has_disk_id) {
		if (memcmp(member->disk_id, operation->disk.bytes, DISK_ID_SIZE) == 0)
			return SYNOD_OK; /* asked again */
		return refuse(why, SYNOD_JOINED, NULL);
	}
	member->has_disk_id = true;
	memcpy(member->disk_id, operation->disk.bytes, DISK_ID_SIZE);
	configuration->version++;
	return SYNOD_OK;
}

/* ---- rejoining ---- */

static int
check_succession(const struct configuration *configuration, const struct configured *former,
                 const char **why)
{
	/* A STOP that makes it a learner with its present disk may be in flight. */
	if (former->standing == STANDING_INVITED)
		return refuse(why, SYNOD_CHANGING,
		              "another data directory is joining under this name");
	if (is_replaced(configuration, former->id))
		return refuse(why, SYNOD_CHANGING,
		              "this member is being replaced by `synod member replace`");
	if (former->standing == STANDING_VOTER && former->aim == STANDING_VOTER &&
	    count_lasting(configuration) == 1)
		return refuse(why, SYNOD_LAST_VOTER, NULL);
	if (configuration->count >= CONFIGURED_MAX)
		return refuse(
			why, SYNOD_LIMIT,
			"rejoining needs a free place, and the ensemble has 15 members: remove "
			"this member and add it again");
	if (configuration->next_id >= RECORD_LEVEL)
		return refuse(why, SYNOD_LIMIT, "the ensemble has used up its member ids");
	return SYNOD_OK;
}

/* The former member leaves at once.  It cannot vote any more, so no quorum gets harder to reach. */
static struct configured *
add_successor(struct configuration *configuration, struct configured *former)
{
	struct configured *successor = &configuration->members[configuration->count++];

	*successor = (struct configured){
		.id = configuration->next_id++,
		.standing = STANDING_INVITED,
		.aim = former->aim,
		.replaces = former->replaces,
		.is_former = former->is_former,
	};
	memcpy(successor->name, former->name, sizeof successor->name);
	memcpy(successor->address, former->address, sizeof successor->address);
	former->aim = STANDING_GONE;
	former->replaces = 0;
	return successor;
}

int
configuration_rejoin(struct configuration *configuration, const struct operation *operation,
                     const char **why)
{
	struct configured *member = configuration_named(configuration, operation->member);

	if (operation->disk.size != DISK_ID_SIZE)
		return refuse(why, SYNOD_BAD_ARGUMENT, "the join request has no valid disk id");
	if (member == NULL || member->aim == STANDING_GONE)
		return refuse(why, SYNOD_NO_MEMBER,
		              "the ensemble has no member with this name: run `synod member add`");
	if (member->has_disk_id &&
	    memcmp(member->disk_id, operation->disk.bytes, DISK_ID_SIZE) == 0)
		return member->standing != STANDING_VOTER ? SYNOD_OK
		                                          : refuse(why, SYNOD_WRONG_DISK,
		                                                   "this data directory is an old "
		                                                   "copy of a voter's: empty it");
	/* A delayed request must not displace a member that has joined since. */
	if (member->id != operation->member_id)
		return refuse(why, SYNOD_CHANGING, "the member with this name has just changed");
	if (!is_only_invited(member)) {
		int error = check_succession(configuration, member, why);

		if (error != SYNOD_OK)
			return error;
		member = add_successor(configuration, member);
	}
	member->has_disk_id = true;
	memcpy(member->disk_id, operation->disk.bytes, DISK_ID_SIZE);
	configuration->version++;
	return SYNOD_OK;
}

/* ---- following ---- */

/* What MEMBER is in the next configuration. */
static uint8_t
next_standing(const struct configured *member, bool (*is_ready)(const void *context, uint64_t id),
              const void *context)
{
	if (is_only_invited(member) || member->standing == member->aim)
		return member->standing;
	if (member->aim != STANDING_VOTER)
		return member->aim;
	if (member->standing == STANDING_INVITED || !is_ready(context, member->id))
		return STANDING_LEARNER;
	return STANDING_VOTER;
}

static void
drop_gone(struct configuration *configuration)
{
	for (unsigned i = configuration->count; i > 0; i--)
		if (configuration->members[i - 1].standing == STANDING_GONE)
			drop(configuration, &configuration->members[i - 1]);
}

bool
configuration_next(const struct configuration *configuration,
                   bool (*is_ready)(const void *context, uint64_t id), const void *context,
                   struct configuration *next)
{
	bool is_due = false;

	*next = *configuration;
	for (unsigned i = 0; i < next->count; i++) {
		struct configured *member = &next->members[i];
		uint8_t standing = next_standing(member, is_ready, context);
		struct configured *old;

		if (standing == member->standing)
			continue;
		is_due = true;
		member->standing = standing;
		if (standing != STANDING_VOTER || member->replaces == 0)
			continue;
		old = configuration_find(next, member->replaces);
		if (old != NULL)
			old->standing = old->aim = STANDING_GONE;
		member->replaces = 0;
	}
	drop_gone(next);
	next->epoch++;
	return is_due;
}

/* While the one that was to stay became the only one, somebody may have asked it to go. */
static void
keep_a_voter(struct configuration *configuration)
{
	if (count_lasting(configuration) > 0)
		return;
	for (unsigned i = 0; i < configuration->count; i++)
		if (configuration->members[i].standing == STANDING_VOTER)
			configuration->members[i].aim = STANDING_VOTER;
}

void
configuration_enter(struct configuration *configuration, const struct configuration *next,
                    uint64_t begin)
{
	CHECK(next->epoch == configuration->epoch + 1);

	for (unsigned i = 0; i < configuration->count; i++) {
		struct configured *member = &configuration->members[i];
		const struct configured *found =
			configuration_find((struct configuration *)next, member->id);

		if (found != NULL) {
			member->standing = found->standing;
			if (found->replaces == 0)
				member->replaces = 0;
		} else if (member->id < next->next_id) {
			member->standing = STANDING_GONE;
		}
	}
	drop_gone(configuration);
	keep_a_voter(configuration);
	configuration->epoch = next->epoch;
	configuration->begin = begin;
	configuration->version++;
}
