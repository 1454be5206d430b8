// Requests that the kernel performs while the thread goes on. io_uring and Linux AIO both have this form.
#ifndef KERNEL_QUEUE_H
#define KERNEL_QUEUE_H

#include "lane.h"

/** `number`: of the lane. The number after the last lane stands for the doorbell. `got`: bytes, or -errno. */
typedef struct {
  uint32_t number;
  int32_t got;
} Completion;

typedef struct KernelQueue KernelQueue;

struct KernelQueue {
  /** Sends the first transfer of a request, and may block meanwhile. `may_wait`: for the next `send` or `collect`. Returns 0 or -errno. */
  int32_t (*send)(KernelQueue *q, uint32_t number, const Request *r, Transfer first, bool may_wait);
  /** Sends the requests that wait. */
  void (*flush)(KernelQueue *q);
  /** Asks for one completion when the doorbell rings. A new queue listens already. */
  void (*listen)(KernelQueue *q);
  /** Waits at most `ns` for the first completion, or without a limit if `ns` is below 0. Returns how many there are. */
  uint32_t (*collect)(KernelQueue *q, Completion *into, double ns);
  void (*close)(KernelQueue *q);
};

/** Only the thread that opens a queue may use it. Null if the system refuses. `doorbell`: an eventfd. */
KernelQueue *open_uring(Lane **lanes, uint32_t count, int doorbell);
KernelQueue *open_aio(uint32_t count, int doorbell);

#endif
