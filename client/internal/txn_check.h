/* Checks a transaction without sending it.  This header is not installed. */
#ifndef CLIENT_INTERNAL_TXN_CHECK_H
#define CLIENT_INTERNAL_TXN_CHECK_H

struct synod_transaction;

/* Return the error with which synod_txn() would refuse to send TRANSACTION, or SYNOD_OK.  After an
 * error, *WHY is a static text or NULL. */
int txn_check(const struct synod_transaction *transaction, const char **why);

#endif
