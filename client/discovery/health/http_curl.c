/*
 * One HTTP request over libcurl.
 *
 * The library is loaded with the first request: with all that it needs it would cost
 * every program that links us more time to start than the rest of its work takes, and
 * most never ask for a URL.  It is never unloaded, because the TLS library behind it
 * is not made for that, and its own state is shared with a host that uses it too.
 *
 * Names have been looked up before: libcurl's threads for that cannot be broken off.
 */
#include "client/discovery/health/http.h"

#define CURL_DISABLE_TYPECHECK /* its macros want to call the functions by their names */
#include <curl/curl.h>
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/clock.h"
#include "shared/base/error.h"

#define HEAD_SIZE_MAX (1024 * 1024) /* of all heads of an answer, interim ones included */
#define RESOLVE_SIZE  (ADDRESS_HOST_MAX + 16 * ADDRESS_NUMBER_MAX)

/* ---- the library ---- */

#define FUNCTIONS                                                                                  \
	FUNCTION(curl_global_init)                                                                 \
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
	FUNCTION(curl_multi_poll)                                                                  \
	FUNCTION(curl_multi_wakeup)                                                                \
	FUNCTION(curl_multi_info_read)                                                             \
	FUNCTION(curl_multi_cleanup)

static struct {
#define FUNCTION(name) __typeof__(&(name)) name;
	FUNCTIONS
#undef FUNCTION
	bool is_ready;
} curl;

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
	*(void **)&curl.name = dlsym(library, #name);                                              \
	is_whole = is_whole && curl.name != NULL;
	FUNCTIONS
#undef FUNCTION
	curl.is_ready = is_whole && curl.curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

static bool
is_loaded(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, load);
	return curl.is_ready;
}

/* ---- the client ---- */

struct http_client {
	pthread_mutex_t mutex;
	CURLM *multi; /* while a request goes on */
	bool is_aborted;
};

struct http_client *
http_client_new(void)
{
	struct http_client *client = calloc(1, sizeof *client);

	if (client != NULL)
		pthread_mutex_init(&client->mutex, NULL);
	return client;
}

void
http_client_free(struct http_client *client)
{
	if (client == NULL)
		return;
	pthread_mutex_destroy(&client->mutex);
	free(client);
}

void
http_client_abort(struct http_client *client)
{
	pthread_mutex_lock(&client->mutex);
	client->is_aborted = true;
	if (client->multi != NULL)
		curl.curl_multi_wakeup(client->multi);
	pthread_mutex_unlock(&client->mutex);
}

static bool
is_aborted(struct http_client *client)
{
	bool is;

	pthread_mutex_lock(&client->mutex);
	is = client->is_aborted;
	pthread_mutex_unlock(&client->mutex);
	return is;
}

static void
set_multi(struct http_client *client, CURLM *multi)
{
	pthread_mutex_lock(&client->mutex);
	client->multi = multi;
	pthread_mutex_unlock(&client->mutex);
}

/* ---- an exchange ---- */

struct exchange {
	CURLM *multi;
	CURL *easy;
	struct curl_slist *headers;
	struct curl_slist *resolve;
	uint64_t deadline_ms;
	size_t head_size;
	size_t content_size;
	bool has_head;   /* the last one to its end */
	bool has_enough; /* the content exceeds its bound: the status is what counts */
	char words[HTTP_WORDS_MAX + 1];
};

/* "HTTP/1.1 200 OK": what stands behind the number. */
static void
take_words(struct exchange *exchange, const char *line, size_t size)
{
	const char *end = line + size;
	const char *at = memchr(line, ' ', size);

	while (at != NULL && at < end && *at == ' ')
		at++;
	at = at != NULL ? memchr(at, ' ', (size_t)(end - at)) : NULL;
	exchange->words[0] = '\0';
	if (at == NULL)
		return;
	at++;
	while (end > at && (end[-1] == '\r' || end[-1] == '\n'))
		end--;
	snprintf(exchange->words, sizeof exchange->words, "%.*s", (int)(end - at), at);
}

