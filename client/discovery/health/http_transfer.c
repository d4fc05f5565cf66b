/* Reads the response of a check's HTTP request, and describes its failures. */
#include "client/discovery/health/http_transfer.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "shared/base/error.h"

#define HEAD_SIZE_MAX (1024UL * 1024) /* of all heads of a response, interim ones included */

/* "HTTP/1.1 200 OK": what stands behind the number. */
static void
take_words(struct http_transfer *transfer, const char *line, size_t size)
{
	const char *end = line + size;
	const char *at = memchr(line, ' ', size);

	while (at != NULL && at < end && *at == ' ')
		at++;
	at = at != NULL ? memchr(at, ' ', (size_t)(end - at)) : NULL;
	transfer->words[0] = '\0';
	if (at == NULL)
		return;
	at++;
	while (end > at && (end[-1] == '\r' || end[-1] == '\n'))
		end--;
	snprintf(transfer->words, sizeof transfer->words, "%.*s", (int)(end - at), at);
}

static void
take_location(struct http_transfer *transfer, const char *at, const char *end)
{
	while (at < end && (*at == ' ' || *at == '\t'))
		at++;
	while (end > at && (unsigned char)end[-1] <= ' ')
		end--;
	if (transfer->location[0] == '\0' && end - at <= HTTP_URL_MAX)
		snprintf(transfer->location, sizeof transfer->location, "%.*s", (int)(end - at),
		         at);
}

static long
status_of(const struct http_transfer *transfer)
{
	long status = 0;

	libcurl.curl_easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
	return status;
}

static void
take_head_line(struct http_transfer *transfer, const char *line, size_t size)
{
	if (size > 5 && memcmp(line, "HTTP/", 5) == 0) {
		take_words(transfer, line, size);
		transfer->location[0] = '\0';
	} else if (size > 9 && strncasecmp(line, "Location:", 9) == 0) {
		take_location(transfer, line + 9, line + size);
	} else if (line[0] == '\r' || line[0] == '\n') {
		/* Another head follows every 1xx except 101 (RFC 9110, 15.2). */
		transfer->has_head = status_of(transfer) >= 200 || status_of(transfer) == 101;
	}
}

static size_t
on_header(char *line, size_t one, size_t size, void *context)
{
	struct http_transfer *transfer = context;

	(void)one;
	transfer->head_size += size;
	if (transfer->head_size > HEAD_SIZE_MAX)
		return 0;
	if (!transfer->has_head)
		take_head_line(transfer, line, size);
	if (transfer->on_header != NULL)
		transfer->on_header(transfer, line, size);
	return size;
}

static size_t
on_content(char *bytes, size_t one, size_t size, void *context)
{
	struct http_transfer *transfer = context;

	(void)one;
	if (transfer->on_content != NULL)
		transfer->on_content(transfer, bytes, size);
	transfer->content_size += size;
	return transfer->content_size > HTTP_CONTENT_MAX ? 0 : size;
}

#define set(option, value) libcurl.curl_easy_setopt(transfer->easy, option, value)

