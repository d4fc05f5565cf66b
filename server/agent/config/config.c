/* Reads the files of a directory, and completes their definitions with Consul's defaults. */
#include "server/agent/config/config.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/agent/config/schema.h"
#include "shared/base/array.h"
#include "shared/base/text.h"

#define FILES_MIB_MAX 8 /* of all files together */
#define READ_SIZE     65536

/* Return the string NAME of OBJECT, or FALLBACK if it is absent or empty. */
static const char *
string_or(const cJSON *object, const char *name, const char *fallback)
{
	const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(object, name));

	return text != NULL && text[0] != '\0' ? text : fallback;
}

static char *
copy_optional(const char *text)
{
	return text != NULL ? check_strdup(text) : NULL;
}

/* Remove the lists PLURAL and SINGULAR from OBJECT, and join them in the order in which Consul
 * numbers checks. */
static cJSON *
detach_lists(cJSON *object, const char *plural, const char *singular)
{
	const char *names[] = {plural, singular};
	cJSON *all = cJSON_CreateArray();

	CHECK(all != NULL);
	for (size_t i = 0; i < 2; i++) {
		cJSON *list = cJSON_DetachItemFromObject(object, names[i]);

		while (list != NULL && list->child != NULL)
			cJSON_AddItemToArray(all, cJSON_DetachItemFromArray(list, 0));
		cJSON_Delete(list);
	}
	return all;
}

static void
complete_service(cJSON *service)
{
	cJSON *checks = detach_lists(service, "Checks", "Check"), *check;
	cJSON *weights = cJSON_GetObjectItem(service, "Weights");

	CHECK(cJSON_AddItemToObject(service, "Checks", checks));
	cJSON_ArrayForEach(check, checks)
	{
		cJSON_DeleteItemFromObject(check, "Token");
		cJSON_DeleteItemFromObject(check, "ServiceID");
		if (cJSON_HasObjectItem(check, "ID"))
			CHECK(cJSON_AddItemToObject(check, "CheckID",
			                            cJSON_DetachItemFromObject(check, "ID")));
	}
	if (weights != NULL && !cJSON_HasObjectItem(weights, "Passing"))
		CHECK(cJSON_AddNumberToObject(weights, "Passing", 1) != NULL);
	if (weights != NULL && !cJSON_HasObjectItem(weights, "Warning"))
		CHECK(cJSON_AddNumberToObject(weights, "Warning", 1) != NULL);
}

/* Set the string NAME to that of OTHER if it is absent or empty. */
static void
default_to(cJSON *body, const char *name, const char *other)
{
	if (string_or(body, name, NULL) != NULL)
		return;
	cJSON_DeleteItemFromObject(body, name);
	CHECK(cJSON_AddStringToObject(body, name, string_or(body, other, "")) != NULL);
}

/* Move the definitions from LIST, which is freed, to CONFIG. */
static void
add_definitions(struct config_reader *reader, enum agent_definition_kind kind, cJSON *list,
                const char *token, struct agent_config *config)
{
	while (list->child != NULL && reader->error[0] == '\0') {
		cJSON *body = cJSON_DetachItemFromArray(list, 0);
		char *origin = check_strdup(string_or(body, SCHEMA_ORIGIN, ""));

		ARRAY_RESERVE(config->definitions, config->capacity, config->count + 1);
		config->definitions[config->count++] = (struct agent_definition){
			kind, body, copy_optional(string_or(body, "Token", token)), origin};
		cJSON_DeleteItemFromObject(body, SCHEMA_ORIGIN);
		cJSON_DeleteItemFromObject(body, "Token");
		default_to(body, "ID", "Name");
		if (kind == AGENT_DEFINITION_SERVICE)
			complete_service(body);
		else
			default_to(body, "Name", "ID");
		if (string_or(body, "Name", NULL) == NULL)
			config_reader_fail(reader, "%s: the definition has no name", origin);
	}
	cJSON_Delete(list);
}

static int
compare_definitions(const void *left, const void *right)
{
	const struct agent_definition *a = left, *b = right;

	return a->kind != b->kind
	               ? (int)a->kind - (int)b->kind
	               : strcmp(string_or(a->body, "ID", ""), string_or(b->body, "ID", ""));
}

static void
refuse_duplicates(struct config_reader *reader, struct agent_config *config)
{
	struct agent_definition *all = config->definitions;

	if (config->count > 0)
		qsort(all, config->count, sizeof *all, compare_definitions);
	for (size_t i = 1; i < config->count; i++)
		if (compare_definitions(&all[i - 1], &all[i]) == 0)
			config_reader_fail(reader,
			                   "%s: the ID '%.64s' is also defined at %s: remove one, "
			                   "or give it another 'id'",
			                   all[i].origin, string_or(all[i].body, "ID", ""),
			                   all[i - 1].origin);
}

static struct config_reader
reader_start(char *error)
{
	struct config_reader reader = {NULL, cJSON_CreateObject(), cJSON_CreateObject(), error};

	CHECK(cJSON_AddObjectToObject(reader.settings, "NodeMeta") != NULL);
	error[0] = '\0';
	return reader;
}

