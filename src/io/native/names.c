#define _GNU_SOURCE
#include "names.h"
#include "contents.h"
#include "system.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/syscall.h>

enum { DEPTH_MAX = 32, FOLDER_SEED = 0x2545f491 };

/** Text that is being put together. `at` is past `end` if it didn't fit. */
typedef struct { char *at, *end; } Text;

static void add_bytes(Text *t, const char *bytes, size_t length) {
  if (t->at + length > t->end) t->at = t->end + 1;
  else t->at = (char *)memcpy(t->at, bytes, length) + length, *t->at = 0;
}

static void add(Text *t, const char *text) { add_bytes(t, text, strlen(text)); }

static void add_number(Text *t, uint64_t number, Int digits, char padding) {
  char text[104], *end = text + sizeof text, *at = end;
  do *--at = '0' + number % 10;
  while ((number /= 10) > 0);
  while (end - at < digits && at > text) *--at = padding;
  add_bytes(t, at, end - at);
}

static const char *text_at(const Folders *f, At at) { return AT(char, f->load, at); }

/** Each entry has a number of its own in each lane, so that their new names differ. */
static Int lane_number(const Folders *f, Int entry) { return f->lane * f->load->entry_count + entry; }

const Base *base_of(const Folders *f, const Part *p, Int number) {
  const Base *bases = AT(Base, f->load, p->bases);
  if (MOSTLY(p->base_count == 1)) return bases;
  if (p->naming == LISTED) return bases + AT(uint16_t, f->load, p->base_of)[number];
  Int ahead = p->naming == NEW ? lane_number(f, p->maker) : p->naming == FOLDERS ? f->lane : 0;
  return bases + (number + ahead) % p->base_count;
}

static void add_tag(Text *t, const Folders *f, const char *prefix, Int entry) {
  add(t, prefix);
  add_number(t, lane_number(f, entry), 0, 0);
  add(t, "_");
}

/** Folders are numbered level by level. */
static void add_levels(Text *t, const Folders *f, const Part *p, Int index) {
  Int level = 0, positions[DEPTH_MAX];
  for (Int size = p->width; ++level < p->depth; size *= p->width) {
    if (level < p->top_level) continue;
    if (index < size) break;
    index -= size;
  }
  for (Int at = level; at-- > 0; index /= p->width) positions[at] = index % p->width;
  for (Int at = 0; at < level; at++) add(t, text_at(f, AT(At, f->load, p->dirs)[at * p->width + positions[at]]));
}

/**
 * Opens first and then asks where the folder is, so that no link can lead out of the allowed places in between. Without O_PATH, an NFS
 * client would send a request that an application doesn't cause.
 */
static int open_allowed(const Folders *f, const char *path) {
  int flags = O_PATH | O_DIRECTORY | O_CLOEXEC;
  int fd = f->at_once ? open_at_once(AT_FDCWD, path, flags) : call(SYS_openat, AT_FDCWD, (long)path, flags, 0, 0);
  if (fd < 0) return fd;
  char link[40], place[PATH_MAX];
  Text t = {link, link + sizeof link - 2};
  add(&t, "/proc/self/fd/");
  add_number(&t, fd, 0, 0);
  int64_t length = call(SYS_readlinkat, AT_FDCWD, (long)link, (long)place, sizeof place, 0);
  for (Int i = 0; i < f->load->allowed_count && length < PATH_MAX; i++) {
    const char *root = text_at(f, AT(At, f->load, f->load->allowed)[i]);
    int64_t own = strlen(root);
    if (own <= length && memcmp(root, place, own) == 0 && (own == 1 || own == length || place[own] == '/')) return fd;
  }
  call_once(SYS_close, fd, 0, 0, 0, 0);
  return -EPERM;
}

static void close_folder(Folder *folder) {
  if (folder->key != 0 && folder->fd >= 0) call_once(SYS_close, folder->fd, 0, 0, 0, 0);
  folder->key = 0;
}

/** Where a file is below its base: in the folder `index` of a tree, or at the start of a listed path. */
typedef struct { Int index; const char *listed; size_t length; } Dir;

enum { PATH_ROOM = PATH_MAX + 2 };

