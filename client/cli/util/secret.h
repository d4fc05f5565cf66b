/*
 * Passwords and tokens: asked for, made, and turned into what is stored.
 *
 * A password never stands on a command line, where other users of the machine could read it.
 */
#ifndef CLIENT_CLI_SECRET_H
#define CLIENT_CLI_SECRET_H

#include "client/cli/cli.h"

#define PASSWORD_LETTERS_MIN 8
#define PASSWORD_BYTES_MAX   1024

/* A new password for USER: the first line of --file or of standard input, or asked for twice on the
 * terminal.  *PASSWORD is for secret_free().  0, or an exit code after a message. */
int secret_choose(const struct cli *cli, const char *user, char **password);

/* The same without a minimum length, for a password that other systems may already use. */
int secret_choose_any_length(const struct cli *cli, const char *user, char **password);

/* The password that USER has, asked for on the terminal.  NULL: there is none, or nothing came. */
char *secret_ask(const char *user);

void secret_free(char *secret); /* accepts NULL */

/* What members compare it with, to be freed.  NULL: this machine lacks the 64 MiB of memory. */
char *secret_hash(const char *password);

/* 256 random bits as a text. */
#define SECRET_TOKEN_SIZE 64
void secret_draw(char token[SECRET_TOKEN_SIZE]);

/* Read an existing token from FILE, or from standard input for "-".  Returns 0 or an exit code. */
#define SECRET_ADOPTED_SIZE 256
int secret_read_token(const char *file, char token[SECRET_ADOPTED_SIZE]);

#endif
