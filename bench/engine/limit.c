// The limit: threads that make the same system calls as the engine, read the clock once per operation, and do nothing else.
//   limit range|share|ring|get|put|stat|delete|mkdir FOLDER FILES BYTES BLOCK THREADS DIRECT WARMUP SECONDS WRITE_PERCENT RINGS
//   limit small-pages COMMAND...: runs a command, and all that it starts, without transparent huge pages.
// FILES have BYTES each. `put`, `delete` and `mkdir` take each one once, the others take random ones until the time is up. `ring`: the same as
// `range`, but RINGS threads serve all others through io_uring. `share`: the same as `range`, but each thread stays in its own files.
// Prints the results as one line of JSON.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/io_uring.h>
#include <math.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { SAFE = O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, NAME = 32, LANES_MAX = 1024, PAGE = 4096, LARGE_PAGE = 2 << 20 };

/** In its own cache lines, so that threads don't wait for each other. */
typedef struct {
  _Alignas(128) pthread_t thread;
  uint64_t random;
  char *buffer;
  int folder;
  int *open; // all files, for ranges
  uint64_t ops, warm_ops;
  double begun, ended;
} Lane;

static enum { RANGE, SHARE, RING, GET, PUT, STAT, DELETE, MKDIR } step;
static const char *const steps[] = {"range", "share", "ring", "get", "put", "stat", "delete", "mkdir"};
static Lane lanes[LANES_MAX];
static char (*names)[NAME];
static int direct, write_percent;
static const char *path;
static uint32_t files, lane_count, thread_count;
static uint64_t bytes, block;
static double start, measured_from, deadline; // seconds
static _Atomic uint32_t next_file;

static void check(bool is_good, const char *what) {
  if (is_good) return;
  perror(what);
  exit(1);
}

static double now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec + t.tv_nsec / 1e9;
}

/** A whole number below `end`. */
static uint64_t below(Lane *lane, uint64_t end) {
  lane->random ^= lane->random << 13, lane->random ^= lane->random >> 7, lane->random ^= lane->random << 17;
  return (lane->random >> 32) * end >> 32;
}

/**
 * As in the engine, without the C library: its wrappers check for the cancellation of the thread twice, and the CPU mispredicts each
 * return after a system call.
 */
static inline long call(long number, long a, long b, long c, long d, long e) {
#ifdef __x86_64__
  register long fourth __asm__("r10") = d, fifth __asm__("r8") = e;
  __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c), "r"(fourth), "r"(fifth) : "rcx", "r11", "memory");
  if (number < 0) errno = -number;
  return number;
#else
  return syscall(number, a, b, c, d, e);
#endif
}

static int open_file(const Lane *lane, uint32_t file, int flags) {
  int fd = call(SYS_openat, lane->folder, (long)names[file], flags | SAFE | direct, 0666, 0);
  check(fd >= 0, names[file]);
  return fd;
}

static bool writes(Lane *lane) { return write_percent > 0 && below(lane, 100) < (uint64_t)write_percent; }

static void transfer(Lane *lane, bool is_write, int fd, uint64_t at) {
  check(call(is_write ? SYS_pwrite64 : SYS_pread64, fd, (long)lane->buffer, block, at, 0) == (long)block, steps[step]);
}

static void perform(Lane *lane, uint32_t file) {
  struct statx s;
  long name = (long)names[file];
  switch (step) {
    case RING:
    case SHARE:
    case RANGE: transfer(lane, writes(lane), lane->open[file], below(lane, bytes / block) * block); break;
    case GET:
    case PUT: {
      int fd = open_file(lane, file, step == GET ? O_RDONLY : O_WRONLY | O_CREAT | O_EXCL);
      for (uint64_t at = 0; at < bytes; at += block) transfer(lane, step == PUT, fd, at);
      call(SYS_close, fd, 0, 0, 0, 0);
      break;
    }
    case STAT: check(call(SYS_statx, lane->folder, name, AT_SYMLINK_NOFOLLOW, STATX_TYPE | STATX_SIZE, (long)&s) == 0, "stat"); break;
    case DELETE: check(call(SYS_unlinkat, lane->folder, name, 0, 0, 0) == 0, "delete"); break;
    case MKDIR: check(call(SYS_mkdirat, lane->folder, name, 0777, 0, 0) == 0, "mkdir");
  }
}

