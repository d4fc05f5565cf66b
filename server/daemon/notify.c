/* Readiness, status text and signs of life for the service manager. */
#include "server/daemon/notify.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/daemon/process.h"

#define US_PER_S     UINT64_C(1000000)
#define INTERVAL_US  UINT64_C(500000)
#define EXTENSION_US (90 * US_PER_S)
#define STATUS_SIZE  1024
#define MESSAGE_SIZE (STATUS_SIZE + 128)

enum phase {
	PHASE_STARTING,
	PHASE_RUNNING,
	PHASE_STOPPING,
};

static struct {
	int socket; /* -1: there is no service manager */
	struct sockaddr_un address;
	socklen_t address_size;
	const struct readiness *readiness;
	uint64_t watchdog_us; /* 0: no watchdog */
	clockid_t main_cpu_clock;
	pthread_t thread;
	atomic_bool has_failed;

	pthread_mutex_t mutex; /* guards the rest */
	pthread_cond_t closing;
	bool is_closing;
	enum phase phase;
	bool is_ready_due; /* READY=1 has yet to be delivered */
	bool was_ready;
	uint64_t progress;        /* as of the last sign of life */
	char status[STATUS_SIZE]; /* as last delivered while running */
	char reason[STATUS_SIZE]; /* for READINESS_EMPTY */
	char remark[STATUS_SIZE - 128];
} manager = {.socket = -1, .mutex = PTHREAD_MUTEX_INITIALIZER, .closing = PTHREAD_COND_INITIALIZER};

static uint64_t
read_clock_us(clockid_t clock)
{
	struct timespec now = {0};

	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * US_PER_S + (uint64_t)now.tv_nsec / 1000;
}

/* The manager binds its socket again when it is upgraded, so each message is addressed. */
static bool
send_message(const char *message)
{
	return sendto(manager.socket, message, strlen(message), MSG_NOSIGNAL | MSG_DONTWAIT,
	              (const struct sockaddr *)&manager.address, manager.address_size) >= 0;
}

/* FIELDS is empty or ends with a line feed.  A line feed in STATUS would begin another field. */
static bool
send_status(const char *fields, const char *status)
{
	char text[STATUS_SIZE], message[MESSAGE_SIZE];

	snprintf(text, sizeof text, "%s", status);
	log_defuse(text);
	snprintf(message, sizeof message, "%sSTATUS=%s", fields, text);
	return send_message(message);
}

/* ---- with the mutex held ---- */

static void
describe_member(char status[STATUS_SIZE])
{
	enum readiness_state state = atomic_load(&manager.readiness->state);
	const char *role = atomic_load(&manager.readiness->role);

	if (state == READINESS_OK && role == NULL)
		state = READINESS_NO_LEADER;
	if (state == READINESS_OK)
		snprintf(status, STATUS_SIZE, "Serving as %s", role);
	else if (state == READINESS_EMPTY && manager.reason[0] != '\0')
		snprintf(status, STATUS_SIZE, "Not serving: %.490s", manager.reason);
	else
		snprintf(status, STATUS_SIZE, "Not serving: %s", readiness_text(state));
	if (manager.remark[0] != '\0')
		snprintf(status + strlen(status), STATUS_SIZE - strlen(status), "; %s",
		         manager.remark);
}

/* What a full socket refuses is sent again at the next interval. */
static void
report_running(void)
{
	char status[STATUS_SIZE];

	describe_member(status);
	if (manager.has_failed || (!manager.is_ready_due && strcmp(status, manager.status) == 0))
		return;
	if (!send_status(manager.is_ready_due ? "READY=1\n" : "", status))
		return;
	manager.is_ready_due = false;
	manager.was_ready = true;
	memcpy(manager.status, status, sizeof status);
}

static uint64_t
measure_progress(void)
{
	return manager.phase == PHASE_RUNNING ? atomic_load(&manager.readiness->ticks)
	                                      : read_clock_us(manager.main_cpu_clock);
}

static void
report_progress(void)
{
	uint64_t progress = measure_progress();
	char message[MESSAGE_SIZE];

	if (progress == manager.progress)
		return;
	manager.progress = progress;
	/* An extension would also postpone the end of `systemctl stop`.  SIGKILL is safe. */
	if (!manager.was_ready && !process_is_asked_to_stop()) {
		snprintf(message, sizeof message, "EXTEND_TIMEOUT_USEC=%" PRIu64, EXTENSION_US);
		send_message(message);
	} else if (manager.was_ready && manager.watchdog_us > 0) {
		send_message("WATCHDOG=1");
	}
}

