/* The target of tests/bench/checks.sh: responds 200 to every request on the port in argv[1]. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define EVENTS_MAX 64

static void
watch(int epoll_fd, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

	epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event);
}

static void
respond(int fd)
{
	static const char response[] =
		"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 15\r\n"
		"Connection: close\r\n\r\n{\"status\":\"UP\"}";
	char request[4096];

	if (read(fd, request, sizeof request) > 0)
		send(fd, response, sizeof response - 1, MSG_NOSIGNAL | MSG_MORE);
	close(fd);
}

int
main(int argc, char **argv)
{
	const struct sockaddr_in address = {
		.sin_family = AF_INET,
		.sin_port = htons(argc == 2 ? (uint16_t)strtoul(argv[1], NULL, 10) : 0),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
	};
	int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), epoll_fd = epoll_create1(0);

	if (listener < 0 ||
	    bind(listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
	    listen(listener, 4096) != 0) {
		perror("cannot listen");
		return 1;
	}
	watch(epoll_fd, listener);
	for (;;) {
		struct epoll_event events[EVENTS_MAX];
		int count = epoll_wait(epoll_fd, events, EVENTS_MAX, -1), fd;

		for (int i = 0; i < count; i++) {
			if (events[i].data.fd != listener)
				respond(events[i].data.fd);
			else
				while ((fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK)) >= 0)
					watch(epoll_fd, fd);
		}
	}
}
