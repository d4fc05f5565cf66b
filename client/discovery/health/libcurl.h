/*
 * libcurl, loaded at run time.
 *
 * With its dependencies it takes longer to load than most programs need for all their work, and
 * most never run an HTTP check.  It is never unloaded: its TLS library does not support that, and
 * the program may use libcurl too.
 */
#ifndef CLIENT_DISCOVERY_HEALTH_LIBCURL_H
#define CLIENT_DISCOVERY_HEALTH_LIBCURL_H

#define CURL_DISABLE_TYPECHECK /* its macros call the functions by name */
#include <curl/curl.h>
#include <stdbool.h>

#define LIBCURL_MISSING "HTTP checks need libcurl: install libcurl4"

#define LIBCURL_FUNCTIONS                                                                          \
	FUNCTION(curl_global_init)                                                                 \
	FUNCTION(curl_free)                                                                        \
	FUNCTION(curl_url)                                                                         \
	FUNCTION(curl_url_set)                                                                     \
	FUNCTION(curl_url_get)                                                                     \
	FUNCTION(curl_url_cleanup)                                                                 \
	FUNCTION(curl_slist_append)                                                                \
	FUNCTION(curl_slist_free_all)                                                              \
	FUNCTION(curl_easy_init)                                                                   \
	FUNCTION(curl_easy_setopt)                                                                 \
	FUNCTION(curl_easy_getinfo)                                                                \
	FUNCTION(curl_easy_strerror)                                                               \
	FUNCTION(curl_easy_cleanup)                                                                \
	FUNCTION(curl_multi_init)                                                                  \
	FUNCTION(curl_multi_add_handle)                                                            \
	FUNCTION(curl_multi_remove_handle)                                                         \
	FUNCTION(curl_multi_perform)                                                               \
	FUNCTION(curl_multi_setopt)                                                                \
	FUNCTION(curl_multi_socket_action)                                                         \
	FUNCTION(curl_multi_poll)                                                                  \
	FUNCTION(curl_multi_wakeup)                                                                \
	FUNCTION(curl_multi_info_read)                                                             \
	FUNCTION(curl_multi_cleanup)

struct libcurl {
#define FUNCTION(name) __typeof__(&(name)) name;
	LIBCURL_FUNCTIONS
#undef FUNCTION
};

/* Valid after libcurl_load() has returned true. */
extern struct libcurl libcurl;

/* Load the library at the first call, and return whether it is available.  Thread-safe. */
bool libcurl_load(void);

#endif
