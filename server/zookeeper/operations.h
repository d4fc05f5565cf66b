/* The translation of each request.  READER is at the request's record. */
#ifndef SERVER_ZOOKEEPER_OPERATIONS_H
#define SERVER_ZOOKEEPER_OPERATIONS_H

#include "server/zookeeper/stream.h"

typedef void zk_translation(struct zk_stream *stream, struct zk_call *call,
                            struct jute_reader *reader);

/* session.c */
zk_translation zk_ping, zk_close_session;

/* identities.c */
zk_translation zk_auth, zk_sasl, zk_who_am_i;

/* reads.c */
zk_translation zk_read_node, zk_get_acl, zk_count_descendants, zk_sync;

/* listings.c */
zk_translation zk_get_children, zk_get_ephemerals;

/* A call with several steps collects its record in `response`.  Respond with that record; or fail
 * the call, and return true, if it has outgrown the limit. */
void zk_respond_collected(struct zk_stream *stream, struct zk_call *call);
bool zk_refuse_if_too_large(struct zk_stream *stream, struct zk_call *call);

/* Append the visible names in ITEMS, the children of a LIST result, and return their number.
 * *LAST receives the last name of the page. */
uint32_t zk_write_names(struct buffer *out, struct cursor *items, bool is_root, struct slice *last);

/* Ask for the children of PATH after the name AFTER, as of CALL's `as_of`. */
void zk_ask_next_page(struct zk_stream *stream, struct zk_call *call, struct slice path,
                      struct slice after);

/* A later page has failed.  Return true if CALL may start again, which no later call must have
 * passed; otherwise close the connection. */
bool zk_may_restart(struct zk_stream *stream, struct zk_call *call);

/* writes.c, multi.c and multi_read.c */
zk_translation zk_write_node, zk_multi, zk_multi_read;

/* The header of an operation or result in a multi.  Reading returns false at the end marker. */
bool zk_multi_read_header(struct jute_reader *reader, int32_t *opcode);
void zk_multi_write_header(struct buffer *out, int32_t opcode);
void zk_multi_write_error(struct buffer *out, int error);
void zk_multi_write_end(struct buffer *out);

/* watches.c */
zk_translation zk_add_watch, zk_set_watches, zk_find_watches;

void zk_watches_on_event(struct zk_stream *stream, struct slice body);

#endif
