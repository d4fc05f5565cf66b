/* What is damaged in a database, in words: the page, and the nodes that have suffered. */
#include "server/storage/database/damage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/storage/database/pages.h"
#include "shared/base/buffer.h"
#include "shared/protocol/path.h"

#define NODES_TOLD_MAX 20

/* To say in which table a page is, all others are read. */
static const char searched[] =
	"SELECT name FROM sqlite_schema, pragma_page_count WHERE rootpage > 0"
	" AND page_count <= 65536 ORDER BY name";

static struct pages_damage
damage_in(sqlite3 *db, int which)
{
	struct pages_damage damage = {0};
	sqlite3_file *file = NULL;

	if (sqlite3_file_control(db, "main", which, &file) == SQLITE_OK && file && file->pMethods)
		file->pMethods->xFileControl(file, PAGES_DAMAGE, &damage);
	return damage;
}

/* The table whose pages cannot all be read.  "" if there is no saying. */
static void
find_table(sqlite3 *db, char *name, size_t size)
{
	sqlite3_stmt *tables = NULL, *pages = NULL;

	name[0] = '\0';
	if (sqlite3_prepare_v2(db, searched, -1, &tables, NULL) == SQLITE_OK &&
	    sqlite3_prepare_v2(db, "SELECT count(*) FROM dbstat WHERE name = ?", -1, &pages,
	                       NULL) == SQLITE_OK) {
		while (!name[0] && sqlite3_step(tables) == SQLITE_ROW) {
			const char *table = (const char *)sqlite3_column_text(tables, 0);

			sqlite3_bind_text(pages, 1, table, -1, SQLITE_TRANSIENT);
			if (sqlite3_step(pages) != SQLITE_ROW)
				snprintf(name, size, "%s", table);
			sqlite3_reset(pages);
		}
	}
	sqlite3_finalize(tables);
	sqlite3_finalize(pages);
}

static struct pages_damage
last_damage(sqlite3 *db)
{
	struct pages_damage damage = damage_in(db, SQLITE_FCNTL_FILE_POINTER);

	return damage.page != 0 ? damage : damage_in(db, SQLITE_FCNTL_JOURNAL_POINTER);
}

const char *
damage_word(sqlite3 *db)
{
	return last_damage(db).is_unreadable ? "unreadable" : "corrupt";
}

bool
damage_describe(sqlite3 *db, char *text)
{
	struct pages_damage damage = last_damage(db);
	char table[64] = "";

	if (damage.page == 0)
		return false;
	if (!damage.is_unreadable)
		find_table(db, table, sizeof table);
	snprintf(text, DAMAGE_TEXT_SIZE, "%s %lu at offset %lu %s%s%s",
	         damage.is_in_log ? "WAL frame" : "page", (unsigned long)damage.page,
	         (unsigned long)damage.offset,
	         damage.is_unreadable ? "causes an I/O error; check the disk" : "is damaged",
	         table[0] ? ", in table " : "", table);
	return true;
}

/* ---- which nodes ---- */

/* Pages that were read before are forgotten, so that they are read again. */
static void
trust(sqlite3 *db, int is_trusted)
{
	static const int files[] = {SQLITE_FCNTL_FILE_POINTER, SQLITE_FCNTL_JOURNAL_POINTER};

	for (unsigned i = 0; i < 2; i++) {
		sqlite3_file *file = NULL;

		if (sqlite3_file_control(db, "main", files[i], &file) == SQLITE_OK && file &&
		    file->pMethods)
			file->pMethods->xFileControl(file, PAGES_TRUST, &is_trusted);
	}
	sqlite3_db_release_memory(db);
}

/* Parent and name of each node, one string behind the other. */
static void
read_names(sqlite3 *db, struct buffer *names)
{
	sqlite3_stmt *statement = NULL;

	if (sqlite3_prepare_v2(db, "SELECT parent, name FROM node ORDER BY parent, name", -1,
	                       &statement, NULL) != SQLITE_OK)
		return;
	while (sqlite3_step(statement) == SQLITE_ROW)
		for (int i = 0; i < 2; i++) {
			const char *text = (const char *)sqlite3_column_text(statement, i);

			buffer_append(names, text ? text : "", text ? strlen(text) + 1 : 1);
		}
	sqlite3_finalize(statement);
}

