// What JavaScript calls. Node and Deno load this module alike. Each JavaScript thread has its own lanes.
#include "cache.h"
#include "calls.h"
#include "contents.h"
#include "locks.h"
#include "threads.h"
#include "urgency.h"
#include <errno.h>
#include <malloc.h>
#include <node_api.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { ARGUMENTS = 10 };

static _Thread_local Thread **threads;
static _Thread_local Lane **lanes;
static _Thread_local uint32_t thread_count, lane_count;
static _Thread_local Load *load;
static _Thread_local Handles *handles;
static _Thread_local Increases *increases;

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

static napi_value fail(napi_env env, int error) {
  char message[300];
  const char *advice = error == EAGAIN ? ". Lower concurrency, or allow more threads (ulimit -u, TasksMax, or the PID limit of the pod)" : "";
  snprintf(message, sizeof message, "Could not start a lane: %s%s", strerror(error), advice);
  napi_throw_error(env, "LANE_LOST", message);
  return 0;
}

static napi_value view(napi_env env, void *memory, size_t bytes) {
  napi_value result;
  napi_create_external_arraybuffer(env, memory, bytes, 0, 0, &result);
  return result;
}

/** newLoad(bytes): empty memory for the load of the lanes that are opened next. */
static napi_value new_load(napi_env env, napi_callback_info info) {
  enum { CACHE_LINE = 64 };
  size_t bytes = read_arguments(env, info).number[0];
  void *memory;
  if (!increases) increases = calloc(1, sizeof *increases);
  if (load || !increases || posix_memalign(&memory, CACHE_LINE, bytes) != 0) return fail(env, ENOMEM);
  load = memset(memory, 0, bytes);
  load->owners = 1;
  return view(env, load, bytes);
}

/** newHandles(count): places for the files that the calls of the lanes which are opened next keep open. */
static napi_value new_places(napi_env env, napi_callback_info info) {
  if (handles || !(handles = new_handles(read_arguments(env, info).number[0]))) return fail(env, ENOMEM);
  return 0;
}

/**
 * open(count, queueLength, files, bufferBytes, origin, fillers, interface, usualPages, onFuse): the memory of lanes that share a
 * thread; none if the interface is denied.
 */
static napi_value open_some(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  uint32_t count = a.number[0];
  Sizes sizes = {a.number[1], a.number[2], a.number[3], a.number[4], count == 1 && a.number[5] != 0, a.number[6],
    .keeps_pages = a.number[7] != 0, .is_on_fuse = a.number[8] != 0, .handles = handles};
  Thread **more_threads = realloc(threads, (thread_count + 1) * sizeof *threads);
  if (more_threads) threads = more_threads;
  Lane **more_lanes = realloc(lanes, (lane_count + count) * sizeof *lanes);
  if (more_lanes) lanes = more_lanes;
  Thread *opened = more_threads && more_lanes ? open_thread(count, sizes, load, lane_count) : 0;
  if (!opened && errno != ENOSYS) return fail(env, errno);
  napi_value result;
  napi_create_array(env, &result);
  if (opened) threads[thread_count++] = opened;
  for (uint32_t i = 0; opened && i < count; i++) {
    Lane *l = lanes[lane_count++] = opened->lanes[i];
    napi_set_element(env, result, i, view(env, l->marks, l->shared_bytes));
  }
  return result;
}

static void end_all(void *unused) {
  (void)unused;
  while (thread_count > 0) close_thread(threads[--thread_count]);
  if (load) leave_load(load);
  leave_handles(handles);
  free(threads), free(lanes), free(increases);
  threads = 0, lanes = 0, lane_count = 0, load = 0, handles = 0, increases = 0;
}

/** sums(lane, into): see collect_sums. */
static napi_value read_sums(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  if (!load || a.number[0] >= lane_count || a.length < SUMS * keys_of(load)) return number(env, 0);
  return number(env, collect_sums(&lanes[(uint32_t)a.number[0]]->tallies, (double *)a.data));
}

