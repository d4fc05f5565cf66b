/* /v1/users: users, tokens and roles, without any secret. */
#include <string.h>

#include "server/gateway/rest/access_reader.h"
#include "server/gateway/rest/rest.h"
#include "shared/protocol/access.h"

static void
write_user(struct access_reader *reader, const char *parent, const struct synod_node *node,
           void *context)
{
	(void)parent;
	(void)context;
	json_open(&reader->json, NULL, '{');
	json_string(&reader->json, "name", node->path);
	json_bool(&reader->json, "has_password", node->stat.children > 0);
	json_close(&reader->json, '}');
}

/* The node is named by the token's hash.  Its data is the user, and a note after the first line. */
static void
write_token(struct access_reader *reader, const char *parent, const struct synod_node *node,
            void *context)
{
	struct json_writer *json = &reader->json;
	const char *text = node->data != NULL ? node->data : "";
	size_t size = strcspn(text, "\n");

	(void)parent;
	(void)context;
	json_open(json, NULL, '{');
	json_string(json, "id", node->path);
	json_string_slice(json, "user", (struct slice){(const uint8_t *)text, size});
	json_string(json, "note", text[size] != '\0' ? text + size + 1 : NULL);
	json_number(json, "created_ms", node->stat.created_ms);
	if (node->stat.kind == SYNOD_TTL)
		json_number(json, "ends_ms", node->stat.modified_ms + node->stat.ttl_ms);
	json_close(json, '}');
}

static void
write_name(struct access_reader *reader, const char *parent, const struct synod_node *node,
           void *context)
{
	(void)parent;
	(void)context;
	json_string(&reader->json, NULL, node->path);
}

static void
write_role(struct access_reader *reader, const char *parent, const struct synod_node *node,
           void *context)
{
	(void)context;
	json_open(&reader->json, NULL, '{');
	json_string(&reader->json, "name", node->path);
	json_open(&reader->json, "users", '[');
	access_reader_each(reader, parent, node->path, write_name, NULL);
	json_close(&reader->json, ']');
	json_close(&reader->json, '}');
}

/* The fields have the names of the nodes. */
static void
write_list(struct access_reader *reader, const char *name, access_visitor *write_item)
{
	json_open(&reader->json, name, '[');
	access_reader_each(reader, ACCESS_PATH, name, write_item, NULL);
	json_close(&reader->json, ']');
}

static void
write_accounts(struct access_reader *reader)
{
	write_list(reader, "users", write_user);
	write_list(reader, "tokens", write_token);
	write_list(reader, "roles", write_role);
}

void
users_get(struct exchange *exchange)
{
	access_reader_run(exchange, users_get, write_accounts);
}
