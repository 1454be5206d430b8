// Tells JavaScript that a long request still moves. work/progress.ts has the rules, and system/worker-progress.ts does the same for workers.
#ifndef PROGRESS_H
#define PROGRESS_H

#include "request.h"

enum { PROGRESS_BYTES = 64 << 10 };

/** The storage has done a part of the request in progress. `origin`: see ms_since. */
void note_progress(Marks *m, double origin);
/** The request in progress has transferred `total` bytes so far. */
void note_bytes(Marks *m, double origin, uint64_t total);

/** Around a call that can't show progress, such as a sync of much data. Its time doesn't count as silence. */
void begin_long_call(Marks *m, double origin);
void end_long_call(Marks *m, double origin);

/** The time of a request that has ended, without its longest silence, ms. `apart`: its time for contents. */
double moving_ms(const Marks *m, const Request *r, double apart);

#endif
