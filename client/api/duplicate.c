/* Copies of results, for blocking functions that are built on callbacks. */
#include "client/internal/recipe_support.h"
#include "client/session/result.h"

static const char *
copy_text(struct arena *arena, const char *text)
{
	return text != NULL ? arena_copy(arena, slice_of(text)) : NULL;
}

static struct synod_node
copy_node(struct arena *arena, const struct synod_node *node)
{
	struct synod_node copy = *node;

	copy.path = copy_text(arena, node->path);
	copy.data = arena_copy(arena, (struct slice){node->data, node->size});
	copy.owner = NULL; /* recipes do not ask for it */
	return copy;
}

struct synod_result *
result_duplicate(const struct synod_result *result)
{
	struct outcome *copy = outcome_new();

	if (copy == NULL)
		return NULL;
	copy->result = (struct synod_result){
		.error = result->error,
		.message = copy_text(&copy->arena, result->message),
		.revision = result->revision,
		.node = copy_node(&copy->arena, &result->node),
		.has_previous = result->has_previous,
		.previous = copy_node(&copy->arena, &result->previous),
		.deleted = result->deleted,
		.token = result->token,
		.deliveries = result->deliveries,
		.failed_index = -1,
	};
	if (!copy->arena.has_failed)
		return &copy->result;
	outcome_free(copy);
	return NULL;
}
