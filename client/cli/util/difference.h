/* Shows how two values differ. */
#ifndef CLIENT_CLI_DIFFERENCE_H
#define CLIENT_CLI_DIFFERENCE_H

#include "shared/base/buffer.h"

/* Print both values, escaped, without the lines that they share at the start and at the end. */
void difference_print(struct slice old, struct slice new);

#endif
