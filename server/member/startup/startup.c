/* Opening the data directory: identity, journal, database, and whether they fit together. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/member/startup/founding.h"
#include "server/member/startup/joining.h"
#include "server/member/state.h"
#include "server/storage/backup/snapshot.h"
#include "server/storage/database/damage.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"

/* Growth is refused long before the journal itself may not grow: so much of the reserve is for
 * deletes, session closes and what the core has to write. */
#define JOURNAL_SHARE 8

static uint64_t
space_reserve(const struct member *member)
{
	return space_reserve_for(member->options.disk, member->options.data,
	                         member->options.space_reserve);
}

/* Only whole segments are removed, so on a small file system those of the default size would hold
 * the space that deletes are meant to free. */
static size_t
segment_bytes(const struct member *member)
{
	const struct member_options *options = &member->options;
	uint64_t reserve = space_reserve_for(options->disk, options->data, 0);
	bool is_default =
		options->segment_bytes == 0 || options->segment_bytes == JOURNAL_SEGMENT_BYTES;

	return is_default && reserve < SPACE_RESERVE_BYTES ? (size_t)reserve / 2
	                                                   : options->segment_bytes;
}

static void
join(char *out, size_t size, const char *directory, const char *name)
{
	snprintf(out, size, "%s/%s", directory, name);
}

struct looked {
	bool has_state; /* a journal or a database */
	bool has_segment;
};

static void
look_at_name(void *context, const char *name)
{
	struct looked *looked = context;

	if (strcmp(name, "journal") == 0 || strcmp(name, "namespace.db") == 0)
		looked->has_state = true;
	if (strstr(name, ".seg"))
		looked->has_segment = true;
}

/* A directory that has lost its promise files must not be taken for a new one. */
static int
check_is_new(struct disk *disk, const char *directory, char *why)
{
	struct looked looked = {0};
	int error = disk->ops->list(disk, directory, look_at_name, &looked);

	if (error) {
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot be listed (%s)", directory,
		         disk->ops->why(disk));
		return error;
	}
	if (!looked.has_state)
		return SYNOD_OK;
	snprintf(why, MEMBER_WHY_SIZE,
	         "%s has a journal or a database, but no promise file: a promise was lost, so this "
	         "member must not vote; " REPLACE_MEMBER,
	         directory);
	return SYNOD_CORRUPT;
}

static void
ignore_name(void *context, const char *name)
{
	(void)context;
	(void)name;
}

/* The directory that holds PATH. */
static int
sync_parent(struct disk *disk, const char *path)
{
	char parent[4096];
	char *slash;

	snprintf(parent, sizeof parent, "%s", path);
	slash = strrchr(parent, '/');
	if (PLANTED(DATA_NAME_NOT_SYNCED))
		return SYNOD_OK;
	if (!slash)
		return disk->ops->sync_directory(disk, ".");
	slash[slash == parent] = '\0';
	return disk->ops->sync_directory(disk, parent);
}

int
startup_make_journal(struct member *member, uint64_t base, char *why)
{
	char path[4096];
	struct journal_options options = {
		.disk = member->options.disk,
		.directory = path,
		.segment_bytes = segment_bytes(member),
		.space_reserve = space_reserve(member) / JOURNAL_SHARE,
		.base = base,
	};
	struct journal_recovered recovered;
	struct journal *journal;

	join(path, sizeof path, member->options.data, "journal");
	int error = journal_open(&options, &member->identity, base, &journal, &recovered, why);
	if (error)
		return error;
	journal_recovered_fini(&recovered);
	journal_close(journal);
	return SYNOD_OK;
}

/* What a member has promised, or the rest of a restoration, is not overwritten. */
static int
refuse_to_restore(const struct member_options *options, char *why)
{
	snprintf(why, MEMBER_WHY_SIZE,
	         "%s holds a member already, or what an interrupted --restore left there: to "
	         "restore, give a --data that is new or empty; to start the member that is there, "
	         "leave --restore out",
	         options->data);
	return SYNOD_BAD_ARGUMENT;
}

