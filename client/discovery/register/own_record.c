/* Derives the health and the text of a registration's record. */
#include "client/discovery/register/own_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "client/record/instance_record.h"

void
own_record_fini(struct own_record *own)
{
	record_release(own->base);
	free(own->drain_reason);
}

int
own_record_set(struct own_record *own, const struct synod_instance *instance)
{
	struct record *changed;
	int error = record_make(instance, &changed, NULL);

	if (error != SYNOD_OK)
		return error;
	record_release(own->base);
	own->base = changed;
	own->is_dirty = true;
	return SYNOD_OK;
}

int
own_record_set_address(struct own_record *own, const char *address)
{
	struct synod_instance instance = own->base->instance;
	int error;

	instance.address = address;
	error = own_record_set(own, &instance);
	own->lacks_address = error != SYNOD_OK;
	return error;
}

int
own_record_set_metadata(struct own_record *own, const char *name, const char *value)
{
	struct synod_instance instance = own->base->instance;
	struct synod_pair pairs[RECORD_LIST_MAX + 1];
	size_t count = 0;

	for (size_t i = 0; i < instance.metadata_count; i++) {
		pairs[count] = instance.metadata[i];
		if (strcmp(pairs[count].name, name) == 0) {
			pairs[count].value = value;
			value = NULL;
		}
		count += pairs[count].value != NULL;
	}
	if (value != NULL)
		pairs[count++] = (struct synod_pair){name, value};
	instance.metadata = pairs;
	instance.metadata_count = count;
	return own_record_set(own, &instance);
}

/* ---- health ---- */

/* The instance is starting until each check has a result, and a warning counts only once its check
 * has passed. */
static enum synod_health
undrained_health(const struct own_record *own)
{
	enum synod_health worst = own->is_draining ? SYNOD_DRAINING : own->base->instance.health;

	if (worst != SYNOD_PASSING && worst != SYNOD_WARNING)
		return worst;
	if (own->reasons.address_lost_ms != 0)
		return SYNOD_CRITICAL;
	if (own->checks_run != (1U << own->check_count) - 1)
		return SYNOD_STARTING;
	for (size_t i = 0; i < own->check_count; i++) {
		enum synod_health health = own->reasons.checks[i].status;

		if (health == SYNOD_WARNING && (own->checks_passed & 1U << i) == 0)
			health = SYNOD_STARTING;
		if (health > worst)
			worst = health;
	}
	return worst;
}

enum synod_health
own_record_health(const struct own_record *own)
{
	return own->is_drained ? SYNOD_DRAINING : undrained_health(own);
}

void
own_record_set_check(struct own_record *own, size_t check, enum synod_health health,
                     const char *why, uint64_t wall_ms)
{
	own->checks_run |= 1U << check;
	own->checks_passed |= (unsigned)(health == SYNOD_PASSING) << check;
	reasons_take(&own->reasons, check, health, why, wall_ms);
}

unsigned
own_record_review_checks(struct own_record *own, uint64_t now_ms)
{
	unsigned wait_ms = own->reasons.has_changed ? reasons_wait_ms(&own->reasons, now_ms) : 0;

	if (undrained_health(own) != own->written_health ||
	    (own->reasons.has_changed && wait_ms == 0))
		own->is_dirty = true;
	return wait_ms;
}

bool
own_record_follow_drain(struct own_record *own, const struct record *drained)
{
	const char *reason = drained != NULL ? drained->instance.maintenance : NULL;
	bool has_changed = own->is_drained != (drained != NULL);

	if (has_changed || reason != NULL) {
		free(own->drain_reason);
		own->drain_reason = reason != NULL ? strdup(reason) : NULL;
		own->is_drained = drained != NULL;
		own->is_dirty = true; /* the state to restore may be missing or out of date */
	}
	return has_changed;
}

/* ---- text ---- */

bool
own_record_is_latest(const struct own_record *own, struct slice text)
{
	return own->written_hash == XXH3_64bits(text.bytes, text.size);
}

bool
own_record_wrote_draining(const struct own_record *own, struct slice text)
{
	uint64_t hash = XXH3_64bits(text.bytes, text.size);

	for (unsigned i = 0; i < DRAINING_HASHES_KEPT; i++) {
		if (own->draining_hashes[i] == hash)
			return true;
	}
	return false;
}

/* Tell `undrain` which state to restore.  TEXT comes from record_write(). */
static void
append_undrained_state(struct buffer *text, enum synod_health health)
{
	char end[64];
	size_t size = (size_t)snprintf(end, sizeof end, ",\"" RECORD_UNDRAINED_STATE "\":\"%s\"}\n",
	                               synod_health_name(health));

	if (text->failed || text->size + size > RECORD_SIZE_MAX)
		return;
	text->size -= strlen("}\n");
	buffer_append(text, end, size);
}

void
own_record_write(struct own_record *own, struct sharing sharing, uint64_t now_ms,
                 struct buffer *text)
{
	struct record record = {.instance = own->base->instance};
	uint64_t *hashes = own->draining_hashes;

	if (!own->is_offered)
		own->written_health = undrained_health(own);
	record.instance.health = own->is_drained ? SYNOD_DRAINING : own->written_health;
	record.instance.maintenance = own->drain_reason;
	record_write(&record, text);
	if (text->size > RECORD_SIZE_MAX && own->drain_reason != NULL) {
		record.instance.maintenance = NULL;
		buffer_clear(text);
		record_write(&record, text);
	}
	if (record.instance.health != own->written_health)
		append_undrained_state(text, own->written_health);
	reasons_write(&own->reasons, text, now_ms);
	sharing_append(text, sharing);
	own->is_dirty = false;
	if (text->failed)
		return;
	own->written_size = text->size;
	own->written_hash = XXH3_64bits(text->bytes, text->size);
	if (record.instance.health == SYNOD_DRAINING &&
	    !own_record_wrote_draining(own, buffer_slice(text))) {
		memmove(hashes + 1, hashes, (DRAINING_HASHES_KEPT - 1) * sizeof *hashes);
		hashes[0] = own->written_hash;
	}
}

struct record *
own_record_parse(const struct own_record *own, struct slice text)
{
	struct record *record;
	int error = record_read(own->base->instance.id, text.bytes, text.size, &record, NULL);

	return error == SYNOD_OK ? record : NULL;
}
