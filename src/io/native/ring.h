// One thread keeps a request of each of its lanes in the kernel. That sends the blocks of a job in order and at its depth, and takes less
// CPU time than waking a thread for each operation. lanes/rings.ts says which lanes work like this.
#ifndef RING_H
#define RING_H

#include "lane.h"

typedef struct Ring Ring;

/**
 * Only the thread that opens it may use it. Null if the system refuses this interface, or a ring of this size. `doorbell`: an eventfd
 * that tells the thread to look at the lanes that had nothing to do.
 */
Ring *open_ring(Lane **lanes, uint32_t count, enum Interface interface, int doorbell);
void close_ring(Ring *ring);
/**
 * Keeps one request of each lane in progress, until no lane has any. The thread only waits for all lanes at once, and leaves all other waits to
 * their deputies. The load must have no limit of concurrency, and the lanes must have the same schedule or none.
 */
void perform_together(Ring *ring);

#endif
