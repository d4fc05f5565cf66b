/* Output for --json.  A document is built in memory and printed whole, so that a command that
 * fails halfway prints none of it. */
#ifndef CLIENT_CLI_JSON_H
#define CLIENT_CLI_JSON_H

#include <stdio.h>

#include "client/json/node.h"
#include "shared/base/json_writer.h"

/* Return an empty writer for standard output.  Release it with json_print() or json_fini(). */
struct json_writer json_output(void);

/* Print the document as one line and leave JSON empty. */
void json_print(struct json_writer *json);

/* The same pair for a document that the caller fills: these also open and close BRACKET. */
struct json_writer json_begin(char bracket);
void json_end(struct json_writer *json, char bracket);

/* Write the document to OUT as one line. */
void json_write_line(const struct json_writer *json, FILE *out);

#endif