/** Writes the path of a folder, and the hash of its URI. False if it is too long. */
static bool name_folder(const Folders *f, const Part *p, const Base *b, Dir dir, char *path, uint32_t *hash) {
  Text t = {path, path + PATH_MAX};
  add(&t, b->path ? text_at(f, b->path) : "");
  const char *below = t.at;
  if (p->has_lane_folders) add_tag(&t, f, text_at(f, b->prefix), p->maker), add(&t, "d/");
  if (dir.listed) add_bytes(&t, dir.listed, dir.length);
  else if (p->depth > 0) add_levels(&t, f, p, dir.index);
  if (t.at > t.end) return false;
  *hash = mix(hash_more(hash_more(0x811c9dc5 ^ FOLDER_SEED, text_at(f, b->uri)), below));
  return true;
}

__attribute__((noinline)) static bool open_folder(Folders *f, Folder *into, const Part *p, const Base *b, Dir dir) {
  char path[PATH_ROOM];
  if (!name_folder(f, p, b, dir, path, &into->hash)) return false;
  into->fd = b->path ? open_allowed(f, path) : -1;
  return !b->path || into->fd >= 0;
}

static Dir write_name(const Folders *f, const Part *p, const Base *b, Int number, Text *t) {
  if (p->naming == LISTED) {
    const uint32_t *offsets = AT(uint32_t, f->load, p->offsets);
    const char *path = text_at(f, p->text) + offsets[number], *end = text_at(f, p->text) + offsets[number + 1], *name = end;
    while (name > path && name[-1] != '/') name--;
    add_bytes(t, name, end - name);
    uint64_t h = 0xcbf29ce484222325;
    for (const char *c = path; c < name; c++) h = (h ^ (uint8_t)*c) * 0x100000001b3;
    return (Dir){h ^ h >> 32, path, name - path};
  }
  if (p->naming == FOLDERS) return add(t, ""), (Dir){0};
  if (p->naming == NEW) add_tag(t, f, text_at(f, b->prefix), p->maker);
  else add(t, text_at(f, b->prefix));
  add_number(t, number, p->digits, p->padding);
  add(t, text_at(f, p->suffix));
  return (Dir){.index = p->depth > 0 ? number / p->per_folder % p->folder_count : 0};
}

int64_t locate(Folders *f, const Part *p, Request *r, char *name) {
  const Base *b = base_of(f, p, r->number);
  Text t = {name, name + NAME_MAX};
  Dir dir = write_name(f, p, b, r->number, &t);
  if (t.at > t.end) return -ENAMETOOLONG;
  // Parts with the same base have different keys, because their folders are numbered differently.
  uint64_t key = (uint64_t)dir.index + ((const char *)b - (const char *)f->load) / sizeof(Int) * 0x9e3779b97f4a7c15;
  Folder *folder = f->last = &f->held[key & (f->load->held_folders - 1)];
  bool is_held = folder->key == key;
  if (!is_held) {
    close_folder(folder);
    if (!open_folder(f, folder, p, b, dir)) return NO_FOLDER;
    folder->key = key;
  }
  r->folder = folder->fd;
  if (r->kind == PUT || r->kind == WRITE || r->kind == NOTHING || r->flags & VERIFY) name_contents(r, name, folder->hash);
  if (r->flags & DEVICE) {
    r->name = p->key;
    r->place = p->key;
  }
  return !is_held;
}

bool name_ahead(const Folders *f, const Part *p, Request *r) {
  const Base *b = base_of(f, p, r->number);
  char name[NAME];
  Text t = {name, name + NAME_MAX};
  Dir dir = write_name(f, p, b, r->number, &t);

  char path[PATH_ROOM];
  uint32_t hash;
  if (t.at > t.end || !name_folder(f, p, b, dir, path, &hash)) return false;
  name_contents(r, name, hash);
  return true;
}

void name_rename(const char *tag, const Request *r, Int item, bool is_back, char *name) {
  char other[NAME - NAME_MAX - 1];
  Text t = {other, other + sizeof other - 2};
  add(&t, tag);
  add_number(&t, r->entry, 0, 0);
  add(&t, "_");
  add_number(&t, item, 0, 0);
  size_t own = strlen(name) + 1, length = strlen(other) + 1;
  if (is_back) memmove(name + length, name, own);
  memcpy(is_back ? name : name + own, other, length);
}

void close_folders(Folders *f, bool all) {
  if (!all && f->last) close_folder(f->last);
  for (Int i = 0; all && f->held && i < f->load->held_folders; i++) close_folder(&f->held[i]);
}
