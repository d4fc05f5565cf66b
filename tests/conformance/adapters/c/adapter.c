/* Reads requests, runs each in its own thread, and writes the responses. */
#include "tests/conformance/adapters/c/adapter.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct object *objects;

/* ---- arguments and results ---- */

bool
argument_flag(const struct request *request, const char *name)
{
	return cJSON_IsTrue(cJSON_GetObjectItem(request->arguments, name));
}

uint64_t
argument_number(const struct request *request, const char *name)
{
	const cJSON *item = cJSON_GetObjectItem(request->arguments, name);

	return cJSON_IsNumber(item) ? (uint64_t)item->valuedouble : 0;
}

const char *
argument_text(const struct request *request, const char *name)
{
	const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(request->arguments, name));

	return text != NULL && text[0] != '\0' ? text : NULL;
}

size_t
argument_size(const struct request *request, const char *name)
{
	const char *text = argument_text(request, name);

	return text != NULL ? strlen(text) : 0;
}

uint64_t
argument_id(const struct request *request, const char *name)
{
	const char *text = argument_text(request, name);

	return text != NULL ? strtoull(text, NULL, 16) : 0;
}

/* cJSON would round a number of 16 digits. */
void
add_number(cJSON *object, const char *name, uint64_t number)
{
	char text[24];

	snprintf(text, sizeof text, "%" PRIu64, number);
	cJSON_AddRawToObject(object, name, text);
}

void
add_id(cJSON *object, const char *name, uint64_t id)
{
	char text[24];

	snprintf(text, sizeof text, "%016" PRIx64, id);
	add_text(object, name, id != 0 ? text : NULL);
}

void
add_text(cJSON *object, const char *name, const void *data)
{
	cJSON_AddStringToObject(object, name, data != NULL ? data : "");
}

int
respond_state(struct request *request, bool is_active, bool has_ended, int problem)
{
	cJSON_AddBoolToObject(request->response, "active", is_active);
	cJSON_AddBoolToObject(request->response, "ended", has_ended);
	add_number(request->response, "problem", (uint64_t)problem);
	return SYNOD_OK;
}

int
finish_call(struct request *request, int error, struct synod_result *result)
{
	if (result != NULL && result->message != NULL)
		snprintf(request->message, sizeof request->message, "%s", result->message);
	synod_result_free(result);
	return error;
}

/* ---- waiting for callbacks ---- */

void
adapter_notify(void)
{
	pthread_mutex_lock(&mutex);
	pthread_cond_broadcast(&changed);
	pthread_mutex_unlock(&mutex);
}

void
adapter_signal(struct object *object)
{
	object->has_news = true;
	adapter_notify();
}

int
adapter_await(const struct request *request, struct object *object)
{
	int error = SYNOD_OK;

	pthread_mutex_lock(&mutex);
	while (!object->has_news && error == SYNOD_OK) {
		if (object->is_closed || object->client->is_closed)
			error = SYNOD_CLOSED;
		else if (pthread_cond_timedwait(&changed, &mutex, &request->deadline) != 0)
			error = SYNOD_TIMEOUT;
	}
	pthread_mutex_unlock(&mutex);
	return error;
}

int
adapter_await_state(const struct request *request, enum synod_state *state)
{
	struct object *object = request->on;
	int error = SYNOD_OK;

	pthread_mutex_lock(&mutex);
	while (object->next_state == object->client->state_count && error == SYNOD_OK) {
		if (object->is_closed || object->client->is_closed)
			error = SYNOD_CLOSED;
		else if (pthread_cond_timedwait(&changed, &mutex, &request->deadline) != 0)
			error = SYNOD_TIMEOUT;
	}
	if (error == SYNOD_OK)
		*state = object->client->states[object->next_state++ % STATES_MAX];
	pthread_mutex_unlock(&mutex);
	return error;
}

void
adapter_await_reader(struct object *object)
{
	pthread_mutex_lock(&mutex);
	while (object->is_reading)
		pthread_cond_wait(&changed, &mutex);
	pthread_mutex_unlock(&mutex);
}

/* ---- requests ---- */

