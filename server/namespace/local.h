/*
 * Separates the replicated state from what each member has for itself: its history, settings,
 * caches and write buffer.
 *
 * A write must have the same outcome on every member, so the code that decides it cannot name
 * anything that is marked MEMBER_LOCAL.  The Makefile compiles every file of this folder with
 * REPLICATED_STATE_ONLY, except those in NAMESPACE_LOCAL: they store the state, or serve only
 * reads. GCC 12 and Clang enforce this.
 */
#ifndef SERVER_NAMESPACE_LOCAL_H
#define SERVER_NAMESPACE_LOCAL_H

#if defined(REPLICATED_STATE_ONLY) && __has_attribute(unavailable)
#define MEMBER_LOCAL __attribute__((unavailable("it differs between members: see local.h")))
#else
#define MEMBER_LOCAL
#endif

#endif
