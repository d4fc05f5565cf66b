/* Temporary: linked only while rest/metrics.c needs it. */
#include "server/gateway/http/internal.h"

const char *consul_route_name(unsigned row, unsigned *methods) { *methods = row; return NULL; }