/* The place that was made for this member in an ensemble that is there. */
static int
join_ensemble(struct member *member, char *why)
{
	const struct member_options *options = &member->options;
	struct identity *identity = &member->identity;
	struct configuration configuration;
	const struct configured *self;
	int error =
		joining_disk_id(options->disk, options->data, options->clock, identity->disk_id);

	if (error) {
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot be written (%s)", options->data,
		         options->disk->ops->why(options->disk));
		return error;
	}
	error = options->join(options->join_context, identity->disk_id, &configuration, why);
	if (error)
		return error;
	self = configuration_named(&configuration, slice_of(options->name));
	CHECK(self != NULL);
	identity->self = self->id;
	memcpy(identity->cluster_id, configuration.cluster_id, CLUSTER_ID_SIZE);
	identity_follow(identity, &configuration);
	log_info("joined the ensemble as a learner: id=%lu epoch=%lu", (unsigned long)self->id,
	         (unsigned long)configuration.epoch);
	return SYNOD_OK;
}

/* As one of the members that the configuration names.  The disk id is random and new. */
static int
found_ensemble(struct member *member, char *why)
{
	const struct member_options *options = &member->options;
	struct identity fresh = {0};

	if (options->peer_count == 0 || options->peer_count > PAXOS_VOTERS_MAX) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s is new, so the first members must be named: use --peers; or join "
		         "others with the command that `synod member add` prints",
		         options->data);
		return SYNOD_BAD_CONFIG;
	}
	options->clock->ops->random(options->clock, fresh.disk_id, sizeof fresh.disk_id);
	return founding_identity(options, &fresh, &member->identity, why);
}

static int
format(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	int error;

	error = options->join ? SYNOD_OK : found_ensemble(member, why);
	if (!error)
		error = check_is_new(options->disk, options->data, why);
	if (error == SYNOD_CORRUPT && options->restore)
		return refuse_to_restore(options, why);
	if (error)
		return error;
	log_info("formatting a new data directory: %s", options->data);
	/* Again: a start before this one may have made it and gone no further. */
	error = sync_parent(options->disk, options->data);
	if (error) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s: the directory that holds it cannot be synced (%s)", options->data,
		         options->disk->ops->why(options->disk));
		return error;
	}
	if (options->join)
		error = join_ensemble(member, why);
	else if (options->restore)
		error = restoring_prepare(member, why);
	if (error)
		return error;
	return identity_create(options->disk, options->data, &member->identity,
	                       &opened->identity_store, why);
}

static int
open_identity(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	char text[FOUNDING_TEXT_SIZE];
	int error = identity_open(options->disk, options->data, &member->identity,
	                          &opened->identity_store, why);

	if (error == SYNOD_NOT_FOUND)
		return format(member, opened, why);
	if (error)
		return error;
	if (options->restore)
		return refuse_to_restore(options, why);
	if (!member_find(member, member->identity.self)) {
		snprintf(why, MEMBER_WHY_SIZE, "%s: the promise file names no member of its own",
		         options->data);
		return SYNOD_CORRUPT;
	}
	if (founding_judge(&member->identity, options, text) == FOUNDING_FOREIGN) {
		snprintf(why, MEMBER_WHY_SIZE, "%.1000s", text);
		return SYNOD_WRONG_MEMBER;
	}
	return SYNOD_OK;
}

static int
install_snapshot(struct member *member, char *why)
{
	const struct member_options *options = &member->options;
	bool is_new;
	int error = snapshot_install(options->disk, options->data, &is_new);

	if (error)
		snprintf(why, MEMBER_WHY_SIZE,
		         "%.512s: the database that came from another member cannot take its place "
		         "(%s)",
		         options->data, options->disk->ops->why(options->disk));
	else if (is_new)
		log_info("the database that came from another member has taken its place");
	return error;
}

static int
open_state(struct member *member, struct opened *opened, char *why)
{
	char path[4096], damage[DAMAGE_TEXT_SIZE];
	int error;

	join(path, sizeof path, member->options.data, "namespace.db");
	error = database_open(path, member->options.vfs, &opened->database, why);
	if (error)
		return error;
	error = namespace_open(&opened->namespace, database_handle(opened->database),
	                       &member->options.namespace, why);
	if (error == SYNOD_CORRUPT && damage_describe(database_handle(opened->database), damage))
		snprintf(why, MEMBER_WHY_SIZE, "%.512s: %s", path, damage);
	return error;
}

/* From others, or alone from a journal that was never trimmed. */
static bool
can_make_anew(struct member *member)
{
	char path[4096];

	join(path, sizeof path, member->options.data, "journal");
	return member->has_others || journal_begins_at_first(member->options.disk, path);
}

