/* A resolver as an object of the binding, with its streams, waits and picks. */
#include "client/binding/resolver.h"

#include "client/binding/binding.h"
#include "client/binding/encode.h"
#include "client/binding/instances.h"
#include "client/discovery/resolver.h"

/* A stream of changes, or a wait. */
struct follower {
	struct binding_object object;
	LIST_ENTRY(follower) link;
	bool is_wait;
	bool has_waiter; /* resolver_wait_end() is due */
	struct resolver_waiter waiter;
};

struct bound_resolver {
	struct binding_object object;
	struct synod_resolver *resolver;
	atomic_bool was_refused; /* at the last change; spares picks the resolver's monitor */
	pthread_mutex_t mutex;   /* over the followers */
	LIST_HEAD(, follower) followers;
};

struct bound_pick {
	struct binding_object object;
	struct synod_pick pick;
	atomic_uint outcome; /* one more than the enum synod_outcome; 0: none yet */
};

static struct bound_resolver *
parent_of(const struct binding_object *child)
{
	return (struct bound_resolver *)child->parent;
}

/* Return the error of a resolver without permission or valid credentials, or SYNOD_OK. */
static int
refusal_of(struct synod_resolver *resolver)
{
	int error = synod_resolver_problem(resolver, NULL, 0);

	return error == SYNOD_DENIED || error == SYNOD_WRONG_LOGIN || error == SYNOD_UNTRUSTED
	               ? error
	               : SYNOD_OK;
}

/* ---- the resolver ---- */

static void
on_change(void *context, struct synod_resolver *resolver)
{
	struct bound_resolver *bound = context;
	int refusal = refusal_of(resolver);
	struct follower *follower;

	atomic_store(&bound->was_refused, refusal != SYNOD_OK);
	binding_post_latest(&bound->object, BINDING_RESOLVER_CHANGED, NULL);
	pthread_mutex_lock(&bound->mutex);
	LIST_FOREACH(follower, &bound->followers, link)
	{
		if (!follower->is_wait)
			binding_post_latest(&follower->object, BINDING_RESOLVER_CHANGED, NULL);
		else if (refusal != SYNOD_OK)
			binding_finish(&follower->object, refusal, NULL, NULL);
	}
	pthread_mutex_unlock(&bound->mutex);
}

static void
close_resolver(struct binding_object *object)
{
	struct bound_resolver *bound = (struct bound_resolver *)object;

	synod_resolver_close(bound->resolver);
	pthread_mutex_destroy(&bound->mutex);
}

static const struct binding_class resolver_class = {
	.size = sizeof(struct bound_resolver),
	.close = close_resolver,
};

int
synod_binding_resolver_open(uint64_t id, uint64_t client, const char *trace, const char *service,
                            const struct synod_resolver_options *given)
{
	struct synod_resolver_options options = *given;
	struct bound_resolver *bound;
	int error = binding_new(&resolver_class, id, client, &bound);

	if (error != SYNOD_OK)
		return error;
	pthread_mutex_init(&bound->mutex, NULL);
	options.on_change = on_change;
	options.context = bound;
	synod_trace_use(trace);
	error = synod_resolver_open(bound->object.synod, service, &options, &bound->resolver);
	synod_trace_use(NULL);
	binding_unpin(&bound->object);
	return error;
}

int64_t
synod_binding_resolver_status(uint64_t id, void *buffer, size_t capacity)
{
	struct buffer out = BUFFER_EMPTY;
	struct synod_resolver_status status;
	struct bound_resolver *bound;
	int error = binding_pin(&resolver_class, id, &bound);

	if (error != SYNOD_OK)
		return -error;
	/* First, so that the counts of a loaded resolver are not from before its first state. */
	binding_put_bool(&out, resolver_is_loaded(bound->resolver));
	synod_resolver_status(bound->resolver, &status);
	binding_unpin(&bound->object);
	binding_put_bool(&out, status.is_stale);
	binding_put_bool(&out, status.brake_holds);
	binding_put_u64(&out, status.revision);
	binding_put_u64(&out, status.age_ms);
	binding_put_u64(&out, status.instances);
	binding_put_u64(&out, status.usable);
	binding_put_u64(&out, status.suspects);
	binding_put_u64(&out, status.malformed);
	binding_put_u64(&out, status.open);
	binding_put_u32(&out, (uint32_t)status.error);
	return binding_copy_out(&out, buffer, capacity);
}

int64_t
synod_binding_resolver_problem(uint64_t id, void *buffer, size_t capacity)
{
	struct buffer out = BUFFER_EMPTY;
	char message[RESOLVER_WHY_SIZE];
	struct bound_resolver *bound;
	int error = binding_pin(&resolver_class, id, &bound);

	if (error != SYNOD_OK)
		return -error;
	error = synod_resolver_problem(bound->resolver, message, sizeof message);
	binding_unpin(&bound->object);
	binding_put_u32(&out, (uint32_t)error);
	binding_put_text(&out, message);
	return binding_copy_out(&out, buffer, capacity);
}

int64_t
synod_binding_resolver_list(uint64_t id, const struct synod_filter *filter, void *buffer,
                            size_t capacity)
{
	struct buffer out = BUFFER_EMPTY;
	struct synod_instances *list = NULL;
	struct bound_resolver *bound;
	int error = binding_pin(&resolver_class, id, &bound);

	if (error != SYNOD_OK)
		return -error;
	error = refusal_of(bound->resolver);
	if (error == SYNOD_OK)
		error = synod_resolver_list(bound->resolver, filter, &list);
	binding_unpin(&bound->object);
	if (error != SYNOD_OK)
		return -error;
	binding_put_u32(&out, (uint32_t)list->count);
	for (size_t i = 0; i < list->count; i++)
		binding_put_instance(&out, list->instances[i]);
	synod_instances_free(list);
	return binding_copy_out(&out, buffer, capacity);
}

