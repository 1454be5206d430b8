#define _GNU_SOURCE
#include "filler.h"
#include "system.h"
#include <sched.h>
#include <sys/prctl.h>

/** 256 KiB. Waking a thread takes about as long as making half of that. */
enum { PAGES_MIN = 64 };

static const double ORDER_WAIT_NS = 1e10;
static const double END_WAIT_NS = 1e6;

static bool change(Filler *f, uint32_t from, uint32_t to) {
  return atomic_compare_exchange_strong(&f->state, &from, to);
}

static void *fill_orders(void *argument) {
  Filler *f = argument;
  prctl(PR_SET_NAME, "filler", 0, 0, 0);
  // With this policy, it doesn't take the CPU from the lane that has woken it.
  sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0});

  for (uint32_t state; (state = atomic_load(&f->state)) != ENDING;) {
    if (state != ORDERED) {
      futex_wait(&f->state, state, ORDER_WAIT_NS);
    } else if (change(f, ORDERED, FILLING)) {
      fill_pages(f->spare, f->piece.contents, f->piece.first, f->piece.pages);
      change(f, FILLING, READY);
    }
  }

  // The lane may be freed from here on.
  atomic_store(&f->is_alive, 0);
  return 0;
}

bool start_filler(Filler *f, char *spare) {
  f->spare = spare;
  atomic_store(&f->state, IDLE);
  atomic_store(&f->is_alive, 1);
  return start_thread(fill_orders, f) == 0;
}

void order_piece(Filler *f, Piece piece) {
  if (piece.pages < PAGES_MIN) return;

  change(f, ORDERED, IDLE);
  if (atomic_load(&f->state) == FILLING) return;

  f->piece = piece;
  atomic_store(&f->state, ORDERED);
  futex_wake(&f->state, 1);
}

static bool are_equal(Piece a, Piece b) {
  Contents x = a.contents;
  Contents y = b.contents;
  bool is_same_object = x.name == y.name && x.place == y.place && x.variant == y.variant;
  bool is_same_form = x.copies == y.copies && x.filled == y.filled && x.halvings == y.halvings;
  return is_same_object && is_same_form && a.first == b.first && a.pages == b.pages;
}

bool take_piece(Filler *f, Piece piece, char **buffer) {
  // An order that the filler hasn't begun would come too late.
  change(f, ORDERED, IDLE);
  if (!change(f, READY, IDLE) || !are_equal(f->piece, piece)) return false;

  char *filled = f->spare;
  f->spare = *buffer;
  *buffer = filled;
  return true;
}

void dismiss_filler(Filler *f) {
  atomic_store(&f->state, ENDING);
  futex_wake(&f->state, 1);
  while (atomic_load(&f->is_alive)) sleep_ns(END_WAIT_NS);
}
