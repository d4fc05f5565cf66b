/* Ends the process when a property is violated, and tells the parent process which one. */
#ifndef TESTS_PROPERTY_FAILURE_H
#define TESTS_PROPERTY_FAILURE_H

/* For what crosses the boundary to the library of a released version. */
#define EXPORTED __attribute__((visibility("default")))

struct failure {
	char property[32];
	char text[640];
};

/* If not NULL, a failure is stored here, in shared memory.  Otherwise it is printed and aborts. */
extern struct failure *failure_record;

EXPORTED _Noreturn void property_fail(const char *property, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