static void
wait_for_interval(void)
{
	uint64_t interval_us = manager.watchdog_us / 4;
	struct timespec deadline;

	if (interval_us == 0 || interval_us > INTERVAL_US)
		interval_us = INTERVAL_US;
	uint64_t deadline_us = read_clock_us(CLOCK_MONOTONIC) + interval_us;
	deadline.tv_sec = (time_t)(deadline_us / US_PER_S);
	deadline.tv_nsec = (long)(deadline_us % US_PER_S * 1000);
	pthread_cond_clockwait(&manager.closing, &manager.mutex, CLOCK_MONOTONIC, &deadline);
}

static void *
report_periodically(void *unused)
{
	pthread_setname_np(pthread_self(), "notify");
	pthread_mutex_lock(&manager.mutex);
	while (!manager.is_closing) {
		if (manager.phase == PHASE_RUNNING)
			report_running();
		if (manager.phase != PHASE_STOPPING)
			report_progress();
		wait_for_interval();
	}
	pthread_mutex_unlock(&manager.mutex);
	return unused;
}

/* ---- opening and closing ---- */

/* NAME is a path, or an abstract address with @ in place of its leading NUL. */
static bool
read_address(const char *name)
{
	size_t size = strlen(name);

	if ((name[0] != '/' && name[0] != '@') || size >= sizeof manager.address.sun_path)
		return false;
	manager.address.sun_family = AF_UNIX;
	memcpy(manager.address.sun_path, name, size);
	if (name[0] == '@')
		manager.address.sun_path[0] = '\0';
	manager.address_size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
	return true;
}

static uint64_t
read_watchdog_us(void)
{
	const char *period = getenv("WATCHDOG_USEC");
	const char *process = getenv("WATCHDOG_PID");

	if (period == NULL || (process != NULL && strtol(process, NULL, 10) != getpid()))
		return 0;
	return strtoull(period, NULL, 10);
}

bool
notify_open(const struct readiness *readiness, char *why, size_t size)
{
	const char *name = getenv("NOTIFY_SOCKET");

	if (name == NULL || name[0] == '\0')
		return true;
	if (!read_address(name)) {
		snprintf(why, size, "NOTIFY_SOCKET is not the address of a Unix socket: %.120s",
		         name);
		return false;
	}
	manager.readiness = readiness;
	manager.watchdog_us = read_watchdog_us();
	manager.socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int error = manager.socket < 0
	                    ? errno
	                    : pthread_getcpuclockid(pthread_self(), &manager.main_cpu_clock);
	if (error == 0)
		error = pthread_create(&manager.thread, NULL, report_periodically, NULL);
	if (error == 0)
		return true;
	snprintf(why, size, "cannot report to the service manager: %s", strerror(error));
	if (manager.socket >= 0)
		close(manager.socket);
	manager.socket = -1;
	return false;
}

void
notify_close(void)
{
	if (manager.socket < 0)
		return;
	pthread_mutex_lock(&manager.mutex);
	manager.is_closing = true;
	pthread_cond_signal(&manager.closing);
	pthread_mutex_unlock(&manager.mutex);
	pthread_join(manager.thread, NULL);
	close(manager.socket);
	manager.socket = -1;
}

/* ---- events ---- */

/* Without a STATUS, report that of the running member. */
static void
enter(enum phase phase, const char *fields, const char *status)
{
	if (manager.socket < 0)
		return;
	pthread_mutex_lock(&manager.mutex);
	manager.phase = phase;
	manager.is_ready_due = phase == PHASE_RUNNING;
	if (status != NULL)
		send_status(fields, status);
	else
		report_running();
	pthread_mutex_unlock(&manager.mutex);
}

void
notify_starting(const char *status)
{
	enter(PHASE_STARTING, "", status);
}

void
notify_ready(void)
{
	enter(PHASE_RUNNING, "", NULL);
}

void
notify_waiting(const char *reason)
{
	if (manager.socket < 0)
		return;
	pthread_mutex_lock(&manager.mutex);
	snprintf(manager.reason, sizeof manager.reason, "%s", reason);
	bool is_running = manager.phase == PHASE_RUNNING;
	pthread_mutex_unlock(&manager.mutex);
	if (!is_running)
		notify_ready();
}

void
notify_reloading(void)
{
	char fields[64];

	snprintf(fields, sizeof fields, "RELOADING=1\nMONOTONIC_USEC=%" PRIu64 "\n",
	         read_clock_us(CLOCK_MONOTONIC));
	enter(PHASE_STARTING, fields, "Reloading the certificates");
}

void
notify_remark(const char *text)
{
	pthread_mutex_lock(&manager.mutex);
	snprintf(manager.remark, sizeof manager.remark, "%s", text);
	pthread_mutex_unlock(&manager.mutex);
}

void
notify_stopping(void)
{
	enter(PHASE_STOPPING, "STOPPING=1\n", "Stopping");
}

void
notify_failure(const char *reason)
{
	if (manager.socket < 0)
		return;
	manager.has_failed = true;
	send_status("", reason);
}
