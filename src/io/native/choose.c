#include "choose.h"
#include "contents.h"
#include "maths.h"
#include "skew.h"

enum {
  PARTS_PER_LANE = 4, // lanes take less at once towards the end, so that they finish together
  ROUNDS = 6,
  PEEKED_ENTRIES_MAX = 32, // their progress is copied for each look
};

/** See work/objects/selection.ts. */
enum {
  PAGE_NUMBERS = 100000,
  PAGE_WORDS = PAGE_NUMBERS / 32,
  BLOCK_WORDS = 25,
  PAGE_BLOCKS = PAGE_WORDS / BLOCK_WORDS,
};

static Int below(Chooser *c, Int n) { return RARELY(n == 1) ? 0 : random_below(&c->random, n); }
static double fraction(Chooser *c) { return random_fraction(&c->random); }

/** The same order as Permutation in work/objects/permutation.ts, because agents with and without this module share an epoch. */
static Int shuffled(Int index, Int count, Int seed) {
  if (seed < 0) return index;
  uint64_t side = 0, value = index;
  for (uint64_t bit = (uint64_t)1 << (64 - __builtin_clzll(count)) / 2; bit > 0; bit >>= 1) {
    if ((side + bit) * (side + bit) < (uint64_t)count) side += bit;
  }
  side++;
  do {
    uint64_t left = value / side, right = value % side;
    for (uint32_t round = 0; round < ROUNDS; round++) {
      uint64_t next = (left + mix(right ^ mix(seed + round))) % side;
      left = right, right = next;
    }
    value = left * side + right;
  } while (value >= (uint64_t)count);
  return value;
}

Chooser new_chooser(Load *load, Int lane) {
  const LaneAssignment *assignment = AT(LaneAssignment, load, load->assignments) + lane;
  Chooser c = {load, AT(Progress, load, assignment->progress), 0, assignment->seed, false};
  c.random = random_bits(&c.random);
  for (Int i = 0; i < load->entry_count; i++) c.weights += c.progress[i].weight;
  return c;
}

static const Part *part_at(const Chooser *c, Int index) { return AT(Part, c->load, c->load->parts) + index; }
static Entry *entry_at(const Chooser *c, Int index) { return AT(Entry, c->load, c->load->entries) + index; }

/** The position of the last of the sorted values that isn't above `value`. */
static Int last_up_to(const double *values, Int count, Int value) {
  Int low = 0;
  for (Int end = count; end - low > 1;) {
    Int middle = (low + end) / 2;
    if (values[middle] <= value) low = middle;
    else end = middle;
  }
  return low;
}

/** The member of a part's table that has `left` members before it. As `numberAt` in work/objects/selection.ts. */
__attribute__((noinline)) static Int number_at(const Load *load, const Part *p, Int left) {
  const double *before = AT(double, load, p->page_before);
  Int page = last_up_to(before, p->pages, left);
  left -= (Int)before[page];

  Int stored = AT(uint32_t, load, p->page_stored)[page];
  const uint32_t *blocks = AT(uint32_t, load, p->page_words) + stored * (PAGE_BLOCKS + PAGE_WORDS);
  Int block = 0;
  for (Int jump = 64; jump > 0; jump /= 2) {
    if (block + jump < PAGE_BLOCKS && blocks[block + jump] <= left) block += jump;
  }
  left -= blocks[block];

  const uint32_t *words = blocks + PAGE_BLOCKS;
  Int at = block * BLOCK_WORDS;
  for (; left >= __builtin_popcount(words[at]); at++) left -= __builtin_popcount(words[at]);

  uint32_t word = words[at];
  for (; left > 0; left--) word &= word - 1;
  return page * PAGE_NUMBERS + at * 32 + __builtin_ctz(word);
}

/** Points the request to a file. Returns true, which is what its callers answer once they have found one. */
static bool point(const Chooser *c, Request *r, Int part, Int position) {
  const Part *p = part_at(c, part);
  Int number = p->number_first + position * p->number_step;
  if (RARELY(p->pages > 0)) number = number_at(c->load, p, number);

  r->part = part;
  r->number = number;
  r->size = RARELY(p->sizes) ? AT(double, c->load, p->sizes)[number] : p->size;
  return true;
}

/** Finds the part of an item, and makes `item` count from its start. */
static Int part_of(const Chooser *c, const Entry *e, Int *item) {
  Int part = e->first_part;
  for (; RARELY(*item >= part_at(c, part)->items); part++) *item -= part_at(c, part)->items;
  return part;
}

typedef struct { double position, block, width, position_step, block_step; } Run;

/** As `blockAt` in work/inventory/blocks/block-runs.ts. */
__attribute__((noinline)) static bool point_in_run(const Chooser *c, const Entry *e, Request *r, Int part, Int item) {
  const Part *p = part_at(c, part);
  const double *starts = AT(double, c->load, p->starts);
  Int rank = p->run_first + item * p->run_step;
  Int index = last_up_to(starts, p->run_count, rank);
  const Run *run = AT(Run, c->load, p->runs) + index;

  Int within = rank - (Int)starts[index];
  Int request = within / (Int)run->width;
  r->offset = (run->block + request * run->block_step + within % (Int)run->width) * e->block;
  return point(c, r, part, run->position + request * run->position_step);
}

