/* Chooses the form in which a command confirms its action. */
#include "client/cli/util/confirm.h"

#include <stdarg.h>
#include <stdlib.h>

#include "client/cli/util/memory.h"

static bool __attribute__((format(printf, 4, 0)))
print_confirmation(const struct cli *cli, bool is_quiet, struct json_writer *json,
                   const char *format, va_list arguments)
{
	char *line = NULL;

	if (cli->json) {
		json_end(json, json->text.size > 0 && json->text.bytes[0] == '[' ? ']' : '}');
	} else if (!is_quiet && format != NULL) {
		cli_print_name(must(vasprintf(&line, format, arguments) >= 0 ? line : NULL));
		putchar('\n');
		free(line);
	}
	json_fini(json);
	return !cli->json && !is_quiet;
}

bool
confirm(const struct cli *cli, struct json_writer *json, const char *format, ...)
{
	va_list arguments;
	bool wants_text;

	va_start(arguments, format);
	wants_text = print_confirmation(cli, cli->quiet, json, format, arguments);
	va_end(arguments);
	return wants_text;
}

bool
confirm_result(const struct cli *cli, struct json_writer *json, const char *format, ...)
{
	va_list arguments;
	bool wants_text;

	va_start(arguments, format);
	wants_text = print_confirmation(cli, false, json, format, arguments);
	va_end(arguments);
	return wants_text;
}

int
confirm_done(const struct cli *cli, int code, const char *format, ...)
{
	struct json_writer json;
	va_list arguments;

	if (code != 0)
		return code;
	json = json_begin('{');
	json_bool(&json, "done", true);
	va_start(arguments, format);
	print_confirmation(cli, cli->quiet, &json, format, arguments);
	va_end(arguments);
	return 0;
}

struct written_files
written_files_begin(const struct cli *cli)
{
	struct written_files files = {.cli = cli, .json = json_begin('{')};

	json_open(&files.json, "files", '[');
	return files;
}

void
written_files_add(struct written_files *files, const char *path, const char *line)
{
	files->count++;
	json_string(&files->json, NULL, path);
	if (!files->cli->json) {
		cli_print_name(line);
		putchar('\n');
	}
}

int
written_files_end(struct written_files *files, int code)
{
	json_close(&files->json, ']');
	if (code == 0 || files->count > 0)
		confirm(files->cli, &files->json, NULL);
	json_fini(&files->json);
	return code;
}
