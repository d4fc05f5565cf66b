/* Reloads the agent's files.  A thread reads them, so a hung disk delays only the reload. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/agent/registry/state.h"
#include "server/base/log.h"
#include "shared/base/check.h"

struct reload {
	struct agent *agent;
	pthread_t thread;
	struct loop_task task;
	bool has_thread; /* until it is joined; the rest is the thread's meanwhile */
	struct agent_config config;
	bool is_valid;
	char why[AGENT_WHY_SIZE];
};

static void *
read_files(void *context)
{
	struct reload *reload = context;
	const char *directory = reload->agent->config_dir;

	reload->is_valid =
		directory == NULL || agent_config_read(directory, &reload->config, reload->why);
	reload->agent->read_option_files();
	event_loop_post(&reload->agent->loop, &reload->task);
	return NULL;
}

static void
join(void *context)
{
	struct registry *registry = context;
	struct reload *reload = registry->files.reload;

	if (reload->has_thread)
		pthread_join(reload->thread, NULL);
	reload->has_thread = false;
	event_loop_unpost(&registry->agent->loop, &reload->task);
	registry->review_ms = 0;
}

void
reload_close(struct registry *registry)
{
	if (registry->files.reload == NULL)
		return;
	join(registry);
	agent_config_fini(&registry->files.reload->config);
	free(registry->files.reload);
	registry->files.reload = NULL;
}

static void
start(struct registry *registry)
{
	struct reload *reload = registry->files.reload = check_malloc(sizeof *reload);

	*reload = (struct reload){.agent = registry->agent,
	                          .task = {.run = join, .context = registry}};
	registry->files.is_reload_due = false;
	int error = pthread_create(&reload->thread, NULL, read_files, reload);

	reload->has_thread = error == 0;
	if (error != 0)
		snprintf(reload->why, AGENT_WHY_SIZE, "the reload: %s", strerror(error));
}

static void
finish(struct registry *registry)
{
	struct reload *reload = registry->files.reload;
	bool is_valid = reload->is_valid && files_apply(registry, &reload->config, reload->why);

	if (is_valid)
		reload->why[0] = '\0';
	registry->agent->on_files_read(is_valid ? &reload->config : NULL, reload->why);
	files_lend_token(registry);
	if (is_valid)
		log_info("reloaded the configuration: definitions=%zu", reload->config.count);
	else
		log_error("keeping the previous configuration: %s", reload->why);
	if (requests_is_reloading(registry) && !registry->files.is_reload_due) {
		memcpy(registry->requests.error, reload->why, AGENT_WHY_SIZE);
		registry->store.due_ms = 0;
	}
	reload_close(registry);
}

bool
reload_is_pending(const struct registry *registry)
{
	return registry->files.is_reload_due || registry->files.reload != NULL;
}

bool
reload_has_step(const struct registry *registry)
{
	const struct reload *reload = registry->files.reload;

	return reload != NULL ? !reload->has_thread : registry->files.is_reload_due;
}

void
reload_step(struct registry *registry)
{
	if (registry->files.reload == NULL)
		start(registry);
	else
		finish(registry);
}
