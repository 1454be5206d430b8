/** Findings of a workload with a `pace`: how busy its accelerators were, and how many the storage can feed. Pure. */

import { z } from 'zod'
import { formatShare, plural } from '../../../shared/format.ts'
import { meanOfAll, sum } from '../../../shared/numbers.ts'
import {
  type AgentResult,
  type Cause,
  causeMakerOf,
  type Findings,
  failure,
  ofWholeStage,
  type StageWith,
  type ValuesIn,
} from '../../findings.ts'

const number = z.number()

const fields = {
  accelerators: z
    .object({ count: number, busy: number.nullable(), needed: number, isFed: z.boolean() })
    .optional()
    .describe(
      'how many accelerators [`pace`](../guide/tenants-and-ai.md#training-reads) simulated, their utilization (`busy`), and the required utilization (`needed`)',
    ),
}

type Own = ValuesIn<typeof fields>
type AcceleratorsStage = StageWith<Own>

const causes = {
  TOO_FEW_BATCHES: {
    ...failure,
    checks: ['accelerators_fed'],
    result: 'unchecked',
    text: 'The accelerators got fewer than two batches, too few to measure them',
    advice: 'Use more samples, or a longer duration',
  },
  ACCELERATORS_STARVED: {
    severity: 'warning',
    checks: ['accelerators_fed'],
    result: 'broken',
    when: '{count} accelerators were busy for {busy} % of the time, but needed {needed} %',
    text: '{count:accelerator} waited too long for data: busy {busy} % of the time, needed {needed} %',
  },
  ALL_FED: {
    checks: ['accelerators_fed'],
    result: 'held',
    when: 'The storage kept {count} accelerators busy enough',
    text: 'The storage fed {count:accelerator}',
  },
} as const

const causeOf = causeMakerOf<typeof causes>()

export const accelerators = {
  fields,
  join,
  metrics: {
    accelerators: {
      title: 'accelerators fed',
      description: 'number of simulated accelerators, or 0 if their utilization was below `pace.needed`',
      unit: 'count',
      better: 'higher',
      isRate: true,
      takesWorst: true,
      ofStage: ofWholeStage(({ accelerators: all }) => (all?.busy == null ? null : all.isFed ? all.count : 0)),
      sentences: ofCurve,
    },
    busy: {
      title: 'accelerators busy',
      description: 'utilization of the simulated accelerators',
      unit: '%',
      better: 'higher',
      isRate: true,
      takesWorst: true,
      ofStage: ofWholeStage(({ accelerators }) => (accelerators?.busy == null ? null : 100 * accelerators.busy)),
      sentences: ofNeed,
    },
  },
  checks: {
    accelerators_fed: {
      claim: 'the storage was fast enough for the simulated GPUs to reach the utilization in `pace.needed`',
      broken: 'doubtful',
      unchecked: 'doubtful',
    },
  },
  causes,
  causesOfStage,
  causesOfIteration: ({ accelerators }) => (accelerators?.busy === null ? [causeOf('TOO_FEW_BATCHES', {})] : []),
  causesOfChosen,
  setsOwnPace: ({ accelerators }) => accelerators !== undefined,
  consumers: {
    busyIn: ({ accelerators }) => accelerators?.busy,
    countIn: ({ accelerators }) => accelerators?.count,
    tooIdle(busy, needed) {
      if (busy === undefined) return 'the accelerators got fewer than two batches'
      return busy < needed ? `the accelerators were only ${formatShare(busy)} busy` : null
    },
  },
} as const satisfies Findings<Own>

/** Each accelerator counts the same: 3 that are 100 % busy on one agent, and 1 with 60 % on another, give 90 %. */
function join(agents: readonly AgentResult[]): Own {
  const paced = agents.filter(({ result }) => result.accelerators !== undefined)
  const first = paced[0]?.result.accelerators
  if (first === undefined) return {}

  const { needed } = first
  const all = [...Map.groupBy(paced, ({ agent }) => agent).values()]
  const counts = all.map(([process]) => process?.result.accelerators?.count ?? 0)
  const busy = meanOfAll(all.map(busyOf), counts)
  // A read that fails may be quick, but feeds nobody.
  const hasErrors = agents.some(({ result }) => result.stats.some(({ errors }) => errors > 0))
  const isFed = busy !== null && busy >= needed && !hasErrors
  return { accelerators: { count: sum(counts), busy, needed, isFed } }
}

/** Of one agent, in the time that its processes were there. One that was lost before its second batch has no value. */
function busyOf(processes: readonly AgentResult[]): number | null {
  const known = processes.flatMap(({ result: { accelerators, seconds } }) =>
    accelerators?.busy == null ? [] : { busy: accelerators.busy, seconds },
  )
  const seconds = sum(known, (one) => one.seconds)
  if (known.length < 2 || seconds === 0) return known[0]?.busy ?? null
  return sum(known, (one) => one.busy * one.seconds) / seconds
}

function causesOfStage(iterations: readonly AcceleratorsStage[]): Cause[] {
  const fed = iterations.flatMap(({ accelerators }) => (accelerators?.isFed ? accelerators.count : []))
  return fed.length === 0 ? [] : [causeOf('ALL_FED', { count: Math.max(...fed) })]
}

/** Only for the chosen point: a curve goes on until accelerators starve. */
function causesOfChosen({ accelerators }: AcceleratorsStage): Cause[] {
  if (accelerators?.busy == null || accelerators.busy >= accelerators.needed) return []
  // Rounded down, so that 89.99 % doesn't look like enough.
  const percent = (share: number): number => Math.floor(share * 1000 + 1e-6) / 10
  const { count, busy, needed } = accelerators
  return [causeOf('ACCELERATORS_STARVED', { count, busy: percent(busy), needed: percent(needed) })]
}

function ofNeed([first]: readonly AcceleratorsStage[]): string[] {
  if (first?.accelerators === undefined) return []
  const { count, needed } = first.accelerators
  return [`${plural(count, 'accelerator')}, which must be busy ${formatShare(needed)} of the time`]
}

function ofCurve(_: readonly AcceleratorsStage[], stages: readonly AcceleratorsStage[]): string[] {
  const known = stages.flatMap(({ accelerators }) => (accelerators?.busy == null ? [] : accelerators))
  if (new Set(known.map(({ count }) => count)).size < 2 && known.every(({ isFed }) => isFed)) return []
  const starved = Math.min(...known.filter(({ isFed }) => !isFed).map(({ count }) => count))
  const fed = Math.max(0, ...known.map(({ count }) => count).filter((count) => count < starved))
  // Too few lanes or a busy client starve accelerators too, so these sentences don't blame the storage.
  if (fed === 0) return [`the reads were too slow for ${plural(starved, 'accelerator')}`]
  const next = Number.isFinite(starved) ? `but not for ${starved}` : 'the most that were tried'
  return [`the reads were fast enough for ${plural(fed, 'accelerator')}, ${next}`]
}
