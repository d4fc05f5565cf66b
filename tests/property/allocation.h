/* Bounds how far the heap, including that of SQLite, grows during one command. */
#ifndef TESTS_PROPERTY_ALLOCATION_H
#define TESTS_PROPERTY_ALLOCATION_H

#include <stdint.h>

#define ALLOCATION_MAX (INT64_C(128) << 20)

/* Call before the first use of SQLite. */
void allocation_init(void);
/* Until allocation_end(), an allocation that exceeds the bound fails the test at once. */
void allocation_begin(void);
/* Return the peak growth in bytes. */
uint64_t allocation_end(void);

#endif