void
http_transfer_prepare(struct http_transfer *transfer)
{
	set(CURLOPT_NOSIGNAL, 1L);
	set(CURLOPT_PROXY, ""); /* ignore proxies in the environment */
	set(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	set(CURLOPT_USERAGENT, "synod-check");
	set(CURLOPT_HEADERFUNCTION, on_header);
	set(CURLOPT_HEADERDATA, transfer);
	set(CURLOPT_WRITEFUNCTION, on_content);
	set(CURLOPT_WRITEDATA, transfer);
}

/* ---- outcomes ---- */

#define MALFORMED  "malformed HTTP response"
#define CUT_SHORT  "truncated HTTP response"
#define UNVERIFIED "the certificate is not trusted, has expired, or is for another name"
#define TOO_LONG   "the response headers are too long"

static int
fail(struct http_answer *answer, int error, const char *words)
{
	snprintf(answer->words, sizeof answer->words, "%s", words);
	if (answer->words[0] >= 'A' && answer->words[0] <= 'Z' && answer->words[1] >= 'a')
		answer->words[0] = (char)(answer->words[0] - 'A' + 'a');
	return error;
}

static int
fail_to_connect(struct http_transfer *transfer, struct http_answer *answer)
{
	long system_error = 0;

	libcurl.curl_easy_getinfo(transfer->easy, CURLINFO_OS_ERRNO, &system_error);
	return fail(answer, SYNOD_IO,
	            system_error != 0 ? strerrordesc_np((int)system_error) : "cannot connect");
}

static int
judge(struct http_transfer *transfer, int result, struct http_answer *answer)
{
	long status = status_of(transfer);

	if (transfer->has_head && result != CURLE_ABORTED_BY_CALLBACK)
		result = CURLE_OK;
	switch (result) {
	case CURLE_ABORTED_BY_CALLBACK: return fail(answer, SYNOD_CLOSED, "aborted");
	case CURLE_OK: break;
	case CURLE_OPERATION_TIMEDOUT: return fail(answer, SYNOD_TIMEOUT, "timed out");
	case CURLE_OUT_OF_MEMORY: /* it also says so of a line that is too long */
		if (transfer->head_size > 0)
			return fail(answer, SYNOD_BAD_MESSAGE, TOO_LONG);
		return fail(answer, SYNOD_NO_MEMORY, "out of memory");
	case CURLE_COULDNT_CONNECT: return fail_to_connect(transfer, answer);
	case CURLE_PEER_FAILED_VERIFICATION: return fail(answer, SYNOD_IO, UNVERIFIED);
	case CURLE_SSL_CONNECT_ERROR:
	case CURLE_SSL_CACERT_BADFILE:
	case CURLE_NOT_BUILT_IN:
	case CURLE_HTTP2:
	case CURLE_HTTP2_STREAM:
	case CURLE_SEND_ERROR:
		return fail(answer, SYNOD_IO, libcurl.curl_easy_strerror((CURLcode)result));
	case CURLE_WRITE_ERROR: return fail(answer, SYNOD_BAD_MESSAGE, TOO_LONG);
	case CURLE_PARTIAL_FILE:
	case CURLE_GOT_NOTHING:
	case CURLE_RECV_ERROR: return fail(answer, SYNOD_BAD_MESSAGE, CUT_SHORT);
	default: return fail(answer, SYNOD_BAD_MESSAGE, MALFORMED);
	}
	if (!transfer->has_head)
		return fail(answer, SYNOD_BAD_MESSAGE, CUT_SHORT);
	if (status < 100 || status > 999)
		return fail(answer, SYNOD_BAD_MESSAGE, MALFORMED);
	answer->status = (unsigned)status;
	snprintf(answer->words, sizeof answer->words, "%s", transfer->words);
	return SYNOD_OK;
}

/* Make the location absolute.  libcurl does that only after it has read the whole body. */
static void
take_redirection(struct http_transfer *transfer, struct http_answer *answer)
{
	CURLU *url = libcurl.curl_url();
	char *base = NULL, *absolute = NULL;
	const char *location = transfer->location;

	libcurl.curl_easy_getinfo(transfer->easy, CURLINFO_EFFECTIVE_URL, &base);
	if (libcurl.curl_url_set(url, CURLUPART_URL, base, 0) == CURLUE_OK &&
	    libcurl.curl_url_set(url, CURLUPART_URL, location, 0) == CURLUE_OK &&
	    libcurl.curl_url_get(url, CURLUPART_URL, &absolute, 0) == CURLUE_OK)
		location = absolute;
	if (strlen(location) < sizeof answer->location)
		snprintf(answer->location, sizeof answer->location, "%s", location);
	libcurl.curl_free(absolute);
	libcurl.curl_url_cleanup(url);
}

int
http_transfer_result(struct http_transfer *transfer, int result, struct http_answer *answer)
{
	int error = judge(transfer, result, answer);

	answer->location[0] = '\0';
	if (error == SYNOD_OK && answer->status / 100 == 3 && transfer->location[0] != '\0')
		take_redirection(transfer, answer);
	return error;
}
