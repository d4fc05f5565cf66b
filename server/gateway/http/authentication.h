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

/* Return true if access control is enabled and EXCHANGE presents a token, valid or not. */
bool authentication_has_token(const struct exchange *exchange);

/* Have the member check the credentials of EXCHANGE, then call NEXT or send the error.  Only code
 * that makes no other call with the user's handle needs this. */
void authentication_verify(struct exchange *exchange, void (*next)(struct exchange *exchange));

#endif
