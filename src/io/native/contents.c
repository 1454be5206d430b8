// The contents of files. Every page is the same random page, XORed with a key of 16 bytes that no other page of any file has.
#include "contents.h"
#include <string.h>

enum { BLOCK_PAGES = 256, HALVINGS_MAX = 8, KEY_BYTES = 16, LINE_KEYS = 4, FLIP = 0x6d };

_Alignas(64) uint32_t base_page[PAGE / 4];

uint32_t mix(uint32_t h) {
  h = (h ^ (h >> 16)) * 0x85ebca6b;
  h = (h ^ (h >> 13)) * 0xc2b2ae35;
  return h ^ (h >> 16);
}

static uint32_t hash_unit(uint32_t h, uint32_t unit) { return (h ^ unit) * 0x01000193; }

/** Reads one character that isn't ASCII. A byte that isn't valid UTF-8 becomes a lone surrogate, as in system/names.ts. */
static uint32_t decode(const uint8_t **text) {
  static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
  const uint8_t *at = *text;
  uint32_t length = *at < 0xc0 || *at > 0xf4 ? 0 : *at < 0xe0 ? 2 : *at < 0xf0 ? 3 : 4, point = *at & 0x7f >> length, read = 1;
  for (; read < length && (at[read] & 0xc0) == 0x80; read++) point = point << 6 | (at[read] & 0x3f);
  bool is_valid = read == length && point >= least[length] && point <= 0x10ffff && (point < 0xd800 || point > 0xdfff);
  *text += is_valid ? length : 1;
  return is_valid ? point : 0xdc00u + *at;
}

uint32_t hash_more(uint32_t h, const char *text) {
  for (const uint8_t *at = (const uint8_t *)text; *at;) {
    uint32_t point = *at < 0x80 ? *at++ : decode(&at);
    if (point > 0xffff) h = hash_unit(h, 0xd7c0 + (point >> 10)), point = 0xdc00 + (point & 0x3ff);
    h = hash_unit(h, point);
  }
  return h;
}

/** The name of a copy ends with "_of" and the two hashes of its source. */
static bool name_copy(Request *r, const char *name) {
  enum { DIGITS = 16, SUFFIX = DIGITS + 3 };
  size_t length = strlen(name);
  const char *digits = name + length - (length < DIGITS ? length : DIGITS);
  if (length < SUFFIX || memcmp(digits - 3, "_of", 3) != 0 || strspn(digits, "0123456789abcdef") != DIGITS) return false;
  uint64_t both = 0;
  for (; *digits; digits++) both = both << 4 | (*digits <= '9' ? *digits - '0' : *digits - 'a' + 10);
  r->name = both >> 32, r->place = both;
  return true;
}

void name_contents(Request *r, const char *name, uint32_t folder_hash) {
  if (name_copy(r, name)) return;
  r->name = mix(hash_more(0x811c9dc5, name));
  r->place = mix(r->name ^ folder_hash);
}

static uint32_t salt_of(uint32_t page) { return mix(page + 0x6a09e667); }

/** Number of a page among those that differ: each block is written `copies` times in a row. */
static uint32_t unique_page(uint32_t page, const Contents *c) {
  if (MOSTLY(c->copies == 1)) return page;
  uint32_t block = BLOCK_PAGES >> c->halvings;
  return page / (block * c->copies) * block + page % block;
}

/** How many of the first `pages` pages differ. */
static uint64_t unique_in(uint64_t pages, uint32_t copies, uint32_t halvings) {
  uint64_t block = BLOCK_PAGES >> halvings, rest = pages % (block * copies);
  return pages / (block * copies) * block + (rest < block ? rest : block);
}

uint32_t halvings_for(uint64_t size, uint32_t copies) {
  if (MOSTLY(copies <= 1)) return 0;
  uint64_t pages = (size + PAGE - 1) / PAGE, fewest = unique_in(pages, copies, HALVINGS_MAX);
  uint32_t halvings = 0;
  while (20 * unique_in(pages, copies, halvings) > 21 * fewest) halvings++;
  return halvings;
}

