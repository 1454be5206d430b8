// Random numbers, and two functions for which the C library would have to be glibc 2.29.
#ifndef MATHS_H
#define MATHS_H

#include <stdint.h>

#define LN_2 0.6931471805599453
#define ROOT_OF_HALF 0.7071067811865476

enum { MANTISSA_BITS = 52 };

typedef union { double value; uint64_t bits; } Binary;

/** SplitMix64. */
static inline uint64_t random_bits(uint64_t *state) {
  *state += 0x9e3779b97f4a7c15;
  uint64_t z = *state;
  z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
  z = (z ^ z >> 27) * 0x94d049bb133111eb;
  return z ^ z >> 31;
}

static inline int64_t random_below(uint64_t *state, int64_t n) { return (unsigned __int128)random_bits(state) * (uint64_t)n >> 64; }

static inline double random_fraction(uint64_t *state) { return (random_bits(state) >> 11) * 0x1p-53; }

static inline double times_power_of_two(double x, int64_t power) {
  Binary number = {x};
  number.bits += (uint64_t)power << MANTISSA_BITS;
  return number.value;
}

/** For x > 0, to 14 digits. The series is summed in groups, which the CPU computes side by side. */
static inline double logarithm(double x) {
  // 40 is 2 ** 5 * 1.25. The rest is between 0.71 and 1.41.
  int64_t doublings = (int64_t)((Binary){x}.bits - (Binary){ROOT_OF_HALF}.bits) >> MANTISSA_BITS;
  double rest = times_power_of_two(x, -doublings);

  double y = (rest - 1) / (rest + 1);
  double y2 = y * y;
  double y4 = y2 * y2;
  double y8 = y4 * y4;
  double head = (1 + y2 * (1. / 3)) + y4 * (1. / 5 + y2 * (1. / 7));
  double tail = (1. / 9 + y2 * (1. / 11)) + y4 * (1. / 13 + y2 * (1. / 15));
  return 2 * y * (head + y8 * y8 * (1. / 17) + y8 * tail) + doublings * LN_2;
}

/** e ** x for -700 < x < 700, to 13 digits. */
static inline double exponential(double x) {
  // A cast rounds towards 0, so the number is made positive for it. The rest is between -0.35 and 0.35.
  int64_t doublings = (int64_t)(x * (1 / LN_2) + 1024.5) - 1024;
  double y = x - doublings * LN_2;

  double y2 = y * y;
  double y4 = y2 * y2;
  double head = (1 + y) + y2 * (1. / 2 + y * (1. / 6));
  double middle = (1. / 24 + y * (1. / 120)) + y2 * (1. / 720 + y * (1. / 5040));
  double tail = (1. / 40320 + y * (1. / 362880)) + y2 * (1. / 3628800 + y * (1. / 39916800));
  return times_power_of_two(head + y4 * middle + y4 * y4 * tail, doublings);
}

#endif
