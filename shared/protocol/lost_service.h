/* The mark of a service whose last instance to leave has failed: server/namespace/discovery/loss.h.
 */
#ifndef SHARED_PROTOCOL_LOST_SERVICE_H
#define SHARED_PROTOCOL_LOST_SERVICE_H

#define SERVICE_LOST 1 /* the `token` in the stat of /services/NAME */

/* While /services has more children, none gets the mark. */
#define SERVICES_MONITORED_MAX 20000

#endif
