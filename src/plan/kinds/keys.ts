/** Keys that several kinds of stages have. */

import { z } from 'zod'
import { METRICS, type MetricExpectation, type MetricName, metricOf, type Unit } from '../../criteria/mod.ts'
import { THREADS_MAX } from '../../work/limits.ts'
import { MEASURED_OPS, OPERATIONS, WORKLOAD_OPS } from '../../work/operations.ts'
import type { RateSpec } from '../../work/types.ts'
import { lanesMax } from '../language/schema-storage.ts'
import {
  amount,
  commandTextSchema,
  count,
  duration,
  flag,
  ignored,
  oneOf,
  percentage,
  throughput,
  wrongValueMessage,
} from '../language/schema-values.ts'
import type { Written } from './kind.ts'

export const agentsMax = 1000
export const acceleratorsMax = 4096
const runsMax = 100

export const lanes = count(1, lanesMax).optional().describe('Lanes per agent. Default: those of the plan.')
export const threads = count(1, THREADS_MAX)
  .optional()
  .describe('Object storage: threads per agent. Default: those of the plan.')
export const length = duration({ min: 1 })
export const uncounted = ignored('the number of objects follows from prepare')
export const timeoutSecs = length
  .optional()
  .describe(
    "Timeout for each agent's work in the stage, not counting its wait for other agents. An agent that exceeds it fails.",
  )

export const environment = z
  .record(
    z.string().regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'must be the name of an environment variable'),
    commandTextSchema(),
  )
  .prefault({})

const stepsMax = 100

/** For the kinds that have no load curves. */
export const turns = {
  steps: z
    .record(
      z.string().regex(/^env\.[A-Za-z_][A-Za-z0-9_]*$/, 'must be env.NAME: stages of this type have no load curves'),
      z
        .array(commandTextSchema(), { error: ({ input }) => wrongValueMessage('a list of values', input) })
        .min(1)
        .max(stepsMax),
    )
    .optional()
    .describe(
      'Run the stage once for each value of an environment variable, such as env.HOST, which its "during" commands receive; see failover.md.',
    ),
}

/** Keys of a load curve. */
export const stepped = {
  steps: z
    .record(
      z
        .string()
        .regex(
          /^(concurrency|jobs|depth|io_rate|size|block_size|agents?|endpoint|threads|accelerators|env\.[A-Za-z_][A-Za-z0-9_]*)$/,
          'must be concurrency, io_rate, block_size, agents or env.NAME; with puts or gets, also size; with blocks, also jobs and depth; with a pace, also accelerators; on object storage, also threads; for turns, agent or endpoint',
        ),
      z.union([oneOf(['auto', 'each', 'sample', 'suspects']), z.array(commandTextSchema()).min(1).max(stepsMax)], {
        error: ({ input }) => wrongValueMessage('a list of values', input),
      }),
    )
    .optional()
    .describe('Run a sweep: the stage runs once for each value of one or two settings; see sweeps.md.'),
  stop_when: z
    .strictObject({
      p99_above: duration({ min: 0.001 })
        .optional()
        .describe(
          "Stop when a step's p99 latency exceeds this limit. The stage's result is the best step within the limit.",
        ),
      gain_below: percentage()
        .optional()
        .describe(
          'Stop when a step beats the best earlier rate by less than this percentage. Sweeps over size or block_size compare throughput, others operations per second.',
        ),
    })
    .optional()
    .describe('End a sweep early, after the first step that meets one of these conditions.'),
}

/** Only for loads whose lanes Paceline sets. */
export const answered = {
  answer: oneOf(['knee', 'peak'])
    .optional()
    .describe(
      "Which step of a concurrency sweep is the stage's result. knee (the default) is the step after which more load mostly adds latency. peak is the step with the highest rate, and the results say what limited it; see sweeps.md.",
    ),
}

/** The keys of a load curve for the kinds that run a program, whose rate and lanes Paceline can't set. */
export const steppedProgram = {
  ...stepped,
  steps: stepped.steps.describe(
    'Run the stage once for each value of a variable (env.NAME), or for each number of agents (agents); see sweeps.md. With agent: each, the agents run one at a time.',
  ),
}

export const cache = oneOf(['keep', 'drop'])
  .prefault('keep')
  .describe(
    "With drop, the stage's files are evicted from the page cache before it starts. Unlike drop_caches, this needs no root.",
  )

const steadyRule = z.strictObject({
  round: duration({ min: 1 }).optional().meta({
    description: 'Duration of each round (repetition) of the load. In fio stages, the job sets the duration.',
    default: '60s',
  }),
  window: count(2, runsMax).prefault(5).describe('Number of most recent rounds that are compared.'),
  range: percentage()
    .prefault('20%')
    .describe('Maximum difference between the rates of the compared rounds, relative to their mean.'),
  slope: percentage()
    .prefault('10%')
    .describe('Maximum rise or fall of the trend line across the compared rounds, relative to their mean rate.'),
  at_most: count(2, runsMax).prefault(25).describe("Maximum number of rounds, even if the rate isn't steady."),
})