static bool
reader_finish(struct config_reader *reader, struct agent_config *config)
{
	cJSON *settings = reader->settings;
	const cJSON *tokens = cJSON_GetObjectItem(cJSON_GetObjectItem(settings, "ACL"), "Tokens");
	const char *fallback = string_or(tokens, "Default", string_or(settings, "ACLToken", NULL));
	const char *token = string_or(tokens, "ConfigFileServiceRegistration", fallback);

	*config = (struct agent_config){
		.node_meta = cJSON_DetachItemFromObject(settings, "NodeMeta"),
		.node_name = copy_optional(string_or(settings, "NodeName", NULL)),
		.agent_token = copy_optional(
			string_or(tokens, "Agent", string_or(settings, "ACLAgentToken", fallback))),
		.others = reader->others,
	};
	add_definitions(reader, AGENT_DEFINITION_SERVICE,
	                detach_lists(settings, "Services", "Service"), token, config);
	add_definitions(reader, AGENT_DEFINITION_CHECK, detach_lists(settings, "Checks", "Check"),
	                token, config);
	refuse_duplicates(reader, config);
	cJSON_Delete(settings);
	if (reader->error[0] != '\0')
		agent_config_fini(config);
	return reader->error[0] == '\0';
}

static bool
has_extension(const char *name, const char *extension)
{
	const char *dot = strrchr(name, '.');

	return dot != NULL && strcasecmp(dot, extension) == 0;
}

static void
merge_contents(struct config_reader *reader, const char *path, struct slice contents)
{
	struct hcl_error error;
	struct hcl_value *file = hcl_parse(contents, has_extension(path, ".json"), &error);

	reader->path = path;
	if (file != NULL)
		schema_merge(reader, file);
	else if (error.line == 0)
		config_reader_fail(reader, "%.400s: %s", path, error.text);
	else
		config_reader_fail(reader, "%.400s:%u: %s", path, error.line, error.text);
	hcl_free(file);
}

/* Return false, with errno, if reading fails.  Stop once CONTENTS exceed SIZE_MAX_BYTES. */
static bool
read_contents(int fd, size_t size_max_bytes, struct buffer *contents)
{
	while (contents->size <= size_max_bytes) {
		uint8_t *space = buffer_reserve(contents, READ_SIZE);
		ssize_t size = space != NULL ? read(fd, space, READ_SIZE) : -1;

		if (size <= 0)
			return size == 0;
		contents->size += (size_t)size;
	}
	return true;
}

static void
merge_file(struct config_reader *reader, const char *path, size_t *remaining_bytes)
{
	struct buffer contents = BUFFER_EMPTY;
	struct stat status;
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

	if (fd < 0 || fstat(fd, &status) != 0 ||
	    (S_ISREG(status.st_mode) && !read_contents(fd, *remaining_bytes, &contents))) {
		config_reader_fail(reader, "%.400s: cannot read the file: %s", path,
		                   strerror(errno));
	} else if (contents.size > *remaining_bytes) {
		config_reader_fail(reader, "%.400s: the directory's files exceed %d MiB", path,
		                   FILES_MIB_MAX);
	} else if (S_ISREG(status.st_mode)) {
		*remaining_bytes -= contents.size;
		merge_contents(reader, path, buffer_slice(&contents));
	}
	if (fd >= 0)
		close(fd);
	buffer_fini(&contents);
}

/* Emacs leaves .#NAME beside a file, and macOS leaves ._NAME. */
static int
is_configuration(const struct dirent *entry)
{
	const char *name = entry->d_name;

	return (has_extension(name, ".json") || has_extension(name, ".hcl")) &&
	       strncmp(name, ".#", 2) != 0 && strncmp(name, "._", 2) != 0;
}

bool
agent_config_read(const char *directory, struct agent_config *config,
                  char error[AGENT_CONFIG_ERROR_SIZE])
{
	struct config_reader reader = reader_start(error);
	size_t remaining_bytes = (size_t)FILES_MIB_MAX << 20;
	struct dirent **entries = NULL;
	int count = scandir(directory, &entries, is_configuration, alphasort);

	if (count < 0 && errno == ENOTDIR)
		merge_file(&reader, directory, &remaining_bytes);
	else if (count < 0)
		config_reader_fail(&reader, "%.400s: cannot read the directory: %s", directory,
		                   strerror(errno));
	for (int i = 0; i < count; i++) {
		char *path;

		CHECK(asprintf(&path, "%s/%s", directory, entries[i]->d_name) >= 0);
		if (error[0] == '\0')
			merge_file(&reader, path, &remaining_bytes);
		free(path);
		free(entries[i]);
	}
	free(entries);
	return reader_finish(&reader, config);
}

bool
agent_config_parse(const char *path, struct slice contents, struct agent_config *config,
                   char error[AGENT_CONFIG_ERROR_SIZE])
{
	struct config_reader reader = reader_start(error);

	merge_contents(&reader, path, contents);
	return reader_finish(&reader, config);
}

void
agent_config_fini(struct agent_config *config)
{
	for (size_t i = 0; i < config->count; i++) {
		cJSON_Delete(config->definitions[i].body);
		text_erase(config->definitions[i].token);
		free(config->definitions[i].origin);
	}
	free(config->definitions);
	cJSON_Delete(config->node_meta);
	cJSON_Delete(config->others);
	free(config->node_name);
	text_erase(config->agent_token);
	*config = (struct agent_config){0};
}
