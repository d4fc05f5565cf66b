/* The name of the node in which `synod import --sync` lists the paths that it manages. */
#ifndef CLIENT_JSON_SYNC_NAME_H
#define CLIENT_JSON_SYNC_NAME_H

#define FILES_SYNC_NAME ".synod-sync"

#endif
