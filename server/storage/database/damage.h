/* What is damaged in a database, in words: the page, and the nodes that have suffered. */
#ifndef SERVER_STORAGE_DAMAGE_H
#define SERVER_STORAGE_DAMAGE_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define DAMAGE_TEXT_SIZE 160

/* What a read of DB met last (pages.h): "page 17 at offset 65536 is damaged, in table node".
 * False: nothing. */
bool damage_describe(sqlite3 *db, char *text);

/* Return "unreadable" if that was an error of the disk, and otherwise "corrupt". */
const char *damage_word(sqlite3 *db);

/*
 * Call EACH with the path of every node that cannot be read, because it stands on a damaged page
 * or is reached through one.  Reads all nodes.  If what is
 * damaged is so broken that not even the names can be told, those before it are all that is told.
 * How many there are.
 */
uint64_t damage_each_node(sqlite3 *db, void (*each)(void *context, const char *path),
                          void *context);

/* Tell the log which page is damaged, and the first nodes that have suffered. */
void damage_log(sqlite3 *db);

#endif
