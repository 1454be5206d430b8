// What JavaScript and C share: queues of operations. rows.ts has the same layout, and a test compares the two.
//
// Each lane has one queue, a ring of rows. JavaScript writes rows ahead of time and reads their results later. A thread performs them
// in order and reads the clock right before and after each one, so no latency contains JavaScript.
#ifndef LANES_H
#define LANES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
  PAGE = 4096,
  /** The most that one system call transfers. */
  CHUNK = 1 << 20,
  /** A name of 255 bytes and its end. */
  NAME = 256,
  PATIENCE = 100, // how often EAGAIN is worth another try; from a pipe it may last for ever
  ROW_LATENCIES = 128, // room in the ring of latencies, for each row of a queue
  NO_NUMBER = -1,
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
};

enum Flag {
  DIRECT = 1, // O_DIRECT
  VERIFY = 2, // compares the data with what it should be
  OPEN = 4,   // RANGE: the file isn't open yet
  FILL = 8,   // the contents are random, otherwise zeros
  KEEP = 16,  // PUT: leaves a file that has the right size
  SYNC = 32,  // PUT: fsync before the file is closed
};

/** Results below 0 are -errno, or one of these. */
enum Result {
  TRUNCATED = -1001,    // `detail`: bytes found
  CORRUPT = -1002,      // `detail`: the first wrong byte
  MISALIGNED = -1003,   // `detail`: what offsets must be multiples of
  EMPTY = -1004,        // there is no range to read
  NOT_A_FILE = -1005,
  OTHER_LINKS = -1006,  // a hard link, maybe in a place that must not change
  TOO_LONG = -1000,     // `detail`: the size of the file
  CANCELLED = -1007,
  // These aren't failures.
  NOT_DONE = -1008,     // the time was up before this row's turn
  KEPT = -1009,         // the file had the right size already
  REST = -1010,         // a series has taken its time, and isn't complete
};

/**
 * Times are ms by the clock of the thread that opened the queue. JavaScript writes the first 64 bytes and reads the others: with separate
 * cache lines, the two threads wait for each other less often.
 */
typedef struct {
  double start;           // not before this time; 0: at once. Of a series: when it began
  double offset, length;
  double size;            // of the whole file; -1: unknown
  double pick;            // chooses the range of a file whose size is unknown: 0 to 1
  uint16_t kind, flags;
  int32_t file;           // position among the lane's open files; -1: opened for this row only
  int32_t folder;
  uint32_t name, place;   // hashes of the file's name and folder, for its contents. Of a series: `place` is that of the folder alone
  uint16_t copies;        // how often each MiB is written
  uint16_t filled;        // bytes of each page that aren't zero, a multiple of 64

  double begun, ended;    // without the time for making and comparing contents
  double result;          // bytes, a size, or a number of files
  double detail;

  // A series does the same with many files, whose names differ in a number. Quick successes of the expected size are only counted:
  // anything else ends it, and the other results are those of the last operation.
  uint32_t count;         // operations; 0: no series
  uint32_t first, stride; // numbers: `first`, `first + stride` …
  uint32_t choices;       // 0: in this order. Otherwise each one is chosen from so many of them
  uint32_t seed;
  uint32_t done;          // operations whose latencies are in the queue
  uint32_t number;        // of the last file
  uint16_t kept;          // files that had the right size already
  uint8_t digits_at, digits; // where the number is in the name
} Row;

/** Whether a row has failed, so that JavaScript decides what to do. */
static inline bool has_failed(double result) { return result < 0 && result > NOT_DONE; }

/** Whether a lane takes the next row. */
enum Halt {
  HALTED, // not before JavaScript has decided what to do: before the start, and after a row that failed
  RUNS,
  AGAIN,  // first comes the extra row after the ring, which repeats one
};

typedef struct {
  _Atomic uint32_t head; char pad1[60]; // rows written
  _Atomic uint32_t tail; char pad2[60]; // rows finished
  _Atomic uint32_t halt;
  _Atomic uint32_t stop;    // 1: no further row begins, and long ones end early
  uint32_t calls, closed;  // only for workers in place of these threads, see row-workers.ts
  double start;             // of the stage; 0: not known yet
  double deadline;          // no row begins later
  double resume;            // after a failure: not before this time
  double waited;            // time without rows, ms
  double begun;             // when the lane began
  char pad3[8];
} Marks;