typedef uint32_t Words __attribute__((vector_size(16), aligned(4), may_alias));
typedef uint8_t Bytes __attribute__((vector_size(16), aligned(1), may_alias));
typedef uint64_t Halves __attribute__((vector_size(16)));

/** The multiplication moves each of the lowest four bits into a byte of its own. */
static uint32_t word_flips(uint32_t bits) { return ((bits & 15) * 0x204081 & 0x1010101) * FLIP; }

/** What the lowest eight bits of a variant XOR a key with. */
static Words key_flips(uint32_t bits) { return (Words){word_flips(bits), 0, word_flips(bits >> 4), 0}; }

/** `flips`: for the four keys of a line. */
static inline void write_keys(Words *keys, const Contents *c, const Words *flips, uint32_t page) {
  uint32_t salt = salt_of(page);
  uint32_t second = c->place ^ mix(salt);
  uint32_t first = mix((c->name ^ salt) + second);
  uint32_t third = mix(first + salt);
  Words key = {first, second, third, mix(third ^ second)};

  for (int i = 0; i < LINE_KEYS; i++) keys[i] = key ^ flips[i];
}

/** Writes the start of the base page, with each line XORed with `keys`. `bytes` is a multiple of a line. */
static inline void fill_lines(char *restrict out, const Words *restrict keys, uint32_t bytes) {
  const Words *from = (const Words *)base_page;
  Words *end = (Words *)(out + bytes);

  for (Words *to = (Words *)out; to < end; to += LINE_KEYS, from += LINE_KEYS) {
    to[0] = from[0] ^ keys[0];
    to[1] = from[1] ^ keys[1];
    to[2] = from[2] ^ keys[2];
    to[3] = from[3] ^ keys[3];
  }
}

#ifdef __x86_64__
typedef uint32_t TwoKeys __attribute__((vector_size(32), aligned(4), may_alias));

/** The same with half as many instructions. */
__attribute__((target("avx2"))) static void fill_lines_avx2(char *restrict out, const Words *keys, uint32_t bytes) {
  TwoKeys front = ((const TwoKeys *)keys)[0];
  TwoKeys back = ((const TwoKeys *)keys)[1];
  const TwoKeys *from = (const TwoKeys *)base_page;
  TwoKeys *end = (TwoKeys *)(out + bytes);

  for (TwoKeys *to = (TwoKeys *)out; to < end; to += 2, from += 2) {
    to[0] = from[0] ^ front;
    to[1] = from[1] ^ back;
  }
}
#endif

static void fill_page(char *restrict out, const Contents *c, const Words *flips, uint32_t page) {
  Words keys[LINE_KEYS];
  write_keys(keys, c, flips, page);
  if (c->filled < PAGE) memset(out + c->filled, 0, PAGE - c->filled);

#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2")) return fill_lines_avx2(out, keys, c->filled);
#endif
  fill_lines(out, keys, c->filled);
}

__attribute__((noinline)) void fill_pages(char *out, Contents c, uint32_t first, uint32_t pages) {
  Words flips[4] = {key_flips(c.variant), key_flips(c.variant >> 8), key_flips(c.variant >> 16), key_flips(c.variant >> 24)};
  if (c.filled == 0) memset(out, 0, (size_t)pages * PAGE);
  else for (uint32_t i = 0; i < pages; i++) fill_page(out + (size_t)i * PAGE, &c, flips, unique_page(first + i, &c));
}

/** The folder's hash, from the second word of the key that begins at `offset` of the file. `key` points to it. */
static uint32_t place_in(const char *key, uint64_t offset, Contents c) {
  uint32_t second;
  memcpy(&second, key + 4, 4);
  return second ^ base_page[offset % PAGE / 4 + 1] ^ mix(salt_of(unique_page(offset / PAGE, &c)));
}

/** What a variant may XOR the bytes of a page with. It repeats after 8 bytes. */
static const uint8_t FLIPS[8 + KEY_BYTES] = {FLIP, FLIP, FLIP, FLIP, 0, 0, 0, 0, FLIP, FLIP, FLIP, FLIP, 0, 0, 0, 0, FLIP, FLIP, FLIP, FLIP};

