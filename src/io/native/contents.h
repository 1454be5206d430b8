// The contents of files, as in io/contents/content.ts.
#ifndef CONTENTS_H
#define CONTENTS_H

#include "request.h"

/**
 * `copies`: how often each block is written. `filled`: bytes of each page that aren't zero, a multiple of 64. `halvings`: see
 * work/contents/repeats.ts. `variant`: see work/contents/variants.ts. `is_exact`: a reader accepts no other variant.
 */
typedef struct { uint32_t name, place, copies, filled, halvings, variant; bool is_exact; } Contents;

/** As in io/contents/content-key.ts. */
enum { PLACE_BYTES = 8, ANY_PLACE = 0 };

/** A form is `copies` with `filled` in its upper half. */
static inline Contents contents_of(const Request *r, uint32_t form) {
  bool is_exact = r->flags & EXACT;
  return (Contents){r->name, r->place, form & 0xffff, form >> 16, 0, is_exact ? r->variant : 0, is_exact};
}
/** As `halvingsFor` in work/contents/repeats.ts. */
uint32_t halvings_for(uint64_t size, uint32_t copies);

uint32_t mix(uint32_t h);
/** Continues the hash of `hashText` in work/random.ts, without its final mix. */
uint32_t hash_more(uint32_t h, const char *text);
/** Sets `name` and `place` as `contentKey` does. */
void name_contents(Request *r, const char *name, uint32_t folder_hash);

/** The page from which all contents are made. */
extern uint32_t base_page[PAGE / 4];
/** Writes `pages` pages of contents, from page `first` of the object. */
void fill_pages(char *out, Contents c, uint32_t first, uint32_t pages);
/**
 * The position of the first wrong byte of `data`, which was read at `offset`; -1 if there is none. `size`: of the file, or -1 if it isn't
 * known. It decides about the halvings.
 */
int64_t find_wrong(const char *data, size_t length, uint64_t offset, Contents c, int64_t size);

#endif