static bool point_to_item(const Chooser *c, const Entry *e, Request *r, Int item) {
  Int part = part_of(c, e, &item), index = item;
  const Part *p = part_at(c, part);
  if (p->starts) {
    if (RARELY(p->runs)) return point_in_run(c, e, r, part, item);
    const double *starts = AT(double, c->load, p->starts);
    index = last_up_to(starts, p->count, item);
    r->offset = (item - starts[index]) * e->block;
  } else if (p->blocks > 0) {
    index = item / p->blocks;
    r->offset = item % p->blocks * e->block;
  }
  return point(c, r, part, shuffled(p->first + index * p->step, p->all, p->shuffle));
}

/** Files of one folder belong to one partition. The range may begin or end within a folder. */
static Int select_in(Chooser *c, const Part *p) {
  if (MOSTLY(p->foreign == 1 || (p->foreign > 0 && fraction(c) < p->foreign))) return p->low + below(c, p->end - p->low);
  Int position = (p->first + below(c, p->count) * p->step) * p->run + below(c, p->run);
  return position < p->low ? p->low : position >= p->end ? p->end - 1 : position;
}

static Int unremoved(const Progress *p) { return p->made - p->removed; }

static bool choose_any(Chooser *c, const Entry *e, Request *r) {
  const Int *own = AT(Int, c->load, e->own);
  Int all = e->items;
  for (Int i = 0; RARELY(i < e->own_count); i++) all += unremoved(&c->progress[own[i]]);
  if (RARELY(all == 0)) return false;
  Int item = MOSTLY(e->part_count == 1 && e->own_count == 0) ? 0 : below(c, all);
  for (Int i = 0; RARELY(i < e->own_count); item -= unremoved(&c->progress[own[i++]])) {
    const Progress *made = &c->progress[own[i]];
    if (item < unremoved(made)) return point(c, r, entry_at(c, own[i])->first_part, made->removed + item);
  }
  Int part = part_of(c, e, &item);
  return point(c, r, part, select_in(c, part_at(c, part)));
}

/** Returns where the cursor was. */
static Int advance(const Chooser *c, _Atomic Int *cursor, Int items) {
  return atomic_fetch_add(cursor, c->only_peeks ? 0 : items);
}

/** Takes the next items of the cursor that all lanes share. */
static bool take(Chooser *c, Entry *e, Progress *own) {
  Int left = e->items - GET_NOW(e->cursor), wanted = left / (c->load->lanes * PARTS_PER_LANE);
  if (left <= 0) return false;
  wanted = wanted > e->batch ? e->batch : wanted < 1 ? 1 : wanted;
  own->first = advance(c, &e->cursor, wanted);
  own->count = e->items - own->first < wanted ? e->items - own->first : wanted;
  return own->count > 0;
}

/** An item of a part with `items`. As `Piles` in lanes/load/piles.ts. */
static Int take_from_piles(const Chooser *c, const Entry *e, Progress *own, Int items) {
  _Atomic uint32_t *counts = AT(_Atomic uint32_t, c->load, e->pile_counts);
  Int each = items / own->piles, rest = items % own->piles;

  for (Int tried = 0; tried < own->piles; tried++) {
    Int first = own->pile * each + (own->pile < rest ? own->pile : rest);
    Int count = each + (own->pile < rest);
    Int at = atomic_fetch_add(&counts[own->pile], c->only_peeks ? 0 : 1);
    if (at < count) return first + shuffled(at, count, e->shuffle);

    own->pile = (own->pile + 1) % own->piles;
  }
  // Only a peek gets here: it has no item of the cursor, so other lanes may have taken the last name.
  return 0;
}

/** Exchanges an item of the cursor for one from the piles, if its part has them. */
__attribute__((noinline)) static Int exchange_item(const Chooser *c, const Entry *e, Progress *own, Int item) {
  Int within = item;
  const Part *p = part_at(c, part_of(c, e, &within));
  return p->has_piles ? item - within + take_from_piles(c, e, own, p->items) : item;
}

static bool choose_once(Chooser *c, Entry *e, Progress *own, Request *r) {
  if (own->count > 0 || take(c, e, own)) {
    own->count--;
    Int item = shuffled(own->first++, e->items, e->shuffle);
    if (RARELY(e->pile_counts)) {
      item = exchange_item(c, e, own, item);
      if (e->kind == RENAME) r->offset = item;
    }
    return point_to_item(c, e, r, item);
  }
  for (const Int *maker = AT(Int, c->load, e->own), *end = maker + e->own_count; maker < end; maker++) {
    Progress *made = &c->progress[*maker];
    if (unremoved(made) > 0) return point(c, r, entry_at(c, *maker)->first_part, made->removed++);
  }
  return false;
}

