/* What stat() shows of a file, to notice that it has changed or was replaced. */
#ifndef SHARED_BASE_FILE_TRACE_H
#define SHARED_BASE_FILE_TRACE_H

#include <stdbool.h>
#include <stdint.h>

struct file_trace {
	uint64_t device, inode, size, modified_ns, changed_ns;
};

/* All fields are zero if FILE is NULL or cannot be found. */
struct file_trace file_trace_of(const char *file);
bool file_trace_equal(struct file_trace one, struct file_trace other);

#endif