/** For stages whose rate depends only on the storage. */
export const untilSteady = {
  until_steady: z
    .union([steadyRule, flag().transform((isOn) => (isOn ? steadyRule.parse({}) : undefined))], {
      error: ({ input }) => wrongValueMessage('true, false or a mapping', input),
    })
    .optional()
    .describe('Repeat the stage until the combined rate of the agents is steady; see "Steady state" in sweeps.md.'),
}

export const repeat = {
  repeat: count(1, runsMax).optional().describe('Run the stage this many times, and report the median and the range.'),
}

/** How a limit is written for each unit, and its value in that unit. */
const limitOf: Readonly<Record<Unit, () => z.ZodType<number>>> = {
  'ops/s': () => amount(0, Number.MAX_SAFE_INTEGER),
  count: () => amount(0, Number.MAX_SAFE_INTEGER),
  'MiB/s': () => throughput().transform((bytes) => bytes / 2 ** 20),
  us: () => duration({ min: 0.001 }).transform((ms) => ms * 1000),
  s: () => duration({ min: 0.001 }).transform((ms) => ms / 1000),
  '%': () => percentage().transform((share) => Number((share * 100).toPrecision(12))),
}

const sides = ['above', 'below'] as const
const limitKeys = (Object.keys(METRICS) as MetricName[]).flatMap((metric) =>
  sides.map((side) => ({ key: `${metric}_${side}`, metric, side })),
)
const limits = Object.fromEntries(
  limitKeys.map(({ key, metric }) => {
    const { description, unit } = METRICS[metric]
    return [key, limitOf[unit]().optional().describe(`The ${description}.`)]
  }),
)
const limitsOfOp = z.strictObject(limits).optional()
/** Agents and entries only have the figures of operations. */
const narrowLimits = Object.fromEntries(
  limitKeys.filter(({ metric }) => metricOf(metric)?.ofOp).map(({ key }) => [key, limits[key] as z.ZodOptional]),
)
const narrowLimitsOfOp = z.strictObject(narrowLimits).optional()

/** Results count a multi_delete as deletes. */
export const workloadOps = WORKLOAD_OPS
export const programOps = MEASURED_OPS.filter((op) => OPERATIONS[op].fio !== undefined)

/** Returns the schema of a stage's key `expect`, with limits for all operations together and for each of `ops`. */
export function expectOf(ops: readonly string[]): { readonly expect: z.ZodOptional<z.ZodType<Limits>> } {
  const byOp = Object.fromEntries(ops.map((op) => [op, limitsOfOp.describe(`The same for each ${op}.`)]))
  const narrow = z.strictObject({ ...narrowLimits, ...Object.fromEntries(ops.map((op) => [op, narrowLimitsOfOp])) })
  const scopes = {
    each_agent: narrow.optional().describe('Limits that each agent must meet with its own figures.'),
    entries: z.record(z.string(), narrow).optional().describe('Limits for workload entries or fio sections, by name.'),
  }
  return {
    expect: (z.strictObject({ ...limits, ...byOp, ...scopes }) as z.ZodType<Limits>)
      .optional()
      .describe('Pass or fail limits for the results. If one isn\'t met, "paceline run" exits with code 7.'),
  }
}

export type Limits = { readonly [key: string]: number | Limits | undefined }

/** The keys that the parser reads for every kind that has them. */
export type WrittenRepeats = Partial<Written<typeof stepped & typeof answered & typeof repeat & typeof untilSteady>> & {
  readonly expect?: Limits | undefined
  readonly setup?: boolean | undefined
  readonly io_rate?: RateSpec | undefined
  readonly pace?: { readonly needed: number } | undefined
}

/**
 * Flattens a stage's `expect` into a list of limits, with those for single operations, for entries and for each agent. `op`: the operation
 * that the limits at the top level apply to; null for all together.
 */
export function expectationsIn(
  { expect = {} }: Pick<WrittenRepeats, 'expect'>,
  op: string | null = null,
): MetricExpectation[] {
  const own = limitKeys.flatMap(({ key, metric, side }) => {
    const limit = expect[key]
    return typeof limit === 'number' ? [{ metric, op, side, limit }] : []
  })
  const below = mappingsIn(expect).flatMap(([key, inner]): MetricExpectation[] => {
    if (key === 'each_agent') return expectationsIn({ expect: inner }).map((one) => ({ ...one, isOfEachAgent: true }))
    if (key !== 'entries') return expectationsIn({ expect: inner }, key)
    return mappingsIn(inner).flatMap(([entry, expect]) => expectationsIn({ expect }).map((one) => ({ ...one, entry })))
  })
  return [...own, ...below]
}

function mappingsIn(limits: Limits): [string, Limits][] {
  return Object.entries(limits).filter((entry): entry is [string, Limits] => typeof entry[1] === 'object')
}

/**
 * Makes a text safe as a part of an iteration's name: unsafe characters become `_`, and an empty text becomes "job". Sections of jobs and
 * values of variables may have any characters.
 */
export function nameFrom(text: string): string {
  return text.replace(/[^A-Za-z0-9._-]+/g, '_') || 'job'
}