static bool choose_in_stretch(Chooser *c, Entry *e, Progress *own, Request *r) {
  // Outside of epochs, each file is renamed and at once renamed back.
  Int visits = e->kind == RENAME && !e->is_epoch ? 2 : 1;
  if (RARELY(own->cursor)) {
    own->made = advance(c, AT(_Atomic Int, c->load, own->cursor), 1);
    own->written = own->made;
  }
  if (own->count == 0 || (e->is_epoch && own->made >= own->count)) return false;

  Int made = own->made++;
  Int item = own->first + own->step * shuffled(made / visits % own->count, own->count, e->shuffle);
  if (e->kind == RENAME) {
    r->offset = item;
    r->pick = made % visits;
  }
  point_to_item(c, e, r, item);
  if (RARELY(own->cursor) && r->size >= 0) r->pick = made;
  return true;
}

static bool choose_drawn(Chooser *c, const Entry *e, const Progress *own, Request *r) {
  return own->count > 0 && point_to_item(c, e, r, own->first + below(c, own->count));
}

__attribute__((noinline)) static bool choose_skewed(Chooser *c, const Entry *e, Request *r) {
  const Skew *skew = AT(Skew, c->load, e->skew);
  return point_to_item(c, e, r, scatter(skew, draw_rank(skew, &c->random)));
}

static bool choose_file(Chooser *c, Entry *e, Progress *own, Request *r) {
  switch ((enum Order)__builtin_expect(e->order, RANDOM)) {
    case RANDOM: return choose_any(c, e, r);
    case ONCE: return choose_once(c, e, own, r);
    case STRETCH: return choose_in_stretch(c, e, own, r);
    case SKEWED: return choose_skewed(c, e, r);
    case DRAWN: return choose_drawn(c, e, own, r);
    case FRESH: break;
  }
  return point(c, r, e->first_part, own->made++);
}

/** Whether this lane creates more files for the entry. */
static bool refills(const Chooser *c, const Entry *e) {
  for (Int i = 0; i < e->own_count; i++) if (c->progress[AT(Int, c->load, e->own)[i]].weight > 0) return true;
  return false;
}

/** Whether the item has chosen the offset too. */
static bool has_blocks_as_items(const Part *p) { return p->blocks > 0 || p->starts != 0; }

/** As `distributionFor` in work/objects/sizes.ts. */
static const SizeChoice *size_choice_for(const Chooser *c, const Entry *e, uint32_t bits) {
  const SizeChoice *choice = AT(SizeChoice, c->load, e->size_choices);
  const SizeChoice *last = choice + e->size_choice_count - 1;

  double left = mix(~bits) / 0x1p32;
  while (choice < last && left >= choice->share) {
    left -= choice->share;
    choice++;
  }
  return choice;
}

/** As `putSizeOf` in work/objects/put-sizes.ts. A put that replaces a file draws a new size each time. */
static Int put_size(Chooser *c, const Entry *e, const Request *r) {
  uint32_t number = e->order == FRESH ? (uint64_t)r->number : random_bits(&c->random);
  uint32_t bits = mix(c->progress[r->entry].size_seed ^ mix(number));

  const SizeChoice *s = size_choice_for(c, e, bits);
  if (s->sizes) return AT(double, c->load, s->sizes)[bits % s->size_count];
  return s->least + (Int)(bits / 0x1p32 * (s->most - s->least + 1));
}

static void choose_bytes(Chooser *c, const Entry *e, Request *r) {
  if (RARELY(e->kind == PUT && e->size_choices)) r->size = put_size(c, e, r);
  if (RARELY(e->block == 0)) return;
  if (RARELY(e->order != RANDOM) && has_blocks_as_items(part_at(c, r->part))) return;
  if (RARELY(r->size < 0)) r->pick = fraction(c);
  else if (MOSTLY(r->size >= 2 * e->block)) r->offset = below(c, (Int)r->size / e->block) * e->block;
}

/** As `variantAt` in lanes/load/rewrites.ts. */
static uint32_t next_variant(Progress *own) {
  if (MOSTLY(own->period == 0)) return own->seed;
  Int written = own->written++;
  return mix(own->seed + (own->period == 1 ? written : written / own->period));
}

bool choose(Chooser *c, Request *r) {
  while (MOSTLY(c->weights > 0)) {
    Int index = 0;
    if (c->load->entry_count > 1) {
      for (Int left = below(c, c->weights); left >= c->progress[index].weight; index++) left -= c->progress[index].weight;
    }
    Entry *e = entry_at(c, index);
    Progress *own = &c->progress[index];
    r->entry = index, r->offset = r->pick = 0;
    if (MOSTLY(choose_file(c, e, own, r))) {
      choose_bytes(c, e, r);
      r->variant = next_variant(own);
      return true;
    }
    if (refills(c, e)) continue;
    c->weights -= own->weight;
    own->weight = 0, own->ran_out = 1;
  }
  return false;
}

bool peek(const Chooser *c, Request *r) {
  if (c->load->entry_count > PEEKED_ENTRIES_MAX) return false;

  Progress progress[PEEKED_ENTRIES_MAX];
  for (Int i = 0; i < c->load->entry_count; i++) progress[i] = c->progress[i];

  Chooser copy = {c->load, progress, c->weights, c->random, true};
  return choose(&copy, r);
}