/** `number`: of the file, if a series has opened it. */
typedef struct { int fd, unit; double size; uint32_t number; } File;

/** What a queue consists of, in this order: Marks, `rows` + 1 rows, as many names, and latencies. */
typedef struct Queue {
  Marks *marks;
  Row *rows;
  char (*names)[NAME];
  uint32_t *latencies; // of series, ns: a ring
  uint32_t mask, noted;
  size_t bytes;
  char *buffer; size_t buffer_bytes;
  File *files; uint32_t file_count;
  double origin; // when the clock of the JavaScript thread was 0, ns of CLOCK_MONOTONIC
  bool has_large_pages;
  bool expects_new; // whether the last file that was put was new
  double apart;     // time that the current row has spent on contents, ms
} Queue;

typedef struct {
  uint32_t rows;         // a power of two
  uint32_t files;        // that stay open
  uint32_t buffer_bytes; // a multiple of the page size, up to CHUNK
  double origin;
} Sizes;

/** The lanes of one thread. The last of its two owners, the thread and JavaScript, frees it. */
typedef struct {
  _Atomic uint32_t owners;
  _Atomic uint32_t calls;  // the thread sleeps until this changes
  _Atomic uint32_t sleeps;
  _Atomic uint32_t closed;
  uint32_t count;
  Queue *queues[];
} Lanes;

/** Starts a thread for some lanes; with more than one, they share it through io_uring if possible. Null with `errno` if it can't. */
Lanes *open_lanes(uint32_t count, Sizes sizes);
/** Ends the thread as soon as its operation ends. Don't touch the lanes any more. */
void close_lanes(Lanes *lanes);
/** Wakes threads that have something to do, then waits until one needs JavaScript, at most `ms`. Returns what to pass next time. */
uint32_t take_turns(Lanes **all, uint32_t count, uint32_t seen, double ms);

double now_ns(void);
static inline double clock_of(const Queue *q) { return (now_ns() - q->origin) * 1e-6; }

/** What offsets of direct I/O must be multiples of; 0 if it isn't supported, -1 if the system doesn't say. */
int known_unit(int fd);
/** What a PUT needs before it begins: its first contents. False if there is nothing to do, because the file exists (KEEP). */
bool make_ready(Queue *q, Row *r);
/** Performs a row by system calls that block the thread. */
double perform(Queue *q, Row *r);
/** Opens the file of a RANGE row if necessary, and chooses the range. Returns the file, or null with the error in `result`. */
File *open_range(Queue *q, Row *r);
/** Ends a RANGE row after the first call has read `got` bytes into the buffer, or has failed. */
double end_range(Queue *q, Row *r, File *f, int64_t got);

/**
 * Before the buffer is used: a device reads and writes it in one piece if it is in one large page. That doubles the rate of direct I/O.
 * Other rows gain nothing, and would take 2 MiB for each lane.
 */
void prefer_large_pages(Queue *q, const Row *r);
/** The next row of a queue; null if there is none at the moment. */
Row *next_row(const Queue *q);
/** Whether any of these lanes has a row. */
bool has_rows(const Lanes *lanes);
/** Ends a row, and calls JavaScript if it has something to decide. */
void end_row(Queue *q, Row *r);
bool is_over(const Queue *q, double at);
/** Sleeps until a queue may have a row. False if the lanes were closed. */
bool await_rows(Lanes *lanes);
/** Waits until the common start. */
double begin(Queue *q);
/** After the first operation: lets the other lanes and agents of this host begin. */
void let_others_begin(void);
/** Serves all lanes through io_uring until they are closed. False if this isn't possible; nothing has happened then. */
bool work_together(Lanes *lanes);
/** Whether this process may use io_uring. */
bool has_ring(void);

typedef struct { uint32_t name, place, copies, filled; } Contents;
uint32_t mix(uint32_t h);
/** The page from which all contents are made. */
extern uint32_t base_page[PAGE / 4];
/** Writes `pages` pages of contents, from page `first` of the object. */
void fill_pages(char *out, Contents c, uint32_t first, uint32_t pages);
/** The position of the first wrong byte of `data`, which was read at `offset`; -1 if there is none. */
int64_t find_wrong(const char *data, size_t length, uint64_t offset, Contents c);

/** A thread that waits for a start is served first when it wakes up, if the system allows it. */
void be_urgent(void);
/** Call it before the first operation, which may be long. */
void take_short_turns(void);
void be_usual(void);

#endif
