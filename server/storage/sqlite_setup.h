/* SQLite's process-wide settings. */
#ifndef SERVER_STORAGE_SQLITE_SETUP_H
#define SERVER_STORAGE_SQLITE_SETUP_H

/* Call once, before the process opens a database or starts a thread. */
void sqlite_setup(void);

#endif
