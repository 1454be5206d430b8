#ifndef URGENCY_H
#define URGENCY_H

/** A thread that waits for a start is served first when it wakes up, if the system allows it. */
void be_urgent(void);
/** Call it before the first operation, which may be long. */
void use_short_slices(void);
void be_usual(void);

#endif
