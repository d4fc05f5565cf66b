/* The times that the command line and the REST API accept for stored versions. */
#ifndef CLIENT_JSON_ISO_TIME_H
#define CLIENT_JSON_ISO_TIME_H

#include <stdint.h>

/* Parse a time such as 2027-01-31T14:00:05.250+01:00, whose seconds are optional.  With
 * ALLOWS_LOCAL, so are its zone and its time of day.  Returns false for any other TEXT. */
[[nodiscard]] bool iso_time_parse(const char *text, bool allows_local, uint64_t *unix_ms);

#endif