/** The number of bytes at the start of `data` that `page` has from its byte `skip` on. Its first `varied` bytes may be of any variant. */
static size_t right_in_page(const char *data, size_t length, const char *page, size_t skip, uint32_t varied) {
  const char *expected = page + skip;
  if (memcmp(expected, data, length) == 0) return length;
  Bytes flips = *(const Bytes *)(FLIPS + skip % 8), wrong = {0};
  size_t at = 0, end = skip + length < varied ? skip + length : varied;
  for (; skip + at + KEY_BYTES <= end; at += KEY_BYTES) {
    Bytes differences = *(const Bytes *)(expected + at) ^ *(const Bytes *)(data + at);
    wrong |= differences & ~(Bytes)(differences == flips);
  }
  if (((Halves)wrong)[0] | ((Halves)wrong)[1]) at = 0;
  for (; at < length && skip + at < varied; at++) {
    uint8_t difference = expected[at] ^ data[at];
    if (difference != 0 && difference != FLIPS[(skip + at) % 8]) return at;
  }
  if (memcmp(expected + at, data + at, length - at) == 0) return length;
  while (expected[at] == data[at]) at++;
  return at;
}

/** The number of bytes at the start of `data` that are right. */
static size_t right_bytes(const char *data, size_t length, uint64_t offset, Contents c) {
  char expected[PAGE];
  for (size_t at = 0; at < length;) {
    size_t skip = (offset + at) % PAGE, part = PAGE - skip < length - at ? PAGE - skip : length - at;
    fill_pages(expected, c, (offset + at) / PAGE, 1);
    size_t right = right_in_page(data + at, part, expected, skip, c.is_exact ? 0 : c.filled);
    at += right;
    if (right < part) return at;
  }
  return length;
}

/**
 * Another writer's block may begin with `data`. Changes `c` to that writer's contents, for which the next whole key must be right.
 * False if there are none. `own`: the reader's own place. `possible`: a bit for each number of halvings.
 */
static bool find_writer(const char *data, size_t length, uint64_t offset, Contents *c, uint32_t own, uint32_t possible) {
  uint64_t key = (offset + KEY_BYTES - 1) / KEY_BYTES * KEY_BYTES;
  if (key % PAGE >= c->filled) key = (key + PAGE - 1) / PAGE * PAGE;
  bool has_key = key - offset + KEY_BYTES <= length;
  if (has_key) length = key - offset + KEY_BYTES;
  uint32_t last = c->place;
  for (c->halvings = 0; c->halvings <= HALVINGS_MAX; c->halvings++) {
    if ((possible >> c->halvings & 1) == 0) continue;
    c->place = has_key ? place_in(data + (key - offset), key, *c) : own;
    if (right_bytes(data, length, offset, *c) == length) return true;
    c->place = last;
    if (!has_key && right_bytes(data, length, offset, *c) == length) return true;
  }
  return false;
}

/** As `findWrong` in io/contents/content.ts does it for files. */
__attribute__((noinline)) int64_t find_wrong(const char *data, size_t length, uint64_t offset, Contents c, int64_t size) {
  c.halvings = size < 0 ? 0 : halvings_for(size, c.copies);
  // Older releases never halved blocks.
  uint32_t own = c.place, possible = size < 0 && c.copies > 1 ? UINT32_MAX : 1u << c.halvings | 1;
  size_t skip = (PAGE - offset % PAGE) % PAGE;
  if (length >= skip + PLACE_BYTES) c.place = place_in(data + skip, offset + skip, c);
  else if (size < PLACE_BYTES && offset + length < PLACE_BYTES) c.place = ANY_PLACE;
  size_t at = right_bytes(data, length, offset, c);
  while (at < length) {
    // With a known variant, each page has one writer.
    size_t back = c.is_exact ? (offset + at) % PAGE : 0;
    size_t from = back < at ? at - back : 0;
    if (!find_writer(data + from, length - from, offset + from, &c, own, possible)) return offset + at;
    size_t next = from + right_bytes(data + from, length - from, offset + from, c);
    if (next <= at) return offset + at;
    at = next;
  }
  return -1;
}