static int
open_database(struct member *member, struct opened *opened, char *why)
{
	int error = install_snapshot(member, why);

	if (!error)
		error = open_state(member, opened, why);
	if (error != SYNOD_CORRUPT)
		return error;
	if (!can_make_anew(member)) {
		size_t used = strlen(why);

		if (opened->database)
			damage_log(database_handle(opened->database));
		snprintf(why + used, MEMBER_WHY_SIZE - used,
		         "; nobody else has it, and the journal begins later: restore the newest "
		         "backup, see synodd(8), DAMAGE");
		return error;
	}
	log_error("%s: it is set aside, and made anew from the journal or from another member's",
	          why);
	database_close(opened->database);
	opened->database = NULL;
	error = startup_set_aside(member);
	if (error)
		return error;
	return open_state(member, opened, why);
}

int
startup_set_aside(void *context)
{
	const struct member_options *options = &((struct member *)context)->options;

	return snapshot_set_aside(options->disk, options->data);
}

int
startup_announce(void *context, const struct snapshot_facts *facts)
{
	const struct member_options *options = &((struct member *)context)->options;

	return snapshot_announce(options->disk, options->data, facts);
}

int
startup_decide(void *context, const struct snapshot_facts *facts)
{
	const struct member_options *options = &((struct member *)context)->options;

	return facts ? snapshot_decide(options->disk, options->data)
	             : snapshot_withdraw(options->disk, options->data);
}

/* A snapshot was announced, and the member stopped before the journal began behind it: first the
 * promise, then the journal, then the database. */
static int
follow_announced(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	struct identity *identity = &member->identity;
	struct snapshot_facts facts;
	int error = snapshot_announced(options->disk, options->data, &facts);

	if (!error && facts.applied == 0)
		return SYNOD_OK;
	if (!error && ballot_compare(facts.promised, identity->promised) > 0 &&
	    !PLANTED(PROMISE_LOST_IN_SNAPSHOT))
		identity->promised = facts.promised;
	if (!error && facts.level > identity->level) {
		identity->level = facts.level;
		snprintf(identity->release, sizeof identity->release, "%s",
		         level_release(facts.level));
	}
	if (!error)
		error = identity_save(opened->identity_store, identity);
	if (error) {
		snprintf(why, MEMBER_WHY_SIZE, "%.512s: cannot be written (%s)", options->data,
		         options->disk->ops->why(options->disk));
		return error;
	}
	error = startup_make_journal(member, facts.applied, why);
	if (!error)
		error = snapshot_decide(options->disk, options->data);
	return error;
}

int
startup_reopen(void *context, struct namespace **namespace, struct database **database)
{
	struct opened opened = {0};
	char why[MEMBER_WHY_SIZE] = "";
	int error = open_database(context, &opened, why);

	*namespace = opened.namespace;
	*database = opened.database;
	if (error)
		log_error("cannot open the database again: %s", why);
	return error;
}

/* The first segment is made before the first promise: a member that has promised has one. */
static int
check_has_segments(struct member *member, const char *directory, char *why)
{
	struct disk *disk = member->options.disk;
	struct looked looked = {0};

	if (ballot_is_none(member->identity.promised))
		return SYNOD_OK;
	if (disk->ops->list(disk, directory, look_at_name, &looked) == SYNOD_OK &&
	    looked.has_segment)
		return SYNOD_OK;
	snprintf(why, MEMBER_WHY_SIZE,
	         "%.512s: the journal has no segments, though this member has promised: accepted "
	         "values "
	         "were lost, so it must not vote; " REPLACE_MEMBER,
	         directory);
	return SYNOD_CORRUPT;
}

static void
tell_damage(const struct journal_recovered *recovered, uint64_t applied)
{
	unsigned long first = recovered->damaged_first, last = recovered->damaged_last;

	if (last == 0)
		return;
	if (last <= applied)
		log_error("the journal is damaged where the database already holds its effects: "
		          "slots %lu to %lu cannot be sent to other members from here",
		          first, last);
	else
		log_error("the journal is damaged: slots %lu to %lu must come from other members",
		          first, last);
}

