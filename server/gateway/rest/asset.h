/* Embeds files in the executable. */
#ifndef SERVER_GATEWAY_REST_ASSET_H
#define SERVER_GATEWAY_REST_ASSET_H

#include "shared/base/buffer.h"

/* Embed FILE, relative to the repository root, between two symbols. */
#define ASSET(name, file)                                                                          \
	__asm__(".pushsection .rodata\n"                                                           \
	        ".global asset_" #name "\n.hidden asset_" #name "\n"                               \
	        "asset_" #name ":\n.incbin \"" file "\"\n"                                         \
	        ".global asset_" #name "_end\n.hidden asset_" #name "_end\n"                       \
	        "asset_" #name "_end:\n.byte 0\n.popsection\n");                                   \
	extern const uint8_t asset_##name[], asset_##name##_end[];

#define ASSET_SLICE(name)                                                                          \
	((struct slice){asset_##name, (size_t)(asset_##name##_end - asset_##name)})

#endif
