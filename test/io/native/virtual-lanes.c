// Runs the lanes of a fixed rate on a virtual clock, for schedule.long.test.ts. It reads the schedule and then the time of each operation,
// and prints when each was due and when it began. The last line has the lanes' counts of waits.
#include "lane.h"
#include <math.h>
#include <stdio.h>

enum { LANES_MAX = 64, START_MS = 1000, CLOCK_READ_NS = 10 };

static double virtual_ns;

double __wrap_now_ns(void) { return virtual_ns += CLOCK_READ_NS; }
void __wrap_sleep_ns(double ns) { virtual_ns += ns; }

int64_t __wrap_perform(Files *io, Request *r, const char *name) {
  (void)io;
  (void)name;
  double ms;
  if (scanf("%lf", &ms) != 1) exit(1);
  printf("%.9f %.9f\n", r->start - START_MS, r->begun - START_MS);
  virtual_ns += ms * 1e6;
  return 0;
}

/** Stats on null://. */
static struct Example {
  Load load;
  Entry entry;
  Part part;
  Base base;
  Schedule schedule;
  LaneAssignment assignments[LANES_MAX];
  Progress progress[LANES_MAX];
  Int form;
} x;

#define PLACE(field) ((At)offsetof(struct Example, field))

static Lane *open_lane(int number, double duration_ms) {
  x.progress[number].weight = 1;
  x.assignments[number] = (LaneAssignment){.schedule = PLACE(schedule), .progress = PLACE(progress) + number * sizeof(Progress)};
  Lane *l = new_lane((Sizes){.queue_length = 16, .files = 1, .buffer_bytes = 2 * PAGE}, &x.load, number);
  l->marks->start = START_MS;
  l->marks->deadline = START_MS + duration_ms;
  l->marks->halt = RUNS;
  return l;
}

int main(void) {
  Schedule *s = &x.schedule;
  int count;
  double duration_ms;
  if (scanf("%d %lf %lf %lf %ld %ld", &count, &duration_ms, &s->per_second, &s->first_ms, &s->arrivals, &s->seed) != 6) return 1;

  x.load = (Load){.owners = 1, .entries = PLACE(entry), .entry_count = 1, .parts = PLACE(part), .assignments = PLACE(assignments), .lanes = count,
    .endpoints = 1, .held_folders = 1, .slow_ms = INFINITY};
  x.entry = (Entry){.kind = STAT, .part_count = 1, .items = 1};
  x.part = (Part){.bases = PLACE(base), .base_count = 1, .forms = PLACE(form), .form_count = 1, .items = 1, .end = 1, .foreign = 1};
  Lane *lanes[LANES_MAX];
  double free_at[LANES_MAX];
  for (int i = 0; i < count; i++) {
    lanes[i] = open_lane(i, duration_ms);
    free_at[i] = START_MS;
  }

  // Lanes only meet when one becomes free. So the one that is free first performs a whole operation, and then the clock goes back.
  for (;;) {
    int first = 0;
    for (int i = 1; i < count; i++) {
      if (free_at[i] < free_at[first]) first = i;
    }
    if (free_at[first] == INFINITY) break;

    virtual_ns = free_at[first] * 1e6;
    free_at[first] = perform_requests(lanes[first], free_at[first], true);
    if (!has_work(lanes[first])) free_at[first] = INFINITY;
  }

  double queued = 0;
  double queued_ms = 0;
  for (int i = 0; i < count; i++) {
    queued += lanes[i]->marks->queued;
    queued_ms += lanes[i]->marks->queued_ms;
    free_lane(lanes[i]);
  }
  printf("%f %f\n", queued, queued_ms);
}
