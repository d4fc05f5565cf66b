/* Rules that import and export share: how nodes and files correspond. */
#ifndef CLIENT_CLI_FILES_H
#define CLIENT_CLI_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/json/sync_name.h"

/* In the directory of a node that has both children and data, the file that holds the data. */
#define FILES_DATA_NAME ".synod-data"

/* Beside it, what else there is to say of the node: see node_file.h. */
#define FILES_NODE_NAME ".synod-node"

/* In front of the names of nodes that start with a dot, which a sync would skip, or that
 * resemble the two above. */
#define FILES_ESCAPE ".synod-="

/* A node whose name is too long for a file becomes a directory with this prefix and a hash.  Its
 * name is in the file FILES_LONG_NAME there. */
#define FILES_LONG_PREFIX   FILES_ESCAPE "long-"
#define FILES_LONG_NAME     FILES_ESCAPE

#define FILES_DATA_SIZE_MAX (1u << 20) /* what a node can hold */

/* Why no node can be called NAME: a static text, or NULL when one can. */
const char *files_name_problem(const char *name);

/* The file for a node called NAME, to be freed; and the name that a file stands for, a part of
 * FILE. */
char *files_name_of_node(const char *name);
const char *files_name_of_file(const char *file);
bool files_has_long_name(const char *file);
/* Return the long name in DIRECTORY, to be freed, or NULL if it is missing or invalid. */
char *files_read_long_name(const char *directory, int follow);
/* Return true if FILE describes the node of its directory, and is no child of it. */
bool files_is_metadata(const char *file);
/* Return FILES_NODE_NAME or FILES_DATA_NAME if FILE is not escaped and may be a copy or a
 * misspelling of it, such as "#.synod-data#", ".Synod_Node.txt" or ".synod-acl"; else nullptr. */
const char *files_similar_metadata(const char *file);
/* Return true for .git and the like, which import skips. */
bool files_is_version_control(const char *file);

/* PARENT/NAME, to be freed. */
char *files_join(const char *parent, const char *name);

enum files_read {
	FILES_READ,
	FILES_MISSING,
	FILES_TOO_LARGE,
	FILES_NOT_REGULAR,
	FILES_FAILED, /* see errno */
};

/* Read the regular file NAME into *BYTES (to be freed when FILES_READ).  A symbolic link is
 * followed only with FOLLOW. */
enum files_read files_read(const char *name, int follow, uint8_t **bytes, size_t *size);

#endif
