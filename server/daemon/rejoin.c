/* Waits with an empty data directory until the member may join or found an ensemble. */
#include "server/daemon/rejoin.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/daemon/notify.h"
#include "server/member/startup/joining.h"
#include "server/member/startup/waiting_ports.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/endpoints.h"
#include "shared/net/question.h"

/* Between rounds: at first, after EAGER_MS, and after a failed authentication. */
#define PAUSE_EAGER_MS  200
#define PAUSE_MS        1000
#define PAUSE_DENIED_MS 5000
#define EAGER_MS        10000

/* A new reason to wait is logged at once, but not the usual ones of the first seconds. */
#define LOG_FIRST_MS (REJOINING_LISTEN_MS + 1000)
#define LOG_AGAIN_MS 30000

struct waiting {
	const struct rejoin *rejoin;
	struct rejoining rejoining;
	struct buffer hello;
	bool is_stopping;
	uint64_t begun_ms, logged_ms;
	char logged[MEMBER_WHY_SIZE];
};

/* ---- the secret ---- */

bool
rejoin_has_secret(const struct config *config)
{
	return config->rejoin && config->tls != CONFIG_TLS_ON &&
	       config->rejoin_secret_file[0] != '\0';
}

int
rejoin_read_key(const struct config *config, uint8_t key[REJOIN_KEY_SIZE], char *why)
{
	uint8_t text[REJOIN_SECRET_MAX + 1];
	int file = open(config->rejoin_secret_file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t size = file >= 0 ? read(file, text, sizeof text) : -1;
	const char *wrong = size < 0 ? strerror(errno)
	                             : rejoin_secret_parse((struct slice){text, (size_t)size}, key);

	if (file >= 0)
		close(file);
	sodium_memzero(text, sizeof text);
	if (wrong == NULL)
		return SYNOD_OK;
	snprintf(why, MEMBER_WHY_SIZE, "rejoin_secret_file %.800s: %s", config->rejoin_secret_file,
	         wrong);
	return SYNOD_BAD_CONFIG;
}

/* ---- asking ---- */

static void
write_hello(struct waiting *waiting, const uint8_t *disk_id)
{
	const struct member_options *options = waiting->rejoin->options;
	const struct hello hello = {
		.version_min = PROTOCOL_VERSION_MIN,
		.version_max = PROTOCOL_VERSION_MAX,
		.role = HELLO_CLIENT,
		.disk_id = {disk_id, DISK_ID_SIZE},
		.name = slice_of(options->name),
		.software = slice_of(options->software),
	};
	size_t begin = frame_begin(&waiting->hello, FRAME_HELLO);

	hello_encode(&waiting->hello, &hello);
	frame_end(&waiting->hello, begin);
	CHECK(!waiting->hello.failed);
}

/* Returns false if the process is to stop. */
static bool
pause_ms(struct waiting *waiting, unsigned ms)
{
	const struct rejoin *rejoin = waiting->rejoin;

	atomic_fetch_add(&rejoin->options->readiness->ticks, 1);
	if (!waiting->is_stopping)
		waiting->is_stopping = !rejoin->pause(rejoin->context, ms);
	return !waiting->is_stopping;
}

static int
ask(void *context, unsigned endpoint, const struct operation *operation, struct buffer *result,
    char *text)
{
	struct waiting *waiting = context;
	struct buffer body = BUFFER_EMPTY;
	struct question question = {
		.transport = waiting->rejoin->transport,
		.address = waiting->rejoining.endpoints[endpoint],
		.hello = buffer_slice(&waiting->hello),
		.op = operation->op,
	};

	if (!pause_ms(waiting, 0))
		return SYNOD_CLOSED;
	request_body_encode(&body, operation);
	CHECK(!body.failed);
	question.body = buffer_slice(&body);
	joining_put(&question, waiting->rejoin->options->clock);
	if (question.error == SYNOD_OK)
		buffer_append(result, question.result.bytes, question.result.size);
	else
		snprintf(text, REJOINING_TEXT_SIZE, "%.255s",
		         question.text[0] != '\0' ? question.text : error_text(question.error));
	question_fini(&question);
	buffer_fini(&body);
	return question.error;
}

/* ---- waiting ---- */

static void
report(struct waiting *waiting, int error, const char *why, uint64_t now_ms)
{
	bool is_new = strcmp(why, waiting->logged) != 0;

	notify_waiting(why);
	if (error != SYNOD_DENIED && now_ms < waiting->begun_ms + LOG_FIRST_MS)
		return;
	if (now_ms < waiting->logged_ms + (is_new ? PAUSE_MS : LOG_AGAIN_MS))
		return;
	log_warning("%s", why);
	waiting->logged_ms = now_ms;
	snprintf(waiting->logged, sizeof waiting->logged, "%s", why);
}

static int
ask_until_decided(struct waiting *waiting, struct configuration *configuration, char *why)
{
	struct clock *clock = waiting->rejoin->options->clock;
	int error;

	log_info("the data directory is empty: asking %s whether the ensemble exists",
	         waiting->rejoin->config->rejoin_endpoints);
	notify_waiting("asking whether the ensemble exists");
	waiting->begun_ms = clock_now_ms(clock);
	while ((error = rejoining_round(&waiting->rejoining, configuration, why)) != SYNOD_OK &&
	       !waiting->is_stopping) {
		uint64_t now_ms = clock_now_ms(clock);
		unsigned ms = now_ms < waiting->begun_ms + EAGER_MS ? PAUSE_EAGER_MS : PAUSE_MS;

		report(waiting, error, why, now_ms);
		if (!pause_ms(waiting, error == SYNOD_DENIED ? PAUSE_DENIED_MS : ms))
			break;
	}
	if (waiting->is_stopping)
		return SYNOD_CLOSED;
	if (configuration->version == 0)
		log_info("no founder knows of an ensemble: founding a new one");
	notify_starting("Opening the data directory");
	why[0] = '\0';
	return SYNOD_OK;
}

int
rejoin_wait(const struct rejoin *rejoin, const uint8_t *disk_id,
            struct configuration *configuration, char *why)
{
	const char *addresses[ENDPOINTS_MAX];
	struct waiting waiting = {
		.rejoin = rejoin,
		.rejoining = {.options = rejoin->options,
	                      .key = rejoin->key,
	                      .endpoints = addresses,
	                      .ask = ask,
	                      .context = &waiting},
	};
	struct waiting_ports *ports;
	struct endpoints endpoints;
	int error = endpoints_init(&endpoints, rejoin->config->rejoin_endpoints);

	if (error != SYNOD_OK) {
		endpoints_explain(rejoin->config->rejoin_endpoints, why, MEMBER_WHY_SIZE);
		return error;
	}
	waiting.rejoining.endpoint_count = endpoints_count(&endpoints);
	for (unsigned i = 0; i < waiting.rejoining.endpoint_count; i++)
		addresses[i] = endpoints_at(&endpoints, i);
	write_hello(&waiting, disk_id);
	rejoining_begin(&waiting.rejoining, disk_id, rejoin->has_history);
	error = waiting_ports_open(&waiting.rejoining, &ports, why);
	if (error == SYNOD_OK)
		error = ask_until_decided(&waiting, configuration, why);
	waiting_ports_close(ports);
	buffer_fini(&waiting.hello);
	endpoints_fini(&endpoints);
	return error;
}
