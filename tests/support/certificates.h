/*
 * Certificates for tests, in a directory of their own: made once for each process,
 * removed at its end.
 *
 *     members.crt members.key    the authority of members, and a.crt a.key, b.crt b.key
 *                                for members of these names on loopback
 *     clients.crt clients.key    the authority of clients, and ann.crt ann.key
 */
#ifndef TESTS_SUPPORT_CERTIFICATES_H
#define TESTS_SUPPORT_CERTIFICATES_H

#include "shared/tls/tls_issue.h"

/* "DIRECTORY/NAME"; valid until the process ends. */
const char *certificates_path(const char *name);

/* Make NAME.crt and NAME.key as ORDER says; AUTHORITY: the name of the files of another one. */
void certificates_make(const char *file, struct tls_order order, const char *authority);

/* BYTES into the file NAME, which only its owner can read. */
void certificates_write(const char *name, const void *bytes, size_t size);

/* What a program with these files works with; certificate "a" stands for a.crt and a.key. */
struct tls *certificates_use(const char *certificate, const char *authority, const char *members);

#endif
