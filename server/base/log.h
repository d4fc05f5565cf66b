/*
 * Logs of the server: a state change, a reason, then facts with stable keys.
 *
 *     log_info("lost leadership: no quorum for %u ms ballot=%s chosen=%lu", ...)
 *
 * One line each: time (UTC, ms), level, member name, text.  Values of nodes and
 * secrets never appear.  May be called from any thread.  The same text within
 * one second is counted, not repeated.
 */
#ifndef SHARED_LOG_H
#define SHARED_LOG_H

#include <stdbool.h>

enum log_level {
	LOG_LEVEL_ERROR,
	LOG_LEVEL_WARNING,
	LOG_LEVEL_INFO,
	LOG_LEVEL_DEBUG,
};

/* Write to FILE (opened for appending; NULL: standard error).  NAME tags every line.  SYNOD_OK,
 * SYNOD_NO_MEMORY or, with the reason in errno, SYNOD_IO; on failure the old destination stays. */
int log_open(const char *file, const char *name, enum log_level level);

/* Read the time from CLOCK instead of the machine's own: for the simulator, and tests. */
struct clock;
void log_use_clock(struct clock *clock);

/*
 * From now on a thread writes the log, so that no caller ever waits for a slow
 * or blocked destination.  What it cannot take is dropped, counted and told when
 * there is room again.  SYNOD_OK or SYNOD_NO_MEMORY.
 */
int log_start_thread(void);

/* Open the file again, after a rotation (SIGHUP).  With a thread of its own the log itself tells
 * how that went. */
int log_reopen(void);

/* Write what is left, but do not wait long for it. */
void log_close(void);

/* The error TEXT, and everything before it, is written when this returns, if that is possible
 * within half a second.  For whoever ends the process next. */
void log_last_words(const char *text);

/* Wait until all is written, at most LIMIT_MS.  Signal handlers may call it. */
bool log_flush(unsigned limit_ms);

/* Replace by '?', byte for byte, what is not UTF-8 in TEXT, what a terminal would act on, and what
 * hides or reverses text.  Names and reasons come from outside; log lines have been through this.
 */
void log_defuse(char *text);

/* 0 and *LEVEL set, or SYNOD_BAD_ARGUMENT, for "error", "warning", "info", "debug". */
int log_level_from_name(const char *name, enum log_level *level);

__attribute__((format(printf, 2, 3))) void log_write(enum log_level level, const char *format, ...);

extern enum log_level log_threshold;

#define log_at(level, ...) ((level) <= log_threshold ? log_write((level), __VA_ARGS__) : (void)0)
#define log_error(...)     log_at(LOG_LEVEL_ERROR, __VA_ARGS__)
#define log_warning(...)   log_at(LOG_LEVEL_WARNING, __VA_ARGS__)
#define log_info(...)      log_at(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_debug(...)     log_at(LOG_LEVEL_DEBUG, __VA_ARGS__)

#endif