/** An operation has ended. Each lane is measured from its first one that ended after the warm-up. */
static void count(Lane *lane, double t) {
  lane->ended = t;
  if (lane->begun >= measured_from) lane->ops++;
  else lane->warm_ops++, lane->begun = t;
}

static void wait_for_start(void) {
  struct timespec t = {start, (start - (time_t)start) * 1e9};
  clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, 0);
}

__attribute__((flatten)) static void *work(void *arg) {
  Lane *lane = arg;
  bool takes_all = step == PUT || step >= DELETE;
  // Gives the thread its own copy of the credentials, whose users each open and close count.
  prctl(PR_SET_KEEPCAPS, 0, 0, 0, 0);
  bool has_share = step == SHARE && files >= lane_count;
  uint32_t own = has_share ? files / lane_count : files;
  uint32_t first = has_share ? (lane - lanes) * own : 0;
  wait_for_start();
  double t = start;
  for (uint32_t file; t < deadline && (file = takes_all ? atomic_fetch_add(&next_file, 1) : first + below(lane, own)) < files; count(lane, t)) {
    perform(lane, file);
    t = now();
  }
  return 0;
}

static void *map(int ring, size_t size, off_t at) {
  void *memory = mmap(0, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, ring, at);
  check(memory != MAP_FAILED, "memory of io_uring");
  return memory;
}

