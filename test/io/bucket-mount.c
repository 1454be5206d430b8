// A FUSE mount with the rules of a mounted bucket: a file is written once and in order, and can't be renamed, resized or touched.
// Usage: bucket-mount MOUNT_POINT, with the folder that keeps the files in the variable BUCKET.
#define FUSE_USE_VERSION 31
#include <dirent.h>
#include <errno.h>
#include <fuse.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

typedef struct fuse_file_info Open;

static int answer(long result) { return result < 0 ? -errno : result; }
static const char *key_of(const char *path) { return path[1] ? path + 1 : "."; }

static void *start(struct fuse_conn_info *connection, struct fuse_config *config) {
  if (chdir(getenv("BUCKET"))) exit(1);
  config->hard_remove = 1;
  return 0;
}

static int head(const char *path, struct stat *into, Open *file) {
  return answer(file ? fstat(file->fh, into) : lstat(key_of(path), into));
}

static int list(const char *path, void *into, fuse_fill_dir_t add, off_t from, Open *file, enum fuse_readdir_flags flags) {
  DIR *folder = opendir(key_of(path));
  if (!folder) return -errno;
  for (struct dirent *entry; (entry = readdir(folder));) add(into, entry->d_name, &(struct stat){.st_mode = DTTOIF(entry->d_type)}, 0, 0);
  return answer(closedir(folder));
}

static int open_object(const char *path, Open *file) {
  bool writes = (file->flags & O_ACCMODE) != O_RDONLY;
  if (writes && !(file->flags & (O_CREAT | O_TRUNC))) return -EPERM;
  int fd = open(key_of(path), writes ? O_WRONLY | O_CREAT | O_TRUNC : O_RDONLY, 0644);
  file->fh = fd;
  return fd < 0 ? -errno : 0;
}

static int append(const char *path, const char *data, size_t length, off_t offset, Open *file) {
  return offset == lseek(file->fh, 0, SEEK_CUR) ? answer(write(file->fh, data, length)) : -EINVAL;
}

static int get(const char *path, char *into, size_t length, off_t offset, Open *file) { return answer(pread(file->fh, into, length, offset)); }
static int create_object(const char *path, mode_t mode, Open *file) { return open_object(path, file); }
static int close_object(const char *path, Open *file) { return answer(close(file->fh)); }
static int ignore_size(const char *path, off_t size, Open *file) { return 0; }
static int refuse_times(const char *path, const struct timespec times[2], Open *file) { return file ? 0 : -EPERM; }
static int make_folder(const char *path, mode_t mode) { return answer(mkdir(key_of(path), mode)); }
static int remove_name(const char *path) { return answer(remove(key_of(path))); }

int main(int count, char **words) {
  static const struct fuse_operations calls = {
    .init = start, .getattr = head, .readdir = list, .open = open_object, .create = create_object, .release = close_object,
    .read = get, .write = append, .truncate = ignore_size, .utimens = refuse_times,
    .mkdir = make_folder, .rmdir = remove_name, .unlink = remove_name,
  };
  return fuse_main(count, words, &calls, 0);
}
