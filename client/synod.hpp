/*
 * Synod for C++17: the C interface with owners, strings and exceptions.
 *
 * Everything here is a thin cover over <synod/synod.h> and <synod/discovery.h>, which document
 * what each call promises.  An object ends what it stands for when it is destroyed.  Calls block; an
 * outcome that is no answer is thrown as synodpp::error.  What is not covered (asynchronous calls,
 * transactions, own loops) is one native() away, and the options structures are those of C.
 *
 *     synodpp::client client;                          // $SYNOD_ENDPOINTS, or this machine
 *     client.put("/colour", "blue");
 *     if (auto node = client.get("/colour"))
 *             std::cout << node->data.value_or("") << '\n';
 *     synodpp::lock lock(client, "/locks/report");     // waits for its turn
 *     client.put("/report", "done", lock.fenced());
 *
 * A client outlives what was made with it.  Objects can be moved, not copied; each may be used by one
 * thread at a time, the client by many.
 *
 * Callbacks.  Elections, registrations, resolvers and caches take a `callbacks` structure of
 * std::function, of which each may be empty.  They run as synod.h describes: on a library thread,
 * possibly before the constructor has returned, and they must not block.  Their arguments are valid
 * during the call; use the object that they receive, not the variable that is being constructed.
 *
 * The object owns its callbacks.  Its destructor waits for those that run, destroys them, and none
 * starts afterwards; so do not hold a mutex that they take.  Inside a callback a destructor does not
 * wait, and the functions are destroyed when the last one has returned.  An exception that leaves a
 * callback goes to `on_exception`, or to stderr.
 */
#ifndef SYNOD_HPP
#define SYNOD_HPP

#include "cpp/cache.hpp"
#include "cpp/candidate.hpp"
#include "cpp/client.hpp"
#include "cpp/election.hpp"
#include "cpp/lock.hpp"
#include "cpp/queue.hpp"
#include "cpp/registration.hpp"
#include "cpp/resolver.hpp"
#include "cpp/retry.hpp"
#include "cpp/services.hpp"
#include "cpp/watch.hpp"

#endif
