/* The arguments of operations, as their rows in shared/protocol/ops.def have them. */
#ifndef SHARED_ARGUMENTS_H
#define SHARED_ARGUMENTS_H

#include "shared/protocol/fields.h"
#include "shared/protocol/protocol.h"

/* How many there are at most, and how many arguments_encode() appends for OPERATION. */
uint32_t arguments_count(const struct op_row *row);
uint32_t arguments_present(const struct op_row *row, const struct operation *operation);

/* Append each as one element. */
void arguments_encode(struct buffer *out, const struct op_row *row,
                      const struct operation *operation);

/* Read them out of FIELDS; those that are missing become zero or absent. */
void arguments_read(struct fields *fields, const struct op_row *row, struct operation *operation);

/* SYNOD_OK, BAD_ARGUMENT for a number out of its bounds, or what path_check() says; then *WHY gets
 * a static text. */
int arguments_check(const struct op_row *row, const struct operation *operation, const char **why);

#endif