int
synod_binding_resolver_breaker(uint64_t id, const char *instance)
{
	enum synod_breaker_state state = SYNOD_BREAKER_CLOSED;
	struct bound_resolver *bound;
	int error = binding_pin(&resolver_class, id, &bound);

	if (error != SYNOD_OK)
		return -error;
	error = synod_resolver_breaker(bound->resolver, instance, &state);
	binding_unpin(&bound->object);
	return error == SYNOD_OK ? (int)state : -error;
}

/* ---- streams and waits ---- */

static void
close_follower(struct binding_object *object)
{
	struct follower *follower = (struct follower *)object;
	struct bound_resolver *bound = parent_of(object);

	if (follower->has_waiter)
		resolver_wait_end(bound->resolver, &follower->waiter);
	pthread_mutex_lock(&bound->mutex);
	LIST_REMOVE(follower, link);
	pthread_mutex_unlock(&bound->mutex);
}

static const struct binding_class follower_class = {
	.size = sizeof(struct follower),
	.parent = &resolver_class,
	.close = close_follower,
};

static int
follower_new(uint64_t id, uint64_t resolver, bool is_wait, struct follower **follower)
{
	int error = binding_new(&follower_class, id, resolver, follower);
	struct bound_resolver *bound;

	if (error != SYNOD_OK)
		return error;
	bound = parent_of(&(*follower)->object);
	(*follower)->is_wait = is_wait;
	pthread_mutex_lock(&bound->mutex);
	LIST_INSERT_HEAD(&bound->followers, *follower, link);
	pthread_mutex_unlock(&bound->mutex);
	return SYNOD_OK;
}

int
synod_binding_resolver_changes(uint64_t id, uint64_t resolver, const char *trace)
{
	struct follower *follower;
	struct synod_resolver *source;
	int error = follower_new(id, resolver, false, &follower);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	source = parent_of(&follower->object)->resolver;
	if (resolver_is_loaded(source) || refusal_of(source) != SYNOD_OK)
		error = binding_post_latest(&follower->object, BINDING_RESOLVER_CHANGED, NULL);
	binding_unpin(&follower->object);
	return error;
}

static void
on_wait_done(void *context, int error)
{
	binding_finish(context, error, NULL, NULL);
}

int
synod_binding_resolver_wait(uint64_t id, uint64_t resolver, const char *trace, size_t count)
{
	struct follower *follower;
	struct synod_resolver *source;
	int error = follower_new(id, resolver, true, &follower);

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	source = parent_of(&follower->object)->resolver;
	follower->waiter = (struct resolver_waiter){
		.count = count, .done = on_wait_done, .context = &follower->object};
	error = refusal_of(source);
	if (error == SYNOD_OK)
		error = resolver_wait_begin(source, &follower->waiter);
	follower->has_waiter = error == SYNOD_TIMEOUT;
	if (!follower->has_waiter)
		binding_finish(&follower->object, error, NULL, NULL);
	binding_unpin(&follower->object);
	return SYNOD_OK;
}

/* ---- picks ---- */

static void
close_pick(struct binding_object *object)
{
	struct bound_pick *pick = (struct bound_pick *)object;
	unsigned outcome = atomic_load(&pick->outcome);

	synod_pick_done(&pick->pick, outcome != 0 ? outcome - 1 : SYNOD_ABANDONED);
}

static const struct binding_class pick_class = {
	.size = sizeof(struct bound_pick),
	.parent = &resolver_class,
	.close = close_pick,
};

int
synod_binding_resolver_pick(uint64_t id, uint64_t resolver, const void *key, size_t key_size,
                            const char *avoid)
{
	const struct synod_pick_options options = {
		.key = key, .key_size = key_size, .avoid = avoid};
	struct bound_resolver *bound;
	struct bound_pick *pick;
	int error = binding_new(&pick_class, id, resolver, &pick);

	if (error != SYNOD_OK)
		return error;
	bound = parent_of(&pick->object);
	if (atomic_load(&bound->was_refused))
		error = refusal_of(bound->resolver);
	if (error == SYNOD_OK && key != NULL)
		error = synod_resolver_use_keys(bound->resolver);
	if (error == SYNOD_OK)
		error = synod_resolver_pick(bound->resolver, &options, &pick->pick);
	if (error != SYNOD_OK)
		binding_end(&pick->object);
	binding_unpin(&pick->object);
	return error;
}

int64_t
synod_binding_pick_instance(uint64_t id, void *buffer, size_t capacity)
{
	struct buffer out = BUFFER_EMPTY;
	struct bound_pick *pick;
	int error = binding_pin(&pick_class, id, &pick);

	if (error != SYNOD_OK)
		return -error;
	binding_put_instance(&out, pick->pick.instance);
	binding_unpin(&pick->object);
	return binding_copy_out(&out, buffer, capacity);
}

void
synod_binding_pick_done(uint64_t id, unsigned outcome)
{
	struct bound_pick *pick;
	unsigned none = 0;

	if (binding_pin(&pick_class, id, &pick) != SYNOD_OK)
		return;
	atomic_compare_exchange_strong(&pick->outcome, &none, outcome + 1);
	binding_end(&pick->object);
	binding_unpin(&pick->object);
}
