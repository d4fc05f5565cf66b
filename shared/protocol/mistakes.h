/*
 * Names and paths that are valid, but are probably not what an administrator means.  The commands
 * and the REST API refuse them in rules, quotas and checks of permissions, unless forced.
 * libsynod omits this file, and so does not need libunistring.
 *
 * The functions return a static text that describes the mistake, or NULL.
 */
#ifndef SHARED_PROTOCOL_MISTAKES_H
#define SHARED_PROTOCOL_MISTAKES_H

/* TEXT is a name or a path.  The first looks for Unicode's white space and default-ignorable
 * characters at either end of each name, and the second for wildcards too. */
const char *mistake_at_ends(const char *text);
const char *mistake_in_name(const char *text);

/* USER may be null. */
const char *mistake_in_check(const char *user, const char *path);

const char *mistake_in_rule(const char *subject, const char *path);

/* The warning about a rule for a subject that is neither a user nor a role. */
#define UNKNOWN_SUBJECT_WARNING                                                                    \
	"no password, token or role has this name: the rule applies only to a client whose "       \
	"certificate has it, or whose SASL login is mapped to it"

#endif
