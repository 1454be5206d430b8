/** Findings of a checkpoint: whether it is complete, and how long its slowest rank took. Pure. */

import { z } from 'zod'
import { formatGibibytes, plural } from '../../../shared/format.ts'
import { sum } from '../../../shared/numbers.ts'
import {
  type AgentResult,
  type Cause,
  causeMakerOf,
  type Findings,
  failure,
  type StageWith,
  type ValuesIn,
} from '../../findings.ts'

const number = z.number()

const fields = {
  checkpoint: z
    .object({
      op: z.enum(['put', 'get']),
      ranks: number,
      parts: number,
      isComplete: z.boolean(),
      bytes: number,
      seconds: number,
      gibPerSecond: number,
      slowest: z.object({ rank: number, agent: z.string().max(1000) }).nullable(),
    })
    .optional()
    .describe(
      'how many parts of a [checkpoint](../guide/tenants-and-ai.md#checkpoints) were written or read, and the time and agent of the slowest rank',
    ),
}

type Own = ValuesIn<typeof fields>
type CheckpointStage = StageWith<Own>

const causes = {
  CHECKPOINT_INCOMPLETE: {
    ...failure,
    checks: ['whole_checkpoints'],
    result: 'broken',
    when: 'Only {parts} of {ranks} parts of the checkpoint were saved or read',
    text: 'The checkpoint is incomplete: only {parts} of {ranks} parts were {done}',
  },

  ALL_PARTS: { checks: ['whole_checkpoints'], result: 'held', text: 'The ranks saved or read all {parts:part}' },
} as const

const causeOf = causeMakerOf<typeof causes>()

export const checkpoint = {
  fields,
  join,
  metrics: {
    checkpoint: {
      title: 'time per checkpoint',
      description: 'time until the slowest rank has saved (`put`) or read (`get`) its part of a checkpoint',
      unit: 's',
      better: 'lower',
      isRate: true,
      ofStage: ({ checkpoint }, op) =>
        checkpoint?.op === op && checkpoint.isComplete && checkpoint.slowest !== null ? checkpoint.seconds : null,
      sentences,
      cells,
    },
  },
  checks: {
    whole_checkpoints: {
      claim: 'every rank saved or read its part of each checkpoint',
      broken: 'doubtful',
      unchecked: 'passed',
    },
  },
  causes,
  causesOfStage,
  causesOfIteration({ checkpoint }) {
    if (checkpoint === undefined || checkpoint.isComplete) return []
    const { op, parts, ranks } = checkpoint
    return [causeOf('CHECKPOINT_INCOMPLETE', { parts, ranks, done: op === 'put' ? 'saved' : 'read' })]
  },
  isUneven: ({ checkpoint }) => checkpoint !== undefined,
  endsAtOnce: ({ checkpoint }) => checkpoint !== undefined,
} as const satisfies Findings<Own>

/** Joins the agents' results into one checkpoint, whose time is that of its slowest rank. Empty for other stages. */
function join(agents: readonly AgentResult[]): Own {
  const [first] = agents.flatMap(({ result }) => result.checkpoint ?? [])
  if (first === undefined) return {}
  const { op, ranks } = first
  const [last] = agents
    .flatMap(({ agent, result: { checkpoint } }) =>
      checkpoint?.slowest == null ? [] : { agent, ...checkpoint.slowest },
    )
    .sort((a, b) => b.seconds - a.seconds)
  const stats = agents.flatMap(({ result }) => result.stats)
  const [parts, bytes] = [sum(stats, (one) => one.count), sum(stats, (one) => one.bytes)]
  const seconds = last?.seconds ?? 0
  const gibPerSecond = seconds === 0 ? 0 : bytes / 2 ** 30 / seconds
  const slowest = last === undefined ? null : { rank: last.rank, agent: last.agent }
  return { checkpoint: { op, ranks, parts, isComplete: parts === ranks, bytes, seconds, gibPerSecond, slowest } }
}

/** Returns the cause ALL_PARTS with the parts of all complete checkpoints, or no cause if none is complete. */
function causesOfStage(iterations: readonly CheckpointStage[]): Cause[] {
  const parts = sum(iterations, ({ checkpoint }) => (checkpoint?.isComplete ? checkpoint.parts : 0))
  return parts === 0 ? [] : [causeOf('ALL_PARTS', { parts })]
}

/** Says how large a checkpoint is, how many ranks have saved or read it, and how many checkpoints are incomplete. */
function sentences(_: readonly CheckpointStage[], stages: readonly CheckpointStage[]): string[] {
  const all = stages.flatMap(({ checkpoint }) => checkpoint ?? [])
  const whole = all.filter(({ isComplete }) => isComplete)
  const what = whole
    .slice(0, 1)
    .map(
      ({ op, bytes, ranks }) =>
        `${formatGibibytes(bytes)} ${op === 'put' ? 'saved' : 'read'} by ${plural(ranks, 'rank')}`,
    )
  const lacking = all.length - whole.length
  return lacking === 0 ? what : [...what, `${lacking} of ${plural(all.length, 'checkpoint')} incomplete`]
}

/** Returns the table cell that names an iteration's slowest rank and its agent. */
function cells({ checkpoint }: CheckpointStage): Record<string, string> {
  const slowest = checkpoint?.slowest ?? null
  return slowest === null ? {} : { 'slowest rank': `${slowest.rank} on ${slowest.agent}` }
}