static bool
is_readable(sqlite3_stmt *statement, const char *parent, const char *name)
{
	sqlite3_reset(statement);
	sqlite3_bind_text(statement, 1, parent, -1, SQLITE_STATIC);
	sqlite3_bind_text(statement, 2, name, -1, SQLITE_STATIC);
	if (sqlite3_step(statement) != SQLITE_ROW)
		return false;
	/* Long values continue on other pages, which are read only now. */
	return sqlite3_column_type(statement, 0) == SQLITE_NULL ||
	       sqlite3_column_blob(statement, 0) != NULL || sqlite3_column_bytes(statement, 0) == 0;
}

uint64_t
damage_each_node(sqlite3 *db, void (*each)(void *context, const char *path), void *context)
{
	struct buffer names = {0};
	sqlite3_stmt *statement = NULL;
	uint64_t count = 0;

	trust(db, 1);
	read_names(db, &names);
	trust(db, 0);
	if (sqlite3_prepare_v2(
		    db,
		    "SELECT iif(large, (SELECT data FROM large WHERE id = node.large), data)"
		    " FROM node WHERE parent = ? AND name = ?",
		    -1, &statement, NULL) == SQLITE_OK) {
		const char *end = (const char *)names.bytes + names.size;

		for (const char *parent = (const char *)names.bytes; parent < end;) {
			const char *name = parent + strlen(parent) + 1;

			if (!is_readable(statement, parent, name)) {
				char path[PATH_SIZE_MAX + 64];

				snprintf(path, sizeof path, "%s%s%s", parent,
				         strcmp(parent, "/") == 0 ? "" : "/", name);
				each(context, path);
				count++;
			}
			parent = name + strlen(name) + 1;
		}
	}
	sqlite3_finalize(statement);
	buffer_fini(&names);
	return count;
}

/* ---- for the log ---- */

static void
log_node(void *context, const char *path)
{
	unsigned *told = context;

	if ((*told)++ < NODES_TOLD_MAX)
		log_error("the data of node %s is damaged", path);
}

/* Databases of earlier versions lack some tables. */
static bool
is_table_damaged(sqlite3 *db, const char *table)
{
	char sql[64];

	snprintf(sql, sizeof sql, "SELECT * FROM %s NOT INDEXED", table);
	return (sqlite3_exec(db, sql, NULL, NULL, NULL) & 0xff) == SQLITE_CORRUPT;
}

/* A recovery verifies the nodes with the state hash (server/storage/backup/extract.h), and for that
 * it needs the rows of these tables.  Returns false if none is damaged. */
static bool
log_needed_table(sqlite3 *db)
{
	static const struct {
		const char *name;
		bool may_be_empty;
	} tables[] = {
		{"meta", false}, {"member", false}, {"quota", true}, {"cut", true}, {"acl", true},
	};

	for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++) {
		if (!is_table_damaged(db, tables[i].name))
			continue;
		log_error("the table %s is damaged, so %s: restore the newest backup%s; see DAMAGE "
		          "in synodd(8)",
		          tables[i].name,
		          tables[i].may_be_empty ? "a recovery works only if it was empty"
		                                 : "no recovery is possible",
		          tables[i].may_be_empty ? " if `synodd --recover -n` refuses" : "");
		return true;
	}
	return false;
}

void
damage_log(sqlite3 *db)
{
	char text[DAMAGE_TEXT_SIZE];
	unsigned told = 0;

	log_error("the database is damaged: %s",
	          damage_describe(db, text) ? text : "a page cannot be read");
	uint64_t count = damage_each_node(db, log_node, &told);
	if (count > NODES_TOLD_MAX)
		log_error("the data of %lu more node%s is damaged",
		          (unsigned long)(count - NODES_TOLD_MAX),
		          count - NODES_TOLD_MAX == 1 ? "" : "s");
	if (is_table_damaged(db, "deferred_log"))
		log_error(
			"the write buffer is damaged: the latest changes of any node may be lost");
	else if (count == 0 && !log_needed_table(db))
		log_warning("no node is affected, but backups fail: to save the nodes, stop the "
		            "member and run `synodd --recover`; see DAMAGE in synodd(8)");
}
