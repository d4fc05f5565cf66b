/* The problems of a slow member (server/member/fitness.h), which `synod doctor` recognizes. */
#ifndef SHARED_PROTOCOL_SLOW_MEMBER_H
#define SHARED_PROTOCOL_SLOW_MEMBER_H

#define SLOW_MEMBER  "the member is much slower than the others: "
#define SLOW_STORAGE SLOW_MEMBER "its storage is late; check its disk and its CPU"
#define SLOW_PAUSES  SLOW_MEMBER "it keeps pausing; check its CPU limit and the load of its host"
#define SLOW_LINKS   SLOW_MEMBER "its links are late; check its network for congestion and loss"

/* The measure for those needs a steady load.  This one needs two writes, but compares nothing. */
#define SLOW_JOURNAL "its last journal writes took a second or more; check its disk"

#endif