/** latencies(key, into): what is new in the histograms of all lanes, see take_increases. */
static napi_value read_latencies(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  if (!load || a.length < 2 * COUNTERS) return number(env, 0);
  for (uint32_t i = 0; i < lane_count; i++) collect_counters(&lanes[i]->tallies, a.number[0], increases);
  return number(env, take_increases(increases, (double *)a.data));
}

/** close(): ends all lanes of this JavaScript thread. Their memory must not be touched any more. */
static napi_value close_all(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
  end_all(0);
  return 0;
}

/** poll(seen, ms): see poll_threads. */
static napi_value poll_all(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  return number(env, poll_threads(threads, thread_count, a.number[0], a.number[1]));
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

/** fill(into, name, place, copies, filled, halvings, variant, first): writes whole pages of an object, from its page `first`. */
static napi_value fill(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  Contents contents = {a.number[1], a.number[2], a.number[3], a.number[4], a.number[5], a.number[6], false};
  fill_pages(a.data, contents, a.number[7], a.length / PAGE);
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

/** blockUnit(fd): the bytes of the blocks in which its file system counts space, or -errno. */
static napi_value block_unit(napi_env env, napi_callback_info info) {
  struct statfs s;
  return number(env, fstatfs(read_arguments(env, info).number[0], &s) == 0 ? s.f_frsize : -errno);
}

/** urgency(level) of this thread: 2 before it waits for a start, 1 before its first operation, 0 afterwards. */
static napi_value set_urgency(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  if (a.number[0] == 0) be_usual();
  else if (a.number[0] == 1) use_short_slices();
  else be_urgent();
  return 0;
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

/** syncFileSystem(fd): waits until the file system of an open file has written all its data. Returns 0 or -errno. */
static napi_value sync_file_system(napi_env env, napi_callback_info info) {
  int fd = read_arguments(env, info).number[0];
  return number(env, syscall(SYS_syncfs, fd) == 0 ? 0 : -errno);
}

/** lock(fd, takes, bytes): see lock_range, or lock_file if `bytes` is 0. */
static napi_value lock(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  if (a.number[2] == 0) return number(env, lock_file(a.number[0], a.number[1]));
  return number(env, lock_range(a.number[0], a.number[1], a.number[2]));
}

/** claim(writes, path): see claim_device. `path` ends with a zero. */
static napi_value claim(napi_env env, napi_callback_info info) {
  Arguments a = read_arguments(env, info);
  return number(env, claim_device(a.data, a.number[0]));
}

/** unclaim(fd): closes what `claim` has opened. */
static napi_value unclaim(napi_env env, napi_callback_info info) {
  close(read_arguments(env, info).number[0]);
  return 0;
}

NAPI_MODULE_INIT() {
#define EXPORT(name, function) {name, 0, function, 0, 0, 0, napi_enumerable, 0}
  const napi_property_descriptor all[] = {
    EXPORT("newLoad", new_load), EXPORT("newHandles", new_places),
    EXPORT("open", open_some), EXPORT("poll", poll_all), EXPORT("close", close_all),
    EXPORT("sums", read_sums), EXPORT("latencies", read_latencies),
    EXPORT("clock", read_clock), EXPORT("clockCost", clock_cost), EXPORT("urgency", set_urgency),
    EXPORT("setBase", set_base), EXPORT("fill", fill),
    EXPORT("placeOf", place_of), EXPORT("entries", read_entries), EXPORT("directUnit", direct_unit), EXPORT("blockUnit", block_unit),
    EXPORT("drop", drop), EXPORT("toDrop", ask_to_drop), EXPORT("syncFileSystem", sync_file_system),
    EXPORT("lock", lock), EXPORT("claim", claim), EXPORT("unclaim", unclaim),
  };
  // Otherwise glibc raises this limit by itself, and the heap keeps growing with each stage.
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
  napi_define_properties(env, exports, sizeof all / sizeof *all, all);
  napi_add_env_cleanup_hook(env, end_all, 0);
  return exports;
}
