/* Finds the user of a request.  The member verifies the credentials. */
#ifndef SERVER_GATEWAY_HTTP_AUTHENTICATION_H
#define SERVER_GATEWAY_HTTP_AUTHENTICATION_H

#include <stdbool.h>

struct exchange;
struct user_context;

/* Move EXCHANGE to the context of its user.  Return false if it has been answered instead. */
bool authenticate(struct exchange *exchange);

/* The member has rejected the credentials of USER: let the context expire soon. */
void authentication_failed(struct user_context *user);

#endif
