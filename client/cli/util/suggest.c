/* Finds the name with the least edit distance. */
#include "client/cli/util/suggest.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

#define WORD_MAX   32
#define SHORT_WORD 5 /* with two letters changed it is another one */

struct habit {
	const char *word;
	const char *ours;
};

/* From the shell, from etcdctl, zkCli.sh and consul. */
static const struct habit commands_elsewhere[] = {
	{"rm", "delete"},
	{"del", "delete"},
	{"remove", "delete"},
	{"unlink", "delete"},
	{"rmdir", "delete"},
	{"rmr", "delete -r"},
	{"deleteall", "delete -r"},
	{"cat", "get"},
	{"read", "get"},
	{"show", "get"},
	{"kv", "get' or 'put"},
	{"write", "put"},
	{"echo", "put"},
	{"mkdir", "create -p"},
	{"touch", "create"},
	{"add", "create"},
	{"mk", "create"},
	{"dir", "ls"},
	{"ll", "ls -l"},
	{"ls2", "ls -l"},
	{"keys", "tree"},
	{"find", "tree"},
	{"getall", "dump"},
	{"exists", "stat"},
	{"info", "status"},
	{"health", "status"},
	{"ping", "status"},
	{"endpoint", "status"},
	{"members", "member list"},
	{"nodes", "member list"},
	{"operator", "member"},
	{"move-leader", "member transfer"},
	{"monitor", "top"},
	{"auth", "access"},
	{"acl", "access"},
	{"getAcl", "access show"},
	{"setAcl", "access grant"},
	{"whoami", "access check"},
	{"edit", "put"},
	{"addwatch", "watch"},
	{"history", "log"},
	{"snapshot", "backup"},
	{"save", "backup"},
	{"undelete", "restore"},
	{"undo", "restore"},
	{"load", "import"},
	{"catalog", "services"},
	{"discover", "resolve"},
	{"lookup", "resolve"},
	{"deregister", "service remove"},
	{"sessions", "session ls"},
	{"leases", "lease ls"},
	{"election", "elect"},
	{NULL, NULL},
};

static const struct habit options_elsewhere[] = {
	{"recurse", "recursive"}, {"prefix", "recursive"},
	{"R", "recursive"},       {"host", "endpoints"},
	{"server", "endpoints"},  {"http-addr", "endpoints"},
	{"cas", "if-version"},    {"modify-index", "if-modified"},
	{"output", "json"},       {"format", "json"},
	{"write-out", "json"},    {"command-timeout", "timeout"},
	{"prev-kv", "previous"},  {"rev", "from"},
	{"print0", "null"},       {NULL, NULL},
};

static const char *
look_up(const struct habit *habit, const char *word)
{
	while (habit->word && strcasecmp(habit->word, word) != 0)
		habit++;
	return habit->ours;
}

/* Where one node is not enough. */
static const struct habit subtrees[] = {
	{"get", "dump"},
	{"ls", "tree"},
	{"stat", "tree -l"},
	{NULL, NULL},
};

/* Whether the first word of OURS is one of NAMES. */
static bool
is_among(const char *ours, const char *const *names)
{
	size_t size = strcspn(ours, " '");

	while (*names && (strncmp(*names, ours, size) != 0 || (*names)[size] != '\0'))
		names++;
	return *names != NULL;
}

static size_t
least(size_t a, size_t b)
{
	return a < b ? a : b;
}

/* Insertions, deletions, replacements and swaps of neighbours that turn A into B. */
static size_t
distance(const char *a, const char *b)
{
	size_t table[WORD_MAX + 1][WORD_MAX + 1];
	size_t a_size = strlen(a);
	size_t b_size = strlen(b);

	for (size_t i = 0; i <= a_size; i++) {
		for (size_t j = 0; j <= b_size; j++) {
			if (i == 0 || j == 0) {
				table[i][j] = i + j;
				continue;
			}
			table[i][j] = least(table[i - 1][j], table[i][j - 1]) + 1;
			table[i][j] =
				least(table[i][j], table[i - 1][j - 1] + (a[i - 1] != b[j - 1]));
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
				table[i][j] = least(table[i][j], table[i - 2][j - 2] + 1);
		}
	}
	return table[a_size][b_size];
}

const char *
suggest(const char *word, const char *const *names)
{
	const char *best = look_up(commands_elsewhere, word);
	size_t best_distance = strlen(word) < SHORT_WORD ? 2 : 3; /* and below that */

	if (!best || !is_among(best, names))
		best = look_up(options_elsewhere, word);
	if (best && is_among(best, names))
		return best;
	best = NULL;

	if (strlen(word) > WORD_MAX)
		return NULL;
	for (; *names; names++) {
		size_t near;

		if (strlen(*names) > WORD_MAX)
			continue;
		near = distance(word, *names);
		if (near == 0)
			return NULL; /* it has come to be since it was missed */
		/* A guess that shares no letter with the word is none. */
		if (near < best_distance && near < strlen(word)) {
			best_distance = near;
			best = *names;
		}
	}
	return best;
}

const char *
suggest_command(const char *command, const char *option)
{
	const char *ours = look_up(options_elsewhere, option);

	if (strcmp(ours ? ours : option, "recursive") != 0)
		return NULL;
	return look_up(subtrees, command);
}
