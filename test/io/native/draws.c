// Reads a number of draws and the fields of a Skew, and writes the rank and the item of each draw as doubles.
#include "skew.h"
#include <stdio.h>

int main(void) {
  Int draws;
  Skew s;
  if (scanf("%ld %ld %ld %ld", &draws, &s.count, &s.stride, &s.hot_ranks) != 4) return 1;
  if (scanf("%lf %lf %lf %lf %lf", &s.hot_share, &s.exponent, &s.low_area, &s.high_area, &s.sure_distance) != 5) return 1;

  uint64_t random = s.count;
  for (Int i = 0; i < draws; i++) {
    Int rank = draw_rank(&s, &random);
    double pair[] = {rank, scatter(&s, rank)};
    fwrite(pair, sizeof pair, 1, stdout);
  }
  return 0;
}
