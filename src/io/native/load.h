// The description of a load, from which each lane chooses its operations alone. lanes/load/load.ts explains the fields and lanes/load/picker.ts
// chooses in the same way; lanes/load/load-memory.ts writes this layout, and a test compares the two.
#ifndef LOAD_H
#define LOAD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

typedef int64_t Int;
/** Where a table or a text begins, in bytes from the start of the load; 0: there is none. */
typedef int64_t At;

#define AT(type, load, at) ((type *)((char *)(load) + (at)))

enum Order { RANDOM, ONCE, STRETCH, FRESH, SKEWED, DRAWN };
enum Naming { NUMBERED, LISTED, NEW, FOLDERS };

/** A folder URI. `path` is 0 for null://. `prefix`: the start of the names. */
typedef struct { At path, uri, prefix; Int flags, endpoint; } Base;

typedef struct {
  Int naming;
  At bases; Int base_count;
  At suffix; Int digits, padding;
  /** Folders have `per_folder` numbers in a row. `dirs`: At of `width` names for each of `depth` levels. */
  Int per_folder, width, depth, top_level, folder_count; At dirs;
  /** NEW: the entry that creates the names, and whether each lane has a folder. */
  Int maker, has_lane_folders;
  /** LISTED: see Listing in lanes/jobs.ts. */
  At text, offsets, base_of;
  Int size; At sizes;
  /** If the size is unknown: pairs of the least and the most that a verified get may find. None: any. */
  At size_ranges;
  Int size_range_count;
  At forms; Int form_count, flags;
  /** With the flag EXACT: the variant that reads must find. */
  Int variant;
  /** With the flag DEVICE: see DeviceFile in stores/operation.ts. */
  Int origin, key;

  Int items, first, step, count;
  Int low, end, run; double foreign;
  Int shuffle, all, has_piles;
  Int blocks; At starts;
  /** The number at each position: see Selection in work/objects/selection.ts. Without a table, `pages` is 0. */
  Int number_first, number_step, pages;
  At page_before, page_stored, page_words;
  /** Only some blocks are items: see work/inventory/blocks/block-runs.ts. `starts` then belongs to the runs. */
  At runs; Int run_count, run_first, run_step;
  /** Objects that a prepare has found with the right size, and hasn't written. */
  _Atomic Int kept;
} Part;

/** See work/objects/skew.ts. */
typedef struct {
  Int count, stride;
  Int hot_ranks;
  double hot_share;
  double exponent, low_area, high_area, sure_distance;
} Skew;

/** This `share` of the puts has `least` to `most` bytes, or one of `size_count` in `sizes`. */
typedef struct {
  double share;
  Int least, most;
  At sizes;
  Int size_count;
} SizeChoice;

typedef struct {
  _Atomic Int cursor;
  _Atomic uint32_t in_use; char pad[52];
  Int kind, flags, op, order, is_epoch;
  Int first_part, part_count, items;
  Int batch, shuffle, limit, block;
  At own; Int own_count;
  /** Of puts. None: the part knows the sizes. */
  At size_choices;
  Int size_choice_count;
  At tag;
  /** Only in the order SKEWED. */
  At skew;
  /** If a part has piles: a uint32_t for each of them. See lanes/load/piles.ts. */
  At pile_counts;
  /** Only with the flag IN_BLOCKS. */
  Int call_bytes;
  Int pad2[4];
} Entry;

/**
 * One entry in one lane. `first`, `step`, `count`: its stretch, or the items that it has taken of a cursor. `seed`, `period`: see
 * lanes/load/rewrites.ts. `size_seed`: see work/objects/put-sizes.ts. `pile`: which of the entry's `piles` it takes from.
 */
typedef struct {
  Int weight, first, step, count, made, removed, ran_out, seed, period, written, size_seed, pile, piles;
  /** If other lanes have the same stretch: an Int that counts the items that all of them have taken. */
  At cursor;
} Progress;

enum Arrivals { FIXED, UNIFORM, EXPONENTIAL };
enum { TICKS_PER_GAP = 4096 };

/** See io/system/schedule.ts. It fills one cache line. */
typedef struct {
  _Atomic Int ticks, drawn;
  double per_second, first_ms;
  Int arrivals, seed;
  /** Both are 0 for a rate in operations. */
  _Atomic Int bytes, guess;
} Schedule;

/** See job-files.h. A pointer for each bucket follows it; their number is a power of two. */
typedef struct {
  Int kept_max, buckets, listed;
  /** A lane holds `opening` while it opens a file, so that the others don't open it too. */
  _Atomic uint32_t lock, opening;
} JobFiles;

/** The operations that some lanes may begin together after the warm-up. See lanes/counters/allowances.ts. */
typedef struct { _Atomic Int taken; Int most; } Allowance;

/** `schedule`: 0 without a fixed rate. `job_files`: 0 without jobs. `allowance`: 0 without a limit of operations. */
typedef struct { At schedule; Int seed; At progress, job_files, allowance; } LaneAssignment;

typedef struct {
  _Atomic Int owners;
  At entries; Int entry_count;
  At parts;
  At assignments; Int lanes;
  At allowed; Int allowed_count;
  Int endpoints, tells_all, held_folders;
  double slow_ms;
} Load;

static inline Int largest_block(const Load *load) {
  Int largest = 0;
  for (Int i = 0; i < load->entry_count; i++) {
    Int block = AT(Entry, load, load->entries)[i].block;
    if (block > largest) largest = block;
  }
  return largest;
}

/** Whether all entries transfer blocks, and none has more than `bytes`. */
static inline bool has_only_blocks_up_to(const Load *load, Int bytes) {
  for (Int i = 0; i < load->entry_count; i++) {
    if (AT(Entry, load, load->entries)[i].block == 0) return false;
  }
  return largest_block(load) <= bytes;
}

/** JavaScript and each lane own the load. A lane that hangs may outlive all others. */
static inline void leave_load(Load *load) {
  if (atomic_fetch_sub(&load->owners, 1) == 1) free(load);
}

#endif