static size_t
on_header(char *line, size_t one, size_t size, void *context)
{
	struct exchange *exchange = context;

	(void)one;
	exchange->head_size += size;
	if (exchange->head_size > HEAD_SIZE_MAX)
		return 0;
	if (size > 5 && memcmp(line, "HTTP/", 5) == 0)
		take_words(exchange, line, size);
	exchange->has_head = line[0] == '\r' || line[0] == '\n';
	return size;
}

static size_t
on_content(char *bytes, size_t one, size_t size, void *context)
{
	struct exchange *exchange = context;

	(void)bytes;
	(void)one;
	exchange->content_size += size;
	exchange->has_enough = exchange->content_size > HTTP_CONTENT_MAX;
	return exchange->has_enough ? 0 : size;
}

/* "+HOST:PORT:ADDRESS,ADDRESS": libcurl asks nobody, and tries them as it tries a name's. */
static bool
set_addresses(struct exchange *exchange, const struct http_url *url,
              const struct address_number *numbers, unsigned count)
{
	char text[RESOLVE_SIZE];
	int length;

	/* A numeric host needs no entry, and libcurl cannot parse one for an IPv6 address. */
	if (url->address.is_number)
		return true;
	length = snprintf(text, sizeof text, "%s:%s:", url->address.host, url->address.port);
	for (unsigned i = 0; i < count && length < (int)sizeof text; i++) {
		int host = (int)(strrchr(numbers[i].text, ':') - numbers[i].text);

		length += snprintf(text + length, sizeof text - (size_t)length, "%s%.*s",
		                   i > 0 ? "," : "", host, numbers[i].text);
	}
	exchange->resolve = curl.curl_slist_append(NULL, text);
	return exchange->resolve != NULL;
}

#define set(option, value) curl.curl_easy_setopt(exchange->easy, option, value)

