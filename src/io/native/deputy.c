#include "deputy.h"
#include <sys/syscall.h>

void ring_doorbell(int doorbell) {
  uint64_t once = 1;
  call(SYS_write, doorbell, (long)&once, sizeof once, 0, 0);
}

static void set_at_once(const Deputy *d, bool at_once) {
  d->lane->must_not_wait = at_once;
  d->lane->tallies.shared = at_once ? d->of_ring : 0;
  d->lane->io.at_once = at_once && d->opens_files;
  d->lane->folders.at_once = at_once && d->opens_files;
}

void appoint_deputy(Deputy *d, Lane *l, Histograms *of_ring, int doorbell, bool opens_files) {
  d->lane = l;
  d->of_ring = of_ring;
  d->doorbell = doorbell;
  d->opens_files = opens_files;
  l->io.is_in_ring = true;
  set_at_once(d, true);
}

void run_errand(Deputy *d, enum Errand errand, Request *r, int32_t got) {
  Lane *l = d->lane;
  set_at_once(d, false);
  if (errand == NEXT_REQUEST) perform_requests(l, clock_of(l), true);
  else if (errand == WHOLE_REQUEST) finish_request(l, r);
  else {
    r->result = end_block(&l->io, r, got);
    r->ended = clock_of(l) - l->io.apart;
    end_request(l, r);
  }
  set_at_once(d, true);
}

static void run_and_report(Deputy *d, enum Errand errand) {
  run_errand(d, errand, d->request, d->got);
  atomic_store(&d->errand, NO_ERRAND);
  ring_doorbell(d->doorbell);
}

static void *serve(void *argument) {
  Deputy *d = argument;
  for (uint32_t errand; (errand = atomic_load(&d->errand)) != DISMISSED;) {
    if (errand == NO_ERRAND) futex_wait(&d->errand, NO_ERRAND, 100. * NAP_NS);
    else run_and_report(d, errand);
  }
  atomic_store(&d->is_alive, 0);
  futex_wake(&d->is_alive, 1);
  return 0;
}

void send_deputy(Deputy *d, enum Errand errand, Request *r, int32_t got) {
  d->request = r;
  d->got = got;
  atomic_store(&d->errand, errand);
  if (atomic_exchange(&d->is_alive, 1)) futex_wake(&d->errand, 1);
  else if (start_thread(serve, d) != 0) {
    // The process may start no more threads, so the other lanes have to wait.
    atomic_store(&d->is_alive, 0);
    SET(d->lane->marks->unaided, GET_NOW(d->lane->marks->unaided) + 1);
    run_and_report(d, errand);
  }
}

void dismiss_deputy(Deputy *d) {
  atomic_store(&d->errand, DISMISSED);
  while (atomic_load(&d->is_alive)) {
    futex_wake(&d->errand, 1);
    futex_wait(&d->is_alive, 1, NAP_NS);
  }
  // The files are closed and synced when the lane is freed.
  if (d->lane) set_at_once(d, false);
}
