#include "skew.h"
#include "maths.h"

enum { SURE_RANK = 100000 };

static double area_up_to(double x, double exponent) {
  double power = 1 - exponent;
  if (power == 0) return logarithm(x);
  return (exponential(power * logarithm(x)) - 1) / power;
}

/** 0 if a rounding error has made the area larger than that of the whole curve. */
static double end_of_area(double area, double exponent) {
  double power = 1 - exponent;
  if (power == 0) return exponential(area);

  double raised = 1 + power * area;
  if (raised <= 0) return 0;
  return exponential(logarithm(raised) * (1 / power));
}

static double accepted_from(Int rank, double exponent) {
  return area_up_to(rank + 0.5, exponent) - exponential(-exponent * logarithm(rank));
}

static Int draw_zipf_rank(const Skew *s, uint64_t *random) {
  for (;;) {
    double area = s->low_area + random_fraction(random) * (s->high_area - s->low_area);
    double x = end_of_area(area, s->exponent);
    if (x < 0.5 || x >= s->count + 0.5) continue;

    Int rank = x + 0.5;
    if (rank - x <= s->sure_distance || rank >= SURE_RANK) return rank;
    if (area >= accepted_from(rank, s->exponent)) return rank;
  }
}

Int draw_rank(const Skew *s, uint64_t *random) {
  if (s->hot_ranks == 0) return draw_zipf_rank(s, random);
  if (random_fraction(random) < s->hot_share) return 1 + random_below(random, s->hot_ranks);
  return 1 + s->hot_ranks + random_below(random, s->count - s->hot_ranks);
}

Int scatter(const Skew *s, Int rank) { return (unsigned __int128)rank * (uint64_t)s->stride % (uint64_t)s->count; }
