// Repeats the system calls of a captured program. kinds/replay/captured/lane.ts writes their requests.
//
// A request has the call in `entry`, its bits of How in `number`, and its handle in `part`: -1 for a call by name. Its names are paths below
// `folder`.
#ifndef CALLS_H
#define CALLS_H

#include "file-calls.h"

/** As CALLS in work/kinds/replay/captured-rows.ts. */
enum Call {
  CALL_OPEN, CALL_CLOSE, CALL_READ, CALL_WRITE, CALL_SYNC, CALL_TRUNCATE, CALL_ALLOCATE, CALL_LOCK, CALL_STAT, CALL_LIST,
  CALL_MKDIR, CALL_RMDIR, CALL_DELETE, CALL_RENAME, CALL_LINK, CALL_SYMLINK, CALL_CHMOD, CALL_CHOWN, CALL_TOUCH,
};

/** As HOW there. */
enum How {
  HOW_READ = 1, HOW_WRITE = 2, HOW_CREATE = 4, HOW_NEW = 8, HOW_TRUNCATE = 16, HOW_DIRECT = 32, HOW_SYNC = 64, HOW_FOLDER = 128,
  HOW_PATH_ONLY = 256, HOW_UNNAMED = 512, HOW_DATA = 1024, HOW_RANGE = 2048, HOW_WAIT = 4096, HOW_KEEP_SIZE = 8192, HOW_MAY_FAIL = 16384,
};

/**
 * The open files of all lanes: one thread of a program may use what another has opened. The last owner closes those that are left, so no
 * lane can use a descriptor that has got another meaning.
 */
typedef struct Handles {
  _Atomic uint32_t owners;
  uint32_t count;
  _Atomic int above[]; // each descriptor plus 1; 0 if the place is free
} Handles;

/** Null if there is no memory. The caller is its first owner. */
Handles *new_handles(uint32_t count);
/** These two also take null. */
Handles *share_handles(Handles *handles);
void leave_handles(Handles *handles);

/** Makes the contents of a write. Returns 1 if that took time, and otherwise 0. */
int64_t ready_call(Files *io, const Request *r);
/** Returns the bytes of a read or write, the names of a listing, 0, or -errno. */
int64_t perform_call(Files *io, const Request *r, const char *name);

#endif