static int
open_journal(struct member *member, struct opened *opened, char *why)
{
	char path[4096];
	struct journal_options options = {
		.disk = member->options.disk,
		.directory = path,
		.segment_bytes = segment_bytes(member),
		.space_reserve = space_reserve(member) / JOURNAL_SHARE,
		.passes_over = true,
		.others_have_it = opened->takes_part && changes_has_others(member, PART_VOTER) &&
	                          member->identity.level > 0,
	};
	uint64_t applied = namespace_applied(opened->namespace);
	int error;

	join(path, sizeof path, member->options.data, "journal");
	error = check_has_segments(member, path, why);
	if (error)
		return error;
	error = journal_open(&options, &member->identity, applied, &opened->journal,
	                     &opened->recovered, why);
	if (error)
		return error;
	if (opened->recovered.torn_bytes > 0)
		log_warning("cut an unfinished batch off the journal: it was never acknowledged "
		            "bytes=%lu",
		            (unsigned long)opened->recovered.torn_bytes);
	tell_damage(&opened->recovered, applied);
	return SYNOD_OK;
}

/* What must hold between the three durable parts; otherwise one of them was lost or exchanged. */
static int
check_together(struct member *member, struct opened *opened, char *why)
{
	const struct journal_recovered *recovered = &opened->recovered;

	if (ballot_compare(recovered->accepted, member->identity.promised) > 0) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s: the promise files are older than the journal: a promise was lost, so "
		         "this "
		         "member must not vote; " REPLACE_MEMBER,
		         member->options.data);
		return SYNOD_CORRUPT;
	}
	/* What came with a backup or a snapshot is not in the journal; others have it as well. */
	if (recovered->first_slot > namespace_applied(opened->namespace) + 1 &&
	    !member->has_others) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s: the journal begins behind slot %lu, but the database has only slot "
		         "%lu: put back namespace.db, or restore a backup",
		         member->options.data, (unsigned long)recovered->first_slot - 1,
		         (unsigned long)namespace_applied(opened->namespace));
		return SYNOD_CORRUPT;
	}
	if (recovered->length < namespace_applied(opened->namespace)) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s: the database has applied slot %lu, but the journal ends at %lu: "
		         "accepted "
		         "values were lost, so this member must not vote; " REPLACE_MEMBER,
		         member->options.data, (unsigned long)namespace_applied(opened->namespace),
		         (unsigned long)recovered->length);
		return SYNOD_CORRUPT;
	}
	return SYNOD_OK;
}

static void
keep_segment(void *context, const char *name)
{
	if (strstr(name, ".seg"))
		snprintf(context, 64, "%s", name);
}

/* The segments of an empty journal, the last one first: what is left is a journal at any time. */
static int
remove_segments(struct disk *disk, const char *directory)
{
	for (;;) {
		char name[64] = "";
		char path[4096 + 64];
		int error = disk->ops->list(disk, directory, keep_segment, name);

		if (error)
			return error;
		if (!name[0])
			return disk->ops->sync_directory(disk, directory);
		join(path, sizeof path, directory, name);
		error = disk->ops->remove(disk, path);
		if (error)
			return error;
	}
}

/* Segments carry the ensemble's id, so the journal, which is empty, is made anew as well.  It goes
 * first: without it this is still the member that it was. */
static int
correct_peers(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	struct identity corrected;
	char path[4096];
	int error = founding_identity(options, &member->identity, &corrected, why);

	if (error)
		return error;
	journal_recovered_fini(&opened->recovered);
	journal_close(opened->journal);
	opened->journal = NULL;
	join(path, sizeof path, options->data, "journal");
	error = remove_segments(options->disk, path);
	if (error) {
		snprintf(why, MEMBER_WHY_SIZE, "%.512s: the empty journal cannot be made anew (%s)",
		         path, options->disk->ops->why(options->disk));
		return error;
	}
	error = identity_replace(options->disk, options->data, &corrected, opened->identity_store,
	                         why);
	if (error)
		return error;
	member->identity = corrected;
	return open_journal(member, opened, why);
}

/* The configuration may name other members than those in force. */
static int
settle_peers(struct member *member, struct opened *opened, char *why)
{
	char text[FOUNDING_TEXT_SIZE];
	enum founding founding = founding_judge(&member->identity, &member->options, text);
	int error = SYNOD_OK;

	/* Whoever has promised nothing has accepted nothing: check_together(). */
	if (founding == FOUNDING_CORRECTED && opened->recovered.length > 0) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "%s was restored for other peers: remove it, and restore again with the "
		         "corrected ones",
		         member->options.data);
		return SYNOD_BAD_CONFIG;
	}
	if (founding == FOUNDING_CORRECTED) {
		error = correct_peers(member, opened, why);
	}
	if (!error && founding != FOUNDING_SAME)
		log_warning("%s", text);
	return error;
}

