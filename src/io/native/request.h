// What JavaScript and C share about one lane. system/queue-layout.ts has the same layout, and a test compares the two.
//
// A request is one operation. Each lane has a queue of requests, which works in two directions, one after the other. While the lane runs its
// load (load.h), it writes the requests that JavaScript must hear of. Afterwards JavaScript writes scripted requests, and the lane performs them.
#ifndef REQUEST_H
#define REQUEST_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
  PAGE = 4096,
  /** The most that one system call of a get or put transfers, unless it is IN_BLOCKS. */
  CHUNK = 1 << 20,
  /** Room for a name of 255 bytes, and for the new name of a rename. Each ends with a zero. */
  NAME = 384,
};

enum Kind {
  NOTHING,  // makes contents of `size` bytes, and answers with `length`
  RANGE,    // reads `length` bytes at `offset`
  GET,      // reads a whole file
  PUT,      // creates or replaces a file
  STAT,     // answers with the size
  REMOVE,
  LIST,     // counts the files in `folder` and below
  RMDIR,    // removes an empty folder
  REFUSED,  // JavaScript found out that the operation can't be done
  WRITE,    // writes `length` bytes at `offset` of a file that exists
  MKDIR,
  RENAME,
  SETATTR,  // sets the times of a file to now
  CLOSE,    // closes the files that the lane holds, even after the deadline
  CALL,     // a system call of a captured log: see calls.h
};

enum Flag {
  DIRECT = 1,    // O_DIRECT
  VERIFY = 2,    // compares the data with what it should be
  SPARSE = 4,    // PUT: gives the file `length` bytes without writing them
  RESERVE = 8,   // SPARSE: allocates these bytes if the file system can
  KEEP = 16,     // PUT: leaves a file that has the right size, unless it has holes that this request would fill
  SYNC = 32,     // PUT: fsync before the file is closed. WRITE: fdatasync afterwards
  SYNC_END = 64, // WRITE: fdatasync before the file is closed
  DEVICE = 128,  // RANGE, WRITE: the file is a block device, `offset` counts from its start, and `size` is that of the region
  EXACT = 256,   // VERIFY: only `variant` is right
  WARM = 512,    // for JavaScript: `is_warm` of the lane that reports this request
  IN_BLOCKS = 1024, // GET, PUT: each system call transfers `length` bytes
  AT_RANDOM = 2048, // RANGE, WRITE of a job: the page cache should read nothing ahead
  IN_ORDER = 4096,  // the same: it should read further ahead
  DROPS = 8192,     // RANGE, WRITE of a job: each pass over the file begins by dropping its cached pages
  FOLLOWS = 16384,  // CALL: its pause begins when the lane gets it, and not when the request before has ended
};

/** Results below 0 are -errno, or one of these. */
enum Result {
  NO_FOLDER = -999,     // the lane can't open the folder: JavaScript creates it, or says what is wrong
  TOO_LONG = -1000,     // `detail`: the size of the file
  TRUNCATED = -1001,    // `detail`: bytes found
  CORRUPT = -1002,      // `detail`: the first wrong byte
  MISALIGNED = -1003,   // `detail`: what offsets must be multiples of
  EMPTY = -1004,        // the file has no block to read or write
  NOT_A_FILE = -1005,
  OTHER_LINKS = -1006,  // a hard link, maybe in a place that must not change
  CANCELLED = -1007,
  // These aren't failures.
  NOT_DONE = -1008,     // the time was up before this request could begin
  KEPT = -1009,         // the file had the right size already
};

/** Times are ms by the clock of the JavaScript thread that opened the lane. */
typedef struct {
  double start;           // not before this time; 0: at once
  double offset, length;
  double size;            // of the whole file; -1: unknown
  double pick;            // chooses the range of a file whose size is unknown: 0 to 1
  uint16_t kind, flags;
  int32_t owner;          // with `number`, identifies a file that stays open; 0: it is opened for this request only
  int32_t folder;
  uint32_t name, place;   // hashes of the file's name and folder, for its contents
  uint32_t form;          // see contents.h

  double begun, ended;    // without the time for making and comparing contents
  double result;          // bytes, a size, or a number of files
  double detail;

  double number;
  int32_t entry, part;    // where in the load the request comes from
  int32_t op;             // what JavaScript counts it as
  uint32_t variant;       // of the contents to write or to find, see contents.h
  double moving;          // see `moving_ms` in progress.h
} Request;

/** Whether a request has failed, so that JavaScript decides what to do. */
static inline bool has_failed(double result) { return result < 0 && result > NOT_DONE; }

/** Whether a lane takes the next request. */
enum Halt {
  HALTED, // not before JavaScript has decided what to do: before the start, and after a request that failed
  RUNS,
  AGAIN,  // first comes the extra request after the queue, which repeats one
};

typedef struct {
  _Atomic uint32_t head; char pad1[60]; // scripted requests written
  _Atomic uint32_t tail;                // scripted requests finished
  _Atomic double lease;                 // from this time on, requests wait for a new lease. Each request reads this cache line anyway
  _Atomic double due;                   // `start` of the request in progress. It is set before `busy`
  _Atomic double opening_ms; char pad2[32]; // the measured time in which the lane has opened or created files
  _Atomic uint32_t halt;
  _Atomic uint32_t stop;    // 1: no further request begins, and long ones end early
  uint32_t calls, closed;   // only for workers in place of these threads, see queue-workers.ts
  double start;             // of the stage
  double deadline;          // no request begins later
  double resume;            // after a failure: not before this time
  _Atomic double waited;    // time without requests, ms
  _Atomic double begun;     // when the lane began
  double measured_from;     // end of the warm-up
  double warm_until;        // requests that were planned for the warm-up belong to it if they begin before this time
  _Atomic double busy;      // when the request in progress began; 0: there is none
  _Atomic double moved;     // when a long request last made progress
  _Atomic double kept;      // files that the load found with the right size
  _Atomic double lag;       // at a fixed rate: the longest delay of a request after it was due
  _Atomic double planned;   // requests that were due in the measured time
  _Atomic double queued;    // those of them that have waited for a free lane
  double ended;             // of the load
  _Atomic uint32_t told;    // requests of the load that the lane has written
  _Atomic uint32_t heard;   // those that JavaScript has read
  _Atomic uint32_t loading; // 1 until the load has ended
  _Atomic int32_t busy_op;  // `op` of the request in progress
  _Atomic double occupied;  // in the first lane of a thread: the share of the measured time in which it didn't sleep
  _Atomic double unaided;   // how often the lane has held up its ring, because its deputy couldn't start
  _Atomic double unfinished; // bytes that the request in progress has transferred
  _Atomic double long_call;  // 1 while it is in a call that can't show progress
  double silence;            // its longest time without progress so far, ms
  _Atomic double queued_ms;  // the sum of the waits of `queued`
} Marks;

// A system call leaves the CPU's branch predictors and instruction cache cold. So the code for a cached block should run straight through.
#define MOSTLY(condition) __builtin_expect(!!(condition), 1)
#define RARELY(condition) __builtin_expect(!!(condition), 0)

#define SET(place, value) atomic_store_explicit(&(place), value, memory_order_relaxed)
#define GET_NOW(place) atomic_load_explicit(&(place), memory_order_relaxed)

#endif
