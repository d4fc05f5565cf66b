/* The libsynod client of bystanders.py, which describes its input and output. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/discovery.h"

static void
must(int error, const char *action)
{
	if (error == SYNOD_OK)
		return;
	printf("%s: %s\n", action, synod_error_name(error));
	_exit(1);
}

static void
on_log(void *name, enum synod_log_level level, const char *text)
{
	(void)level;
	fprintf(stderr, "%s: %s\n", (const char *)name, text);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)context;
	(void)watch;
	must(event->error, "watch");
	for (size_t i = 0; i < event->change_count; i++)
		printf("%.*s\n", (int)event->changes[i].size, (const char *)event->changes[i].data);
}

static void
request(struct synod *synod, struct synod_lock *lock, const char *path, const char *value)
{
	struct synod_write_options guarded = {.guard = synod_lock_guard(lock)};
	struct synod_result *result;

	must(synod_put(synod, path, value, strlen(value), &guarded, NULL), "put");
	must(synod_get(synod, path, NULL, &result), "get");
	if (strcmp(result->node.data, value) != 0)
		puts("a read returned another value");
	synod_result_free(result);
	puts(synod_lock_remaining_ms(lock) > 0 ? "ok" : "the lock is lost");
}

int
main(int argc, char **argv)
{
	char *name = argv[argc - 1], path[128], value[16384];
	struct synod_options options = {.on_log = on_log, .context = name};
	struct synod_service_options self = {.instance = {.id = name, .address = name, .port = 80}};
	struct synod_watch_options ticks = {.with_data = true, .on_event = on_event};
	struct synod_service *service;
	struct synod_watch *watch;
	struct synod_lock *lock;
	struct synod *synod;

	setlinebuf(stdout);
	snprintf(path, sizeof path, "/locks/%s", name);
	must(synod_open(&options, &synod), "open");
	must(synod_lock_acquire(synod, path, NULL, &lock), "lock");
	must(synod_service_register(synod, "bystanders", &self, &service), "register");
	must(synod_watch_open(synod, "/data/tick", &ticks, &watch), "watch");
	snprintf(path, sizeof path, "/data/%s", name);
	while (fgets(value, sizeof value, stdin) != NULL)
		request(synod, lock, path, value);
	return 0;
}
