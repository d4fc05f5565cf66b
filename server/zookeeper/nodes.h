/*
 * The tree as ZooKeeper's clients see it.
 *
 * /synod is hidden.  /zookeeper and its two children exist only in the filter, are read-only, and
 * hide any stored nodes at their paths.
 */
#ifndef SERVER_ZOOKEEPER_NODES_H
#define SERVER_ZOOKEEPER_NODES_H

#include "server/zookeeper/stream.h"

#define ZK_VIRTUAL_PATH "/zookeeper"
#define ZK_VIRTUAL_NAME "zookeeper"
#define ZK_HIDDEN_PATH  "/synod"

/* This bit is set in the version of a suspect's record while lookups omit it. */
#define ZK_VERSION_OMITTED (1 << 30)

enum zk_place {
	ZK_PLACE_STORED,  /* the member knows whether there is a node */
	ZK_PLACE_VIRTUAL, /* one of the filter's own nodes */
	ZK_PLACE_NONE,    /* hidden, or not a valid path: there is no node */
};

enum zk_place zk_place_of(struct slice path);

/* Read a path.  Null fails the reader, as ZooKeeper responds to it with a marshalling error. */
struct slice zk_read_path(struct jute_reader *reader);

/* The same for a read, in which ZooKeeper takes the empty path for the root. */
struct slice zk_read_path_or_root(struct jute_reader *reader);

/* Return true if ZooKeeper accepts PATH in a write.  It forbids more characters than Synod. */
bool zk_path_is_valid(struct slice path);

/* ---- virtual nodes ---- */

/* Return the index of the virtual node at PATH, below ZK_VIRTUAL_NODES; or -1. */
int zk_virtual_index(struct slice path);
struct zk_stat zk_virtual_stat(struct slice path);

/* Append the record with which a virtual node answers the read OPCODE. */
void zk_virtual_write(struct buffer *out, int32_t opcode, struct slice path);

/* If PATH is not ZK_PLACE_STORED, answer the read CALL and return true.  WATCH is the kind of
 * watch that it sets, or 0. */
bool zk_answer_locally(struct zk_stream *stream, struct zk_call *call, struct slice path,
                       uint8_t watch);

/* Remember a watch of KIND if PATH is a virtual node.  It never fires, but can be removed. */
void zk_virtual_watch(struct zk_stream *stream, struct slice path, uint8_t kind);

/* ---- stored nodes ---- */

/* Send this before a request whose response has the root's Stat.  It finds out whether a stored
 * /zookeeper is counted among the root's children. */
void zk_root_take_census(struct zk_stream *stream);
void zk_root_on_census(struct zk_stream *stream, const struct response *response);

/* Read a native stat. */
struct zk_stat zk_stat_read(const struct zk_stream *stream, struct cursor *cursor, bool is_root);

/* Read the fields [stat, data] of a GET result at REVISION, and append the record of getData.  If
 * the node IS_RECORD of an instance that lookups omit, its data gets the fields by which Curator
 * and Spring omit it. */
void zk_write_data(const struct zk_stream *stream, struct buffer *out, struct cursor *cursor,
                   uint64_t revision, bool is_root, bool is_record);

#endif
