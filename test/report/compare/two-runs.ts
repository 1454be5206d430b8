/** Compares made-up runs by their summaries, without folders. */

import { comparedKeysOf } from '../../../src/plan/compared/keys.ts'
import { type Comparison, compareMany, measuredRun } from '../../../src/report/mod.ts'
import type { RunSummary } from '../../../src/results/mod.ts'

interface More {
  /** The runs between the two, oldest first. */
  readonly between?: readonly RunSummary[]
  /** The YAML of the two plans. */
  readonly plans?: readonly [base: string, other: string]
  readonly failAbove?: number
}

/** Compares the run `other` with the older run `base`. */
export function compareRuns(
  base: RunSummary,
  other: RunSummary,
  { between = [], plans, ...choices }: More = {},
): Comparison {
  const [basePlan, otherPlan] =
    plans === undefined
      ? []
      : comparedKeysOf([
          { yaml: plans[0], agents: base.agents },
          { yaml: plans[1], agents: other.agents },
        ])
  return compareMany(
    [
      measuredRun(base, { plan: basePlan }),
      ...between.map((summary) => measuredRun(summary)),
      measuredRun(other, { plan: otherPlan }),
    ],
    choices,
  )
}
