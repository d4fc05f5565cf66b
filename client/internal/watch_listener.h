/* Readiness of a watch without on_event.  This header is not installed, and libsynod does not
 * export the function. */
#ifndef CLIENT_INTERNAL_WATCH_LISTENER_H
#define CLIENT_INTERNAL_WATCH_LISTENER_H

struct synod_watch;

/* Call ON_QUEUED after each event that is queued for synod_watch_next() from now on.  It runs with
 * the watch's lock held, so it must not call the library. */
void watch_set_listener(struct synod_watch *watch, void (*on_queued)(void *context), void *context);

#endif
