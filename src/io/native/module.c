// What JavaScript calls. Node and Deno load this module alike. Each JavaScript thread has its own lanes.
#include "cache.h"
#include "lanes.h"
#include <errno.h>
#include <malloc.h>
#include <node_api.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ARGUMENTS = 8 };

static _Thread_local Lanes **lanes;
static _Thread_local uint32_t lane_count;

typedef struct { double number[ARGUMENTS]; char *data; size_t length; } Arguments;

/** Reads numbers, and at most one typed array. */
static Arguments read_arguments(napi_env env, napi_callback_info info) {
  napi_value given[ARGUMENTS];
  size_t count = ARGUMENTS;
  Arguments a = {0};
  napi_get_cb_info(env, info, &count, given, 0, 0);
  for (size_t i = 0; i < count && i < ARGUMENTS; i++) {
    if (napi_get_value_double(env, given[i], &a.number[i]) == napi_ok) continue;
    napi_get_typedarray_info(env, given[i], 0, &a.length, (void **)&a.data, 0, 0);
  }
  return a;
}

static napi_value number(napi_env env, double value) {
  napi_value result;
  napi_create_double(env, value, &result);
  return result;
}

/** open(count, rows, files, bufferBytes, origin): lanes that share a thread. Returns the memory of each queue. */
static napi_value open_some(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  uint32_t count = a.number[0];
  Sizes sizes = {a.number[1], a.number[2], a.number[3], a.number[4]};
  Lanes **all = realloc(lanes, (lane_count + 1) * sizeof *all);
  if (all) lanes = all;
  Lanes *opened = all ? open_lanes(count, sizes) : 0;
  if (!opened) {
    char message[100];
    snprintf(message, sizeof message, "Could not start a lane: %s", strerror(errno));
    napi_throw_error(env, "LANE_LOST", message);
    return 0;
  }
  lanes[lane_count++] = opened;
  napi_value result;
  napi_create_array_with_length(env, count, &result);
  for (uint32_t i = 0; i < count; i++) {
    napi_value memory;
    napi_create_external_arraybuffer(env, opened->queues[i]->marks, opened->queues[i]->bytes, 0, 0, &memory);
    napi_set_element(env, result, i, memory);
  }
  return result;
}

static void end_all(void *unused) {
  (void)unused;
  while (lane_count > 0) close_lanes(lanes[--lane_count]);
  free(lanes);
  lanes = 0;
}

/** close(): ends all lanes of this JavaScript thread. Their memory must not be touched any more. */
static napi_value close_all(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
  end_all(0);
  return 0;
}

/** turn(seen, ms): see take_turns. */
static napi_value turn(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  return number(env, take_turns(lanes, lane_count, a.number[0], a.number[1]));
}

/** clock(): ns of the clock that lanes use. */
static napi_value read_clock(napi_env env, napi_callback_info info) {
  (void)info;
  return number(env, now_ns());
}

/** clockCost(): what reading the clock takes, ns. The fastest of several tries counts: others were interrupted. */
static napi_value clock_cost(napi_env env, napi_callback_info info) {
  (void)info;
  enum { TRIES = 5, READS = 4000 };
  double best = 1e9;
  for (int i = 0; i < TRIES; i++) {
    double from = now_ns(), last = from;
    for (int n = 0; n < READS; n++) last = now_ns();
    if (last - from < best) best = last - from;
  }
  return number(env, best / READS);
}

/** setBase(page): the page from which all contents are made. */
static napi_value set_base(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  if (a.length == sizeof base_page / sizeof *base_page) memcpy(base_page, a.data, sizeof base_page);
  return 0;
}

/** fill(into, name, place, copies, filled, first): writes contents of an object from its page `first`; `into` has whole pages. */
static napi_value fill(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  Contents contents = {a.number[1], a.number[2], a.number[3], a.number[4]};
  fill_pages(a.data, contents, a.number[5], a.length / PAGE);
  return 0;
}

/** placeOf(fd, into): writes the path of an open file, or of this program if `fd` is below 0; returns its length, or -1. */
static napi_value place_of(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  char link[40] = "/proc/self/exe";
  if (a.number[0] >= 0) snprintf(link, sizeof link, "/proc/self/fd/%d", (int)a.number[0]);
  return number(env, readlink(link, a.data, a.length));
}

/** entries(fd, into): reads more entries of an open folder, as in getdents64(2). Returns their bytes, 0 at the end, or -errno. */
static napi_value read_entries(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  int64_t got = syscall(SYS_getdents64, (int)a.number[0], a.data, a.length);
  return number(env, got < 0 ? -errno : got);
}

/** directUnit(fd): what offsets of direct I/O must be multiples of; 0 if it isn't supported, -1 if the system doesn't say. */
static napi_value direct_unit(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  return number(env, known_unit(a.number[0]));
}

/** urgency(level) of this thread: 2 before it waits for a start, 1 before its first operation, 0 afterwards. */
static napi_value set_urgency(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  if (a.number[0] == 0) be_usual();
  else if (a.number[0] == 1) take_short_turns();
  else be_urgent();
  return 0;
}

/** hasRing(): 1 if lanes can share a thread. */
static napi_value ask_ring(napi_env env, napi_callback_info info) {
  (void)info;
  return number(env, has_ring());
}

/** drop(paths): see drop_cached; 1 if it has begun. */
static napi_value drop(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  return number(env, drop_cached(a.data, a.length));
}

/** toDrop(): see lists_to_drop. */
static napi_value ask_to_drop(napi_env env, napi_callback_info info) {
  (void)info;
  return number(env, lists_to_drop());
}

NAPI_MODULE_INIT() {
  const napi_property_descriptor all[] = {
    {"open", 0, open_some, 0, 0, 0, napi_enumerable, 0},       {"close", 0, close_all, 0, 0, 0, napi_enumerable, 0},
    {"turn", 0, turn, 0, 0, 0, napi_enumerable, 0},            {"clock", 0, read_clock, 0, 0, 0, napi_enumerable, 0},
    {"clockCost", 0, clock_cost, 0, 0, 0, napi_enumerable, 0},
    {"setBase", 0, set_base, 0, 0, 0, napi_enumerable, 0},     {"fill", 0, fill, 0, 0, 0, napi_enumerable, 0},
    {"placeOf", 0, place_of, 0, 0, 0, napi_enumerable, 0},     {"entries", 0, read_entries, 0, 0, 0, napi_enumerable, 0}, {"directUnit", 0, direct_unit, 0, 0, 0, napi_enumerable, 0}, {"urgency", 0, set_urgency, 0, 0, 0, napi_enumerable, 0},
    {"hasRing", 0, ask_ring, 0, 0, 0, napi_enumerable, 0},
    {"drop", 0, drop, 0, 0, 0, napi_enumerable, 0},            {"toDrop", 0, ask_to_drop, 0, 0, 0, napi_enumerable, 0},
  };
  // Otherwise glibc raises this limit by itself, and the heap keeps growing with each stage.
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
  napi_define_properties(env, exports, sizeof all / sizeof *all, all);
  napi_add_env_cleanup_hook(env, end_all, 0);
  return exports;
}