/* Nothing on an older disk contradicts itself, but it may have been said what it held. */
static int
open_pledges(struct member *member, const struct opened *opened, char *why)
{
	const struct durable_state found = {
		.promised = member->identity.promised,
		.accepted = opened->recovered.accepted,
		.length = opened->recovered.length,
	};

	return pledges_open(member, &found, why);
}

/* The database may have heard of members that came or went before the promise files did. */
static int
follow_configuration(struct member *member, const struct opened *opened, char *why)
{
	const struct configuration *configuration = namespace_configuration(opened->namespace);
	int error;

	if (configuration->version <= member->identity.version ||
	    configuration->epoch < member->identity.epoch)
		return SYNOD_OK;
	identity_follow(&member->identity, configuration);
	error = identity_save(opened->identity_store, &member->identity);
	if (error)
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot write the promise files (%s)",
		         member->options.data,
		         member->options.disk->ops->why(member->options.disk));
	return error;
}

/* A name counts only once the directory that holds it is synced. */
static int
make_directory(struct disk *disk, const char *path)
{
	int error;

	if (disk->ops->list(disk, path, ignore_name, NULL) != SYNOD_NOT_FOUND)
		return disk->ops->make_directory(disk, path);
	error = disk->ops->make_directory(disk, path);
	return error ? error : sync_parent(disk, path);
}

/* Make PATH and what is missing above it. */
static int
make_directories(struct disk *disk, const char *path)
{
	char prefix[4096];
	size_t size = strlen(path);

	if (size >= sizeof prefix)
		return SYNOD_BAD_ARGUMENT;
	for (size_t i = 1; i < size; i++) {
		int error;

		if (path[i] != '/')
			continue;
		memcpy(prefix, path, i);
		prefix[i] = '\0';
		error = make_directory(disk, prefix);
		if (error)
			return error;
	}
	return make_directory(disk, path);
}

int
startup_lock(const struct member_options *options, struct disk_file **lock, char *why)
{
	struct disk *disk = options->disk;
	char path[4096];

	join(path, sizeof path, options->data, "lock");
	int error = disk->ops->lock(disk, path, lock);
	if (error == SYNOD_LOCKED)
		snprintf(why, MEMBER_WHY_SIZE, "%s: another synodd uses this data directory",
		         options->data);
	else if (error)
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot be written (%s)", options->data,
		         disk->ops->why(disk));
	return error;
}

int
startup_open(struct member *member, struct opened *opened, char *why)
{
	const struct member_options *options = &member->options;
	struct disk *disk = options->disk;
	int error;

	member->pledges = pledges_new();
	error = make_directories(disk, options->data);
	if (error) {
		snprintf(why, MEMBER_WHY_SIZE, "%s: cannot make the data directory (%s)",
		         options->data, disk->ops->why(disk));
		return error;
	}
	if (!member->lock)
		error = startup_lock(options, &member->lock, why);
	if (!error)
		error = open_identity(member, opened, why);
	if (!error)
		member->has_others = changes_has_others(member, PART_LEARNER);
	if (!error)
		error = joining_forget(disk, options->data);
	if (!error)
		error = restoring_resume(member, why);
	if (!error)
		error = follow_announced(member, opened, why);
	if (!error)
		error = open_database(member, opened, why);
	if (!error)
		error = restoring_load(member, opened, why);
	if (!error)
		error = open_journal(member, opened, why);
	if (!error)
		error = check_together(member, opened, why);
	if (!error)
		error = settle_peers(member, opened, why);
	if (!error)
		error = follow_configuration(member, opened, why);
	if (!error) {
		member->has_others = changes_has_others(member, PART_LEARNER);
		error = open_pledges(member, opened, why);
	}
	if (!error)
		error = space_open(disk, options->data, space_reserve(member), &opened->space, why);
	return error;
}

void
startup_undo(struct member *member, struct opened *opened)
{
	free(member->pledges);
	member->pledges = NULL;
	if (opened->journal)
		journal_recovered_fini(&opened->recovered);
	space_close(opened->space);
	if (opened->namespace)
		namespace_close(opened->namespace);
	if (opened->database)
		database_close(opened->database);
	if (opened->journal)
		journal_close(opened->journal);
	if (opened->identity_store)
		identity_close(opened->identity_store);
}
