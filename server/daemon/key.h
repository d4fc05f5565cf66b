/*
 * The key of a member: a random text in its data directory, new at each start.
 *
 * Whoever can read it could change everything there anyway.  So it opens every door: to people who
 * have locked themselves out, and to the member's own HTTP and DNS.  It is in no backup.
 */
#ifndef SERVER_DAEMON_KEY_H
#define SERVER_DAEMON_KEY_H

#include <stddef.h>

#define KEY_TEXT_SIZE 65 /* with its zero byte */

void key_draw(char key[KEY_TEXT_SIZE]);

/* Write it to DATA/access.key, which only this user can read.  SYNOD_OK, or IO with the reason in
 * WHY. */
int key_keep(const char *data, const char *key, char *why, size_t size);

#endif
