/* The member's entry point for all that clients send. */
#ifndef SERVER_MEMBER_REQUEST_REQUESTS_H
#define SERVER_MEMBER_REQUEST_REQUESTS_H

#include "server/network/client/clients.h"

extern const struct clients_handler requests_handler;

#endif
