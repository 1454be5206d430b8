// Linux AIO, which fio calls libaio. The sending thread takes each request through the file system, so requests stay in order.
#define _GNU_SOURCE
#include "kernel-queue.h"
#include <linux/aio_abi.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>

typedef struct {
  KernelQueue queue;
  aio_context_t context;
  uint32_t lanes;
  int doorbell;
  bool is_listening;
  struct io_event events[];
} Aio;

static int32_t submit(Aio *aio, struct iocb request) {
  struct iocb *list = &request;
  int64_t taken = call(SYS_io_submit, aio->context, 1, (long)&list, 0, 0);
  return taken < 0 ? taken : 0;
}

static int32_t send_request(KernelQueue *q, uint32_t number, const Request *r, Transfer first, bool may_wait) {
  (void)may_wait;
  return submit((Aio *)q, (struct iocb){
    .aio_data = number,
    .aio_lio_opcode = r->kind == WRITE ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD,
    .aio_fildes = first.fd,
    .aio_buf = (uintptr_t)first.data,
    .aio_nbytes = first.length,
    .aio_offset = r->offset,
  });
}

/** No request ever waits here. */
static void flush(KernelQueue *q) { (void)q; }

/** It needs Linux 4.19. */
static void listen_to_doorbell(KernelQueue *q) {
  Aio *aio = (Aio *)q;
  struct iocb request = {.aio_data = aio->lanes, .aio_lio_opcode = IOCB_CMD_POLL, .aio_fildes = aio->doorbell, .aio_buf = POLLIN};
  aio->is_listening = submit(aio, request) == 0;
}

static uint32_t collect(KernelQueue *q, Completion *into, double ns) {
  Aio *aio = (Aio *)q;
  // The kernel had no memory for that request. Without it, the thread might never wake up.
  if (RARELY(!aio->is_listening)) {
    listen_to_doorbell(q);
    ns = 0;
  }

  struct timespec limit = {ns / 1e9, (int64_t)ns % 1000000000};
  int64_t count = call_once(SYS_io_getevents, aio->context, ns != 0, aio->lanes + 1, (long)aio->events, ns < 0 ? 0 : (long)&limit);
  for (int64_t i = 0; i < count; i++) into[i] = (Completion){aio->events[i].data, aio->events[i].res};
  return count < 0 ? 0 : count;
}

static void close_aio(KernelQueue *q) {
  Aio *aio = (Aio *)q;
  if (aio->context) call_once(SYS_io_destroy, aio->context, 0, 0, 0, 0);
  free(aio);
}

KernelQueue *open_aio(uint32_t count, int doorbell) {
  Aio *aio = calloc(1, sizeof *aio + (count + 1) * sizeof(struct io_event));
  if (!aio) return 0;
  aio->queue = (KernelQueue){send_request, flush, listen_to_doorbell, collect, close_aio};
  aio->lanes = count;
  aio->doorbell = doorbell;

  if (call_once(SYS_io_setup, count + 1, (long)&aio->context, 0, 0, 0) == 0) listen_to_doorbell(&aio->queue);
  if (aio->is_listening) return &aio->queue;

  close_aio(&aio->queue);
  return 0;
}
