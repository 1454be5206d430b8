// Lets many lanes share a thread through io_uring: for direct I/O, waking a thread for each operation takes more CPU time than the operation.
#ifndef RING_H
#define RING_H

#include "lane.h"

typedef struct Ring Ring;

/** Only the thread that opens it may use it. Null if the system can't read and write through a ring of this size. */
Ring *open_ring(Lane **all, uint32_t lanes);
void close_ring(Ring *ring);
/** Keeps one row of each lane in progress, until no lane has any. Rows must not have start times. */
void perform_together(Ring *ring, Lane **lanes);

#endif
