/* `synod completion`: the scripts for shells, which are in the program. */
#include <stdint.h>
#include <string.h>

#include "client/cli/cli.h"

/* The file's bytes, between two names.  Its path begins at the root of the repository. */
#define SCRIPT(name, file)                                                                         \
	__asm__(".pushsection .rodata\n"                                                           \
	        ".global completion_" #name "\n.hidden completion_" #name "\n"                     \
	        "completion_" #name ":\n.incbin \"etc/completions/" file "\"\n"                    \
	        ".global completion_" #name "_end\n.hidden completion_" #name "_end\n"             \
	        "completion_" #name "_end:\n.byte 0\n.popsection\n");                              \
	extern const uint8_t completion_##name[], completion_##name##_end[];

SCRIPT(bash, "synod.bash")
SCRIPT(zsh, "_synod")
SCRIPT(fish, "synod.fish")

int
command_completion(struct cli *cli)
{
	static const struct {
		const char *shell;
		const uint8_t *begin, *end;
	} scripts[] = {
		{"bash", completion_bash, completion_bash_end},
		{"zsh", completion_zsh, completion_zsh_end},
		{"fish", completion_fish, completion_fish_end},
	};

	for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++) {
		size_t size = (size_t)(scripts[i].end - scripts[i].begin);

		if (strcmp(cli->words[0], scripts[i].shell) != 0)
			continue;
		fwrite(scripts[i].begin, 1, size, stdout);
		return 0;
	}
	return cli_usage(cli, "unknown shell '%s'; expected bash, zsh or fish", cli->words[0]);
}
