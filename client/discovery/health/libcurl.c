/* Loads libcurl. */
#include "client/discovery/health/libcurl.h"

#include <dlfcn.h>
#include <pthread.h>

struct libcurl libcurl;
static bool is_loaded;

static void
load(void)
{
	void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
	bool is_whole = true;

	if (library == NULL)
		library = dlopen("libcurl-gnutls.so.4", RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
	if (library == NULL)
		return;
#define FUNCTION(name)                                                                             \
	*(void **)&libcurl.name = dlsym(library, #name);                                           \
	is_whole = is_whole && libcurl.name != NULL;
	LIBCURL_FUNCTIONS
#undef FUNCTION
	is_loaded = is_whole && libcurl.curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

bool
libcurl_load(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, load);
	return is_loaded;
}
