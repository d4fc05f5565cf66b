/* What the error codes say, read off errors.def. */
#include "shared/base/error.h"

#include <errno.h>
#include <stddef.h>

struct error_row {
	int number;
	int exit_code;
	const char *name;
	const char *text;
	const char *hint;
};

static const struct error_row error_rows[] = {
#define ERROR(name, number, exit, text, hint) {(number), (exit), #name, (text), (hint)},
#include "shared/base/errors.def"
#undef ERROR
};

static const struct error_row unknown_row = {
	-1,
	1,
	"?",
	"unknown error code",
	"the other side runs a newer version: upgrade this program",
};

static const struct error_row *
error_row(int error)
{
	for (size_t i = 0; i < sizeof error_rows / sizeof error_rows[0]; i++) {
		if (error_rows[i].number == error)
			return &error_rows[i];
	}
	return &unknown_row;
}

const char *
error_name(int error)
{
	return error_row(error)->name;
}

const char *
error_text(int error)
{
	return error_row(error)->text;
}

const char *
error_hint(int error)
{
	return error_row(error)->hint;
}

const char *
error_hint_system(int system_error)
{
	switch (system_error) {
	case ENOENT: return "check the path; a relative path starts in the current directory";
	case EACCES:
	case EPERM: return "run the command as a user with access, or change the file permissions";
	case EISDIR: return "specify a file, not a directory";
	case ENOTDIR: return "check the path: one of its directory components is a file";
	case ELOOP: return "specify the target of the symbolic link";
	case ENOEXEC: return "start the script with a line such as #!/bin/sh";
	case EROFS: return "choose a writable location";
	case ENOSPC:
	case EDQUOT: return "free some disk space, or choose another location";
	default: return NULL;
	}
}

int
error_exit_code(int error)
{
	return error_row(error)->exit_code;
}

int
error_is_known(int number)
{
	return error_row(number) != &unknown_row;
}
