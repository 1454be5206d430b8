// A thread that makes a lane's next contents in a second buffer, while the lane waits for the storage.
//
// The lane only guesses what it will write next, and never waits for its filler. If the guess was wrong, or the filler got no CPU in
// time, the lane makes the contents itself. So a filler changes neither what is written nor the order.
#ifndef FILLER_H
#define FILLER_H

#include "contents.h"

/** What one system call writes: `pages` pages of an object, from its page `first`. */
typedef struct {
  Contents contents;
  uint32_t first;
  uint32_t pages;
} Piece;

enum FillerState { IDLE, ORDERED, FILLING, READY, ENDING };

typedef struct {
  _Atomic uint32_t state;
  _Atomic uint32_t is_alive;
  /** These two belong to the filler while it fills, and otherwise to the lane. */
  char *spare;
  Piece piece;
} Filler;

/** `spare`: as large as the lane's buffer. False if the process may start no more threads. */
bool start_filler(Filler *f, char *spare);
/** Lets the filler make this piece, unless it is still busy, or the piece is too small to be worth it. */
void order_piece(Filler *f, Piece piece);
/** If exactly this piece is ready, exchanges `buffer` for the one that has it. */
bool take_piece(Filler *f, Piece piece, char **buffer);
/** Ends its thread. */
void dismiss_filler(Filler *f);

#endif
