/* Temporary: the former names of service_cache.h. */
#include "server/gateway/service_cache.h"
#define offers service_cache
#define offers_new service_cache_new
#define offers_free service_cache_free
#define offers_size service_cache_size
#define offers_tick service_cache_tick
#define offers_ask service_cache_lookup
#define offers_forget service_lookup_cancel
#define asking service_lookup
#define offers_select instances_select
#define offers_select_usable instances_select_usable
#define offers_usable instances_get_usable
