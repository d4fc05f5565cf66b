/* The metrics of the health checker last as long as the process. */
#include "server/base/checker_metrics.h"

struct checker_metrics checker_metrics;