static struct object *
find_object(uint64_t id)
{
	struct object *object;

	pthread_mutex_lock(&mutex);
	for (object = objects; object != NULL && object->id != id; object = object->next)
		continue;
	pthread_mutex_unlock(&mutex);
	return object;
}

static struct object *
add_object(const struct request *request, enum kind kind)
{
	struct object *object = calloc(1, sizeof *object);

	if (object == NULL)
		abort();
	object->id = argument_number(request, "id");
	object->kind = kind;
	object->client = request->on != NULL ? request->on : object;
	object->synod = object->client->synod;
	pthread_mutex_lock(&mutex);
	object->next = objects;
	objects = object;
	pthread_mutex_unlock(&mutex);
	return object;
}

static const struct operation *
find_operation(const char *name, enum kind on)
{
	const struct operation *const tables[] = {node_operations,      lock_operations,
	                                          discovery_operations, cache_operations,
	                                          queue_operations,     NULL};

	for (size_t i = 0; tables[i] != NULL && name != NULL; i++)
		for (const struct operation *row = tables[i]; row->name != NULL; row++)
			if (row->on == on && strcmp(row->name, name) == 0)
				return row;
	return NULL;
}

/* Keep the client of OBJECT valid, and with it OBJECT's handle, until synod_leave(). */
static int
enter(const struct object *object)
{
	int error;

	pthread_mutex_lock(&mutex);
	error = object->client->is_closed ? SYNOD_CLOSED : synod_enter(object->synod);
	pthread_mutex_unlock(&mutex);
	return error;
}

static int
run(struct request *request)
{
	struct object *on = request->on;
	const struct operation *operation =
		find_operation(argument_text(request, "op"), on != NULL ? on->kind : KIND_NONE);
	bool is_close;
	int error;

	if (operation == NULL)
		return SYNOD_UNSUPPORTED;
	if (operation->creates != KIND_NONE)
		request->created = add_object(request, operation->creates);
	is_close = strcmp(operation->name, "close") == 0;
	if (on == NULL || (is_close && on->kind == KIND_CLIENT))
		return operation->run(request);
	error = enter(on);
	if (error != SYNOD_OK && strcmp(operation->name, "state") == 0)
		return respond_state(request, false, true, error);
	if (error != SYNOD_OK)
		return error;
	error = operation->run(request);
	synod_leave(on->synod);
	return error;
}

static void
respond(struct request *request, int error)
{
	char *line;

	add_number(request->response, "id", argument_number(request, "id"));
	if (error != SYNOD_OK) {
		add_number(request->response, "error", (uint64_t)error);
		add_text(request->response, "message",
		         request->message[0] != '\0' ? request->message : synod_error_text(error));
	}
	line = cJSON_PrintUnformatted(request->response);
	flockfile(stdout);
	puts(line);
	fflush(stdout);
	funlockfile(stdout);
	free(line);
}

static void *
serve(void *arguments)
{
	struct request request = {.arguments = arguments, .response = cJSON_CreateObject()};
	uint64_t nanoseconds;

	request.on = find_object(argument_number(&request, "on"));
	request.timeout_ms = (unsigned)argument_number(&request, "timeout_ms");
	clock_gettime(CLOCK_REALTIME, &request.deadline);
	nanoseconds = (uint64_t)request.deadline.tv_nsec + request.timeout_ms * UINT64_C(1000000);
	request.deadline.tv_sec += (time_t)(nanoseconds / 1000000000);
	request.deadline.tv_nsec = (long)(nanoseconds % 1000000000);
	respond(&request, run(&request));
	cJSON_Delete(request.response);
	cJSON_Delete(request.arguments);
	return NULL;
}

int
main(void)
{
	char *line = NULL;
	size_t capacity = 0;

	while (getline(&line, &capacity, stdin) > 0) {
		cJSON *arguments = cJSON_Parse(line);
		pthread_t thread;

		if (arguments == NULL || pthread_create(&thread, NULL, serve, arguments) != 0) {
			fprintf(stderr, "cannot run the request %s", line);
			_exit(1);
		}
		pthread_detach(thread);
	}
	_exit(0); /* other threads may still be in the library */
}
