/* A real resolver without an ensemble: the test feeds it events and sets its clock. */
#ifndef TESTS_UNIT_DISCOVERY_FED_RESOLVER_H
#define TESTS_UNIT_DISCOVERY_FED_RESOLVER_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/discovery/resolver.h"

#define FED_SERVICE "/services/web"

/* What the ensemble says of the instance "iNUMBER". */
struct fed_instance {
	unsigned number;
	unsigned weight;
	unsigned zone; /* "zZONE" */
	bool is_critical;
	bool is_malformed;
	bool is_suspect;
};

struct fed_text {
	char path[32];
	char record[128];
};

static struct {
	struct synod *synod;
	struct synod_resolver *resolver;
	uint64_t revision;
	uint64_t now_ms;
} fed;

static inline uint64_t
fed_now_us(struct clock *clock)
{
	(void)clock;
	return fed.now_ms * 1000;
}

static inline uint64_t
fed_wall_ms(struct clock *clock)
{
	(void)clock;
	return 0;
}

static inline void
fed_random(struct clock *clock, void *bytes, size_t size)
{
	(void)clock;
	memset(bytes, 0x5a, size);
}

/* Nothing dispatches the handle, so only the test's events reach the resolver. */
static inline void
fed_open(const struct synod_resolver_options *options)
{
	static const struct clock_ops ops = {fed_now_us, fed_wall_ms, fed_random, NULL};
	static struct clock clock = {&ops};
	const struct synod_options handle = {.endpoints = "127.0.0.1:1", .own_loop = true};

	fed.now_ms = 1000000;
	assert_int_equal(synod_open(&handle, &fed.synod), SYNOD_OK);
	assert_int_equal(resolver_open(fed.synod, "web", options, &clock, &fed.resolver), SYNOD_OK);
}

static inline void
fed_close(void)
{
	synod_resolver_close(fed.resolver);
	synod_close(fed.synod);
}

static inline struct synod_resolver_status
fed_status(void)
{
	struct synod_resolver_status status;

	synod_resolver_status(fed.resolver, &status);
	return status;
}

static inline void
fed_format(const struct fed_instance *instance, struct fed_text *text)
{
	snprintf(text->path, sizeof text->path, FED_SERVICE "/i%06u", instance->number);
	snprintf(text->record, sizeof text->record,
	         "{\"address\":\"10.0.0.7\",\"port\":%u,\"weight\":%u,\"zone\":\"z%u\","
	         "\"state\":\"%s\"}",
	         instance->is_malformed ? 0 : 8080, instance->weight, instance->zone,
	         instance->is_critical ? "critical" : "passing");
}

static inline unsigned
fed_number_of(const char *id)
{
	return (unsigned)strtoul(id + 1, NULL, 10);
}

static inline void
fed_event(struct synod_event event)
{
	event.revision = fed.revision;
	resolver_feed_event(fed.resolver, fed.resolver->monitor.watch, &event);
}

/* Send a whole state. */
static inline void
fed_state(const struct fed_instance *instances, size_t count, unsigned brake_percent)
{
	struct synod_node *nodes = calloc(count + 1, sizeof *nodes);
	struct fed_text *texts = calloc(count + 1, sizeof *texts);

	assert_non_null(nodes);
	assert_non_null(texts);
	nodes[0] = (struct synod_node){.path = FED_SERVICE,
	                               .stat = {.kind = SYNOD_SERVICE, .mode = brake_percent}};
	nodes[0].stat.ttl_ms = brake_percent == 50; /* set explicitly */
	for (size_t i = 0; i < count; i++) {
		fed_format(&instances[i], &texts[i]);
		nodes[i + 1] = (struct synod_node){
			.path = texts[i].path,
			.data = texts[i].record,
			.size = strlen(texts[i].record),
			.stat.kind = instances[i].is_suspect ? SYNOD_SUSPECT : SYNOD_EPHEMERAL,
		};
	}
	fed.revision++;
	fed_event((struct synod_event){
		.kind = SYNOD_EVENT_STATE, .nodes = nodes, .node_count = count + 1});
	free(texts);
	free(nodes);
}

/* Send one change; a modified suspect has just expired.  MORE: the revision continues. */
static inline void
fed_change(const struct fed_instance *instance, enum synod_change_kind kind, bool more)
{
	struct fed_text text;
	struct synod_change change = {
		.revision = ++fed.revision, .path = text.path, .kind = kind, .data = text.record};

	fed_format(instance, &text);
	change.size = strlen(text.record);
	if (instance->is_suspect)
		change.cause = SYNOD_CAUSE_EXPIRED;
	else
		change.owner = 7;
	fed_event((struct synod_event){
		.kind = SYNOD_EVENT_CHANGES, .changes = &change, .change_count = 1, .more = more});
}

#endif
