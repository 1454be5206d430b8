/** The key `pace` of execute stages: gets at the pace of accelerators that train a model. */

import { z } from 'zod'
import type { MetricName } from '../../../criteria/mod.ts'
import { formatNanoseconds, plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import type { PaceSpec } from '../../../work/kinds/accelerators/data.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { count, duration, percentage } from '../../language/schema-values.ts'
import type { OpTemplate } from '../../language/storage.ts'
import { acceleratorsMax } from '../keys.ts'
import type { PlanContext, Reading, Scene, Shares, Written } from '../kind.ts'

/** Lanes of a training whose plan names none. */
const lanesPerAccelerator = 4
const lanesMin = 16

export const paceKeys = {
  pace: z
    .strictObject({
      batch: count(1, 1_000_000).describe('Samples in one batch. Each get is a sample.'),
      compute: duration({ min: 0.001 }).describe('How long an accelerator computes on one batch.'),
      accelerators: count(1, acceleratorsMax)
        .prefault(1)
        .describe(
          'Number of simulated GPUs per agent. To vary it by agent, set accelerators under distributed.agents.',
        ),
      prefetch: count(1, 10_000)
        .optional()
        .describe(
          'Number of batches that each accelerator reads ahead. Default: enough to keep all lanes reading, and at least 2.',
        ),
      needed: percentage()
        .refine((share) => share <= 1, 'must be at most 100%')
        .prefault('90%')
        .describe(
          'Minimum percentage of the time that the accelerators must spend computing. Below it, the verdict is DOUBTFUL.',
        ),
    })
    .optional()
    .describe(
      'Simulate model training: read only as fast as the accelerators (GPUs) consume the data; see tenants-and-ai.md.',
    ),
}

/** What `steps` may change in a stage with a pace. */
export const paceSettings = ['accelerators']

type WrittenPace = NonNullable<Written<typeof paceKeys>['pace']>

/** The agents that have a number of their own. */
function ownAccelerators({ agents }: PlanContext): [string, number][] {
  return agents.flatMap(({ name, accelerators }) =>
    name === '' || accelerators === undefined ? [] : [[name, accelerators]],
  )
}

/**
 * Checks a sweep over `accelerators` against the agents that set their own number. Reports a problem if all agents do, so that the sweep
 * has no effect, and a notice if only some do.
 */
export function checkPaceSteps({ source, plan, keys, varied }: Reading): void {
  const own = ownAccelerators(plan)
  if (!varied.includes('accelerators') || own.length === 0) return

  const path = [...keys, 'steps', 'accelerators']
  if (own.length < plan.agents.length) {
    source.notice(path, 'only changes the agents without accelerators of their own')
  } else {
    source.problem(
      path,
      'has no effect: every agent has its own accelerators. Remove those of the agents that should vary',
    )
  }
}

/**
 * Returns the simulated training of one agent in one iteration: its accelerators, batch size and compute time. The agent's own number of
 * accelerators wins over that of the step or stage.
 */
export function paceOf(
  { batch, compute, prefetch, needed, accelerators }: WrittenPace,
  { steps, plan, place }: Scene,
): PaceSpec {
  const usual = Number(steps.accelerators ?? accelerators)
  const own = ownAccelerators(plan)
  return {
    accelerators: new Map(own).get(place.name) ?? usual,
    ...(own.length === 0 ? {} : { ofAgents: { usual, own } }),
    batch,
    computeMs: compute,
    prefetch: prefetch ?? null,
    needed,
  }
}

/** Returns the queue depth of a simulated training whose plan sets no `concurrency`: 4 for each accelerator, and at least 16. */
export function defaultLanes({ accelerators }: PaceSpec): number {
  return Math.max(lanesMin, lanesPerAccelerator * accelerators)
}

/** Returns the metrics that a simulated training adds to its stage, the headline metric first. */
export function paceMetrics({ varied }: Reading): MetricName[] {
  return varied.includes('accelerators') ? ['accelerators', 'busy'] : ['busy']
}

/**
 * Returns why a workload can't run as a simulated training (`pace`): it has an `io_rate`, credentials of its own, or operations other than
 * gets. Null if it can. `hasRate`: the stage or the plan has an `io_rate`.
 */
export function paceFault(ops: readonly OpTemplate[], hasRate: boolean): string | null {
  if (hasRate || ops.some(({ op }) => op.rate !== undefined)) return "pace can't be combined with io_rate"
  if (ops.some(({ op }) => op.credentials !== undefined)) return "pace can't be combined with credentials in an entry"
  return ops.some(({ op }) => op.op !== 'get') ? 'with pace, the workload can only have gets' : null
}

/** Describes a simulated training for `paceline validate`: its batch size, compute time, and accelerators and lanes per agent. */
export function describePace(
  { accelerators, batch, computeMs }: PaceSpec,
  lanes: number,
  shares: Shares<ExecuteWork>,
): string {
  const counts = shares.flatMap(({ work, agents }) => Array<number>(agents).fill(work.pace?.accelerators ?? 0))
  const each = counts.every((count) => count === accelerators)
    ? `${plural(accelerators, 'accelerator')} and ${plural(lanes, 'lane')} per agent`
    : `${sum(counts)} accelerators, ${Math.min(...counts)} to ${Math.max(...counts)} per agent`
  return `batches of ${plural(batch, 'get')}, ${formatNanoseconds(computeMs * 1e6)} of computing each, ${each}`
}
