/* Prints JSON documents, one per line. */
#include "client/cli/util/json.h"

#include <unistd.h>

#include "client/cli/util/memory.h"

struct json_writer
json_output(void)
{
	return (struct json_writer){
		.escapes_invisible = isatty(STDOUT_FILENO),
		.treats_nul_as_binary = true,
	};
}

void
json_write_line(const struct json_writer *json, FILE *out)
{
	struct slice text;

	if (json->text.failed)
		must(NULL); /* reports NO_MEMORY and exits */
	text = json_slice(json);
	fwrite(text.bytes, 1, text.size, out);
	fputc('\n', out);
}

void
json_print(struct json_writer *json)
{
	json_write_line(json, stdout);
	json_fini(json);
}

struct json_writer
json_begin(char bracket)
{
	struct json_writer json = json_output();

	json_open(&json, NULL, bracket);
	return json;
}

void
json_end(struct json_writer *json, char bracket)
{
	json_close(json, bracket);
	json_print(json);
}