static bool
set_up(struct exchange *exchange, const struct http_url *url, unsigned timeout_ms)
{
	char text[sizeof url->host + sizeof url->path + sizeof "https://"];

	snprintf(text, sizeof text, "%s://%s%s", url->is_secure ? "https" : "http", url->host,
	         url->path);
	exchange->headers = curl.curl_slist_append(NULL, "Connection: close");
	set(CURLOPT_NOSIGNAL, 1L);
	set(CURLOPT_PROXY, ""); /* whatever the environment says: the instance itself is meant */
	set(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	set(CURLOPT_TIMEOUT_MS, (long)timeout_ms);
	set(CURLOPT_HTTPHEADER, exchange->headers);
	set(CURLOPT_USERAGENT, "synod-check");
	set(CURLOPT_RESOLVE, exchange->resolve);
	set(CURLOPT_HEADERFUNCTION, on_header);
	set(CURLOPT_HEADERDATA, exchange);
	set(CURLOPT_WRITEFUNCTION, on_content);
	set(CURLOPT_WRITEDATA, exchange);
	return exchange->headers != NULL && set(CURLOPT_URL, text) == CURLE_OK;
}

/* Until libcurl has an outcome, or -1: the request was aborted. */
static int
perform(struct http_client *client, struct exchange *exchange)
{
	int running = 1, left;
	CURLMsg *message;

	while (running > 0 && !is_aborted(client)) {
		if (curl.curl_multi_perform(exchange->multi, &running) != CURLM_OK)
			return CURLE_OUT_OF_MEMORY;
		if (running > 0)
			curl.curl_multi_poll(exchange->multi, NULL, 0, 1000, NULL);
	}
	if (running > 0)
		return -1;
	message = curl.curl_multi_info_read(exchange->multi, &left);
	return message != NULL ? (int)message->data.result : CURLE_OUT_OF_MEMORY;
}

/* ---- outcomes ---- */

#define MALFORMED "malformed HTTP response"
#define CUT_SHORT "truncated HTTP response"
#define TOO_LONG  "the response headers are too long"

static int
fail(struct http_answer *answer, int error, const char *words)
{
	snprintf(answer->words, sizeof answer->words, "%s", words);
	if (answer->words[0] >= 'A' && answer->words[0] <= 'Z' && answer->words[1] >= 'a')
		answer->words[0] = (char)(answer->words[0] - 'A' + 'a');
	return error;
}

static int
fail_to_connect(struct exchange *exchange, struct http_answer *answer)
{
	long system_error = 0;

	curl.curl_easy_getinfo(exchange->easy, CURLINFO_OS_ERRNO, &system_error);
	return fail(answer, SYNOD_IO,
	            system_error != 0 ? strerrordesc_np((int)system_error) : "cannot connect");
}

static int
judge(struct exchange *exchange, int result, struct http_answer *answer)
{
	long status = 0;

	curl.curl_easy_getinfo(exchange->easy, CURLINFO_RESPONSE_CODE, &status);
	if (result == CURLE_WRITE_ERROR && exchange->has_enough)
		result = CURLE_OK;
	switch (result) {
	case -1: return fail(answer, SYNOD_CLOSED, "aborted");
	case CURLE_OK: break;
	case CURLE_OPERATION_TIMEDOUT: return fail(answer, SYNOD_TIMEOUT, "timed out");
	case CURLE_OUT_OF_MEMORY: /* it also says so of a line that is too long */
		if (exchange->head_size > 0)
			return fail(answer, SYNOD_BAD_MESSAGE, TOO_LONG);
		return fail(answer, SYNOD_NO_MEMORY, "out of memory");
	case CURLE_COULDNT_CONNECT: return fail_to_connect(exchange, answer);
	case CURLE_PEER_FAILED_VERIFICATION:
	case CURLE_SSL_CONNECT_ERROR:
	case CURLE_SEND_ERROR:
		return fail(answer, SYNOD_IO, curl.curl_easy_strerror((CURLcode)result));
	case CURLE_WRITE_ERROR: return fail(answer, SYNOD_BAD_MESSAGE, TOO_LONG);
	case CURLE_PARTIAL_FILE:
	case CURLE_GOT_NOTHING:
	case CURLE_RECV_ERROR: return fail(answer, SYNOD_BAD_MESSAGE, CUT_SHORT);
	default: return fail(answer, SYNOD_BAD_MESSAGE, MALFORMED);
	}
	if (!exchange->has_head)
		return fail(answer, SYNOD_BAD_MESSAGE, CUT_SHORT);
	if (status < 100 || status > 999)
		return fail(answer, SYNOD_BAD_MESSAGE, MALFORMED);
	answer->status = (unsigned)status;
	snprintf(answer->words, sizeof answer->words, "%s", exchange->words);
	return SYNOD_OK;
}

/* Where the answer sends us, if it does. */
static void
take_redirection(struct exchange *exchange, struct http_answer *answer)
{
	const char *location = NULL;

	curl.curl_easy_getinfo(exchange->easy, CURLINFO_REDIRECT_URL, &location);
	if (location != NULL && strlen(location) < sizeof answer->location)
		snprintf(answer->location, sizeof answer->location, "%s", location);
}

static void
tear_down(struct exchange *exchange)
{
	if (exchange->easy != NULL && exchange->multi != NULL)
		curl.curl_multi_remove_handle(exchange->multi, exchange->easy);
	if (exchange->easy != NULL)
		curl.curl_easy_cleanup(exchange->easy);
	if (exchange->multi != NULL)
		curl.curl_multi_cleanup(exchange->multi);
	curl.curl_slist_free_all(exchange->headers);
	curl.curl_slist_free_all(exchange->resolve);
}

int
http_get(struct http_client *client, const struct http_url *url,
         const struct address_number *numbers, unsigned count, unsigned timeout_ms,
         struct http_answer *answer)
{
	struct exchange exchange = {0};
	int error;

	*answer = (struct http_answer){0};
	if (!is_loaded())
		return fail(answer, SYNOD_UNSUPPORTED,
		            "HTTP checks need libcurl: install libcurl4");
	exchange.multi = curl.curl_multi_init();
	exchange.easy = curl.curl_easy_init();
	if (exchange.multi == NULL || exchange.easy == NULL ||
	    !set_addresses(&exchange, url, numbers, count) || !set_up(&exchange, url, timeout_ms) ||
	    curl.curl_multi_add_handle(exchange.multi, exchange.easy) != CURLM_OK) {
		error = fail(answer, SYNOD_NO_MEMORY, "out of memory");
	} else {
		set_multi(client, exchange.multi);
		error = judge(&exchange, perform(client, &exchange), answer);
		set_multi(client, NULL);
	}
	if (error == SYNOD_OK)
		take_redirection(&exchange, answer);
	tear_down(&exchange);
	return error;
}
