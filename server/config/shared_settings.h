/* The settings that all members must share, in the form in which `synod doctor` compares them. */
#ifndef SERVER_CONFIG_SHARED_SETTINGS_H
#define SERVER_CONFIG_SHARED_SETTINGS_H

#include "server/config/config.h"

/*
 * Append a line "KEY = VALUE\n" for `audit`, and for each other such setting that does not have its
 * default, and then a NUL.  A file or a secret is shown as its placeholder in --help, so that only
 * its presence is compared.
 */
void shared_settings_format(const struct config *config, struct buffer *out);

#endif
