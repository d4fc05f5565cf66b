/* Temporary. */
#include "server/gateway/http/internal.h"
