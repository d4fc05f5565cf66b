/* The few sequences that every terminal of today knows, and its modes. */
#include "client/cli/util/terminal.h"

#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <sys/ttydefaults.h>
#include <termios.h>
#include <unistd.h>

#include "client/cli/util/monotonic.h"
#include "client/cli/util/signals.h"

/* Another screen, no cursor, and no line that goes on in the next one; and all that back. */
#define ENTER "\033[?1049h\033[?25l\033[?7l"
#define LEAVE "\033[?7h\033[?25h\033[?1049l"
#define HOME  "\033[H"
#define WIPE  "\033[K" /* to the end of the line */
#define BELOW "\033[J"

static struct termios original;
static int signals = -1;
static bool is_filled;

bool
terminal_is_there(void)
{
	const char *kind = getenv("TERM");

	return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && kind && kind[0] &&
	       strcmp(kind, "dumb") != 0;
}

static void
enter(void)
{
	struct termios modes = original;

	/* Ctrl-Z comes as a key, so that the shell gets its terminal as it was. */
	modes.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	modes.c_cc[VSUSP] = _POSIX_VDISABLE;
	modes.c_cc[VMIN] = 1;
	modes.c_cc[VTIME] = 0;
	tcsetattr(STDIN_FILENO, TCSAFLUSH, &modes);
	fputs(ENTER, stdout);
	fflush(stdout);
	is_filled = true;
}

static void
leave(void)
{
	fputs(LEAVE, stdout);
	fflush(stdout);
	tcsetattr(STDIN_FILENO, TCSAFLUSH, &original);
	is_filled = false;
}

void
terminal_begin(void)
{
	tcgetattr(STDIN_FILENO, &original);
	signals_prepare();
	signals = signalfd(-1, signals_taken(), SFD_CLOEXEC);
}

void
terminal_end(void)
{
	if (is_filled)
		leave();
	if (signals >= 0)
		close(signals);
	signals = -1;
}

void
terminal_show(const char *text)
{
	if (!is_filled)
		enter();
	fputs(HOME, stdout);
	while (*text) {
		size_t size = strcspn(text, "\n");

		fwrite(text, 1, size, stdout);
		fputs(WIPE, stdout);
		text += size;
		if (*text == '\n') {
			text++;
			if (*text) /* behind the last line the screen would move */
				fputs("\r\n", stdout);
		}
	}
	fputs(BELOW, stdout);
	fflush(stdout);
}

unsigned
terminal_rows(void)
{
	struct winsize size;

	return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0 ? size.ws_row : 24;
}

size_t
terminal_columns(FILE *out)
{
	struct winsize size;

	return ioctl(fileno(out), TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col
	                                                                     : SIZE_MAX;
}

/* Stopped by Ctrl-Z, until the shell lets us go on. */
static void
stop(void)
{
	leave();
	raise(SIGTSTP);
}

bool
terminal_is_over(unsigned wait_ms)
{
	uint64_t end_ns = monotonic_ns() + wait_ms * NANOSECONDS_PER_MS, now_ns;

	while ((now_ns = monotonic_ns()) < end_ns) {
		struct pollfd waits[] = {{.fd = STDIN_FILENO, .events = POLLIN},
		                         {.fd = signals, .events = POLLIN}};
		char key = '\0';

		if (poll(waits, 2, (int)((end_ns - now_ns) / NANOSECONDS_PER_MS) + 1) <= 0)
			continue;
		if (waits[1].revents)
			return true;
		if (waits[0].revents && read(STDIN_FILENO, &key, 1) != 1)
			return true; /* it was closed */
		if (key == 'q' || key == 'Q' || key == CTRL('C') || key == CTRL('D'))
			return true;
		if (key == CTRL('Z')) {
			stop();
			return false;
		}
	}
	return false;
}
