/*
 * One blocking HTTP request over libcurl.
 *
 * The caller resolves names, because libcurl's resolver threads cannot be interrupted.
 */
#include "client/discovery/health/http.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/discovery/health/http_transfer.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"

#define RESOLVE_SIZE (ADDRESS_HOST_MAX + 16 * ADDRESS_NUMBER_MAX)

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
		libcurl.curl_multi_wakeup(client->multi);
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
	struct http_transfer transfer;
	struct curl_slist *headers;
	struct curl_slist *resolve;
};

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
	exchange->resolve = libcurl.curl_slist_append(NULL, text);
	return exchange->resolve != NULL;
}

#define set(option, value) libcurl.curl_easy_setopt(exchange->transfer.easy, option, value)

static bool
set_up(struct exchange *exchange, const struct http_url *url, unsigned timeout_ms)
{
	char text[sizeof url->host + sizeof url->path + sizeof "https://"];

	snprintf(text, sizeof text, "%s://%s%s", url->is_secure ? "https" : "http", url->host,
	         url->path);
	exchange->headers = libcurl.curl_slist_append(NULL, "Connection: close");
	http_transfer_prepare(&exchange->transfer);
	set(CURLOPT_TIMEOUT_MS, (long)timeout_ms);
	set(CURLOPT_HTTPHEADER, exchange->headers);
	set(CURLOPT_RESOLVE, exchange->resolve);
	return exchange->headers != NULL && set(CURLOPT_URL, text) == CURLE_OK;
}

/* Until libcurl has an outcome, or the request is aborted. */
static int
perform(struct http_client *client, struct exchange *exchange)
{
	uint64_t end_ms = 0; /* of the wait for the content */
	int running = 1, left;
	CURLMsg *message;

	while (running > 0 && !is_aborted(client)) {
		uint64_t now_ms;

		if (libcurl.curl_multi_perform(exchange->multi, &running) != CURLM_OK)
			return CURLE_OUT_OF_MEMORY;
		now_ms = clock_now_ms(clock_real());
		if (end_ms == 0 && exchange->transfer.has_head)
			end_ms = now_ms + HTTP_CONTENT_WAIT_MS;
		if (end_ms != 0 && now_ms >= end_ms)
			return CURLE_OPERATION_TIMEDOUT;
		if (running > 0)
			libcurl.curl_multi_poll(exchange->multi, NULL, 0,
			                        end_ms != 0 ? (int)(end_ms - now_ms) : 1000, NULL);
	}
	if (running > 0)
		return CURLE_ABORTED_BY_CALLBACK;
	message = libcurl.curl_multi_info_read(exchange->multi, &left);
	return message != NULL ? (int)message->data.result : CURLE_OUT_OF_MEMORY;
}

static void
tear_down(struct exchange *exchange)
{
	if (exchange->transfer.easy != NULL && exchange->multi != NULL)
		libcurl.curl_multi_remove_handle(exchange->multi, exchange->transfer.easy);
	if (exchange->transfer.easy != NULL)
		libcurl.curl_easy_cleanup(exchange->transfer.easy);
	if (exchange->multi != NULL)
		libcurl.curl_multi_cleanup(exchange->multi);
	libcurl.curl_slist_free_all(exchange->headers);
	libcurl.curl_slist_free_all(exchange->resolve);
}

int
http_get(struct http_client *client, const struct http_url *url,
         const struct address_number *numbers, unsigned count, unsigned timeout_ms,
         struct http_answer *answer)
{
	struct exchange exchange = {0};
	int error;

	*answer = (struct http_answer){0};
	if (!libcurl_load()) {
		snprintf(answer->words, sizeof answer->words, LIBCURL_MISSING);
		return SYNOD_UNSUPPORTED;
	}
	exchange.multi = libcurl.curl_multi_init();
	exchange.transfer.easy = libcurl.curl_easy_init();
	if (exchange.multi == NULL || exchange.transfer.easy == NULL ||
	    !set_addresses(&exchange, url, numbers, count) || !set_up(&exchange, url, timeout_ms) ||
	    libcurl.curl_multi_add_handle(exchange.multi, exchange.transfer.easy) != CURLM_OK) {
		snprintf(answer->words, sizeof answer->words, "out of memory");
		error = SYNOD_NO_MEMORY;
	} else {
		set_multi(client, exchange.multi);
		error = http_transfer_result(&exchange.transfer, perform(client, &exchange),
		                             answer);
		set_multi(client, NULL);
	}
	tear_down(&exchange);
	return error;
}