/** Serves every `thread_count`th lane from this one. Each has one read under way. */
static void *work_together(void *arg) {
  struct io_uring_params p = {.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
  int ring = syscall(SYS_io_uring_setup, lane_count, &p);
  check(ring >= 0, "io_uring");
  char *m = map(ring, p.sq_off.array + p.sq_entries * sizeof(uint32_t), IORING_OFF_SQ_RING);
  struct io_uring_sqe *sqes = map(ring, p.sq_entries * sizeof *sqes, IORING_OFF_SQES);
  struct io_uring_cqe *cqes = (void *)(m + p.cq_off.cqes);
  uint32_t *array = (void *)(m + p.sq_off.array);
  _Atomic uint32_t *sq_tail = (void *)(m + p.sq_off.tail), *cq_head = (void *)(m + p.cq_off.head), *cq_tail = (void *)(m + p.cq_off.tail);
  struct iovec buffers[lane_count];
  for (uint32_t i = 0; i < lane_count; i++) buffers[i] = (struct iovec){lanes[i].buffer, PAGE};
  bool is_pinned = block <= PAGE && syscall(SYS_io_uring_register, ring, IORING_REGISTER_BUFFERS, buffers, lane_count) == 0;
  uint8_t write = is_pinned ? IORING_OP_WRITE_FIXED : IORING_OP_WRITE, read = is_pinned ? IORING_OP_READ_FIXED : IORING_OP_READ;
  Lane *idle[lane_count];
  uint32_t idle_count = 0, under_way = 0;
  for (Lane *lane = arg; lane < lanes + lane_count; lane += thread_count) idle[idle_count++] = lane;
  wait_for_start();
  for (double t = start; t < deadline || under_way > 0;) {
    uint32_t begun = t < deadline ? idle_count : 0, tail = *sq_tail;
    for (uint32_t i = 0; i < begun; i++, tail++) {
      Lane *lane = idle[i];
      uint32_t at = array[tail & (p.sq_entries - 1)] = tail & (p.sq_entries - 1);
      sqes[at] = (struct io_uring_sqe){.opcode = writes(lane) ? write : read, .fd = lane->open[below(lane, files)], .len = block,
        .off = below(lane, bytes / block) * block, .addr = (uintptr_t)lane->buffer, .buf_index = is_pinned ? lane - lanes : 0,
        .user_data = (uintptr_t)lane};
    }
    *sq_tail = tail;
    under_way += begun, idle_count = 0;
    for (; begun > 1; begun--) check(syscall(SYS_io_uring_enter, ring, 1, 0, 0, 0, 0) == 1, "io_uring_enter");
    check(syscall(SYS_io_uring_enter, ring, begun, 1, IORING_ENTER_GETEVENTS, 0, 0) == begun, "io_uring_enter");
    t = now();
    uint32_t head = *cq_head, end = *cq_tail;
    for (; head != end; head++, under_way--) {
      struct io_uring_cqe *done = &cqes[head & (p.cq_entries - 1)];
      check(done->res == (int32_t)block, "read");
      count(idle[idle_count++] = (Lane *)(uintptr_t)done->user_data, t);
    }
    *cq_head = head;
  }
  return 0;
}

static double cpu_seconds(void) {
  struct rusage u;
  getrusage(RUSAGE_SELF, &u);
  return u.ru_utime.tv_sec + u.ru_stime.tv_sec + (u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

/** Devices read and write large blocks faster if their memory is in one piece. */
static char *new_buffer(void) {
  char *buffer = aligned_alloc(LARGE_PAGE, LARGE_PAGE);
  check(buffer && block <= LARGE_PAGE, "buffer");
  if (direct && block > PAGE) madvise(buffer, LARGE_PAGE, MADV_HUGEPAGE);
  return buffer;
}

static void prepare(Lane *lane, uint32_t number) {
  lane->random = 0x9e3779b97f4a7c15 * (number + 1);
  lane->buffer = new_buffer();
  check((lane->folder = open(path, O_RDONLY | O_DIRECTORY)) >= 0, path);
  for (uint64_t at = 0; at < block; at += sizeof lane->random) {
    below(lane, 1);
    memcpy(lane->buffer + at, &lane->random, sizeof lane->random);
  }
  if (step > RING) return;
  lane->open = calloc(files, sizeof *lane->open);
  for (uint32_t i = 0; i < files; i++) lane->open[i] = open_file(lane, i, write_percent > 0 ? O_RDWR : O_RDONLY);
}

int main(int given, char **args) {
  if (given > 2 && strcmp(args[1], "small-pages") == 0) {
    check(prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0) == 0 && execvp(args[2], args + 2) == 0, args[2]);
  }
  if (given != 12) return fprintf(stderr, "limit: 11 arguments are needed\n"), 2;
  while (strcmp(steps[step], args[1]) != 0) if (++step > MKDIR) return fprintf(stderr, "limit: unknown step %s\n", args[1]), 2;
  path = args[2], write_percent = atoi(args[10]);
  files = atoi(args[3]), bytes = atoll(args[4]), block = atoll(args[5]), lane_count = atoi(args[6]);
  if (lane_count < 1 || lane_count > LANES_MAX) return fprintf(stderr, "limit: 1 to %d threads\n", LANES_MAX), 2;
  direct = atoi(args[7]) ? O_DIRECT : 0;
  names = calloc(files, NAME);
  for (uint32_t i = 0; i < files; i++) snprintf(names[i], NAME, "prepared-%08u.dat", i);
  for (uint32_t i = 0; i < lane_count; i++) prepare(&lanes[i], i);
  uint32_t rings = atoi(args[11]);
  thread_count = step == RING && rings > 0 && rings < lane_count ? rings : lane_count;

  double cpu = cpu_seconds(), last = 0, total = 0;
  bool takes_all = step == PUT || step >= DELETE;
  start = now() + 0.01;
  measured_from = start + (takes_all ? 0 : atof(args[8])), deadline = takes_all ? INFINITY : measured_from + atof(args[9]);
  for (uint32_t i = 0; i < lane_count; i++) lanes[i].begun = lanes[i].ended = start;
  for (uint32_t i = 0; i < thread_count; i++)
    check(pthread_create(&lanes[i].thread, 0, step == RING ? work_together : work, &lanes[i]) == 0, "thread");
  for (uint32_t i = 0; i < thread_count; i++) pthread_join(lanes[i].thread, 0);
  uint64_t ops = 0, warm_ops = 0;
  for (Lane *lane = lanes; lane < lanes + lane_count; lane++) {
    ops += lane->ops, warm_ops += lane->warm_ops;
    total += lane->ended - lane->begun;
    if (lane->ended > last) last = lane->ended;
  }
  // Threads that ran out of files count until the last one has ended.
  double seconds = takes_all ? last - start : total / lane_count;
  uint64_t all_ops = ops + warm_ops;
  uint64_t moved = step <= RING ? block : step >= STAT ? 0 : bytes;
  printf("{\"ops\":%lu,\"bytes\":%lu,\"seconds\":%.9f,\"cpuUsPerOp\":%.6f}\n", ops, ops * moved, seconds,
    (cpu_seconds() - cpu) * 1e6 / (all_ops ? all_ops : 1));
  return 0;
}
