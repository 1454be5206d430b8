/** The keys of stages that run several times, and of what is expected of their results. */

import { z } from 'zod'
import { amount, count, duration, percentage, rateMax } from '../language/schema-values.ts'

const runsMax = 100

/** For stages with a load of which only the storage decides how fast it is. */
export const untilSteady = {
  until_steady: z
    .strictObject({
      round: duration({ min: 1 })
        .optional()
        .meta({ description: 'Length of a round. In fio stages, the job says how long it runs.', default: '60s' }),
      window: count(2, runsMax).prefault(5).describe('How many rounds are compared: the last ones.'),
      range: percentage().prefault('20%').describe('Their rates differ by at most this share of their mean.'),
      slope: percentage()
        .prefault('10%')
        .describe('The line fitted through them rises or falls by at most this share of their mean, from end to end.'),
      at_most: count(2, runsMax).prefault(25).describe('End after this many rounds, steady or not.'),
    })
    .optional()
    .describe('Repeat the stage in rounds until its rate is steady on all agents together; see "Steady state".'),
}

export const repeat = {
  repeat: count(1, runsMax)
    .optional()
    .describe('Run the stage this many times. Results also have the median and the range.'),
}

const limits = {
  ops_above: amount(0, rateMax).optional().describe('More operations per second than this, on all agents together.'),
  p99_below: duration({ min: 0.001 }).optional().describe('The 99th percentile of the latency is below this.'),
  errors_below: percentage().optional().describe('Fewer operations failed than this share. 0%: none failed.'),
}

function expectationsOf<const Op extends string>(ops: readonly Op[]) {
  const one = z.strictObject(limits).optional()
  const byOp = Object.fromEntries(ops.map((op) => [op, one.describe(`The same for each ${op}.`)]))
  return {
    expect: z
      .strictObject({ ...limits, ...(byOp as { [K in Op]: typeof one }) })
      .optional()
      .describe(
        'What the results must reach, for all operations or for one. If they don\'t, "run" ends with exit code 7.',
      ),
  }
}

const ops = ['get', 'put', 'stat', 'list', 'delete', 'copy', 'tag', 'versions'] as const
const opsOfPrograms = ['read', 'write', 'trim', 'sync'] as const

export const expectOps = expectationsOf(ops)
export const expectFio = expectationsOf(opsOfPrograms)
/** Commands may report any of them. */
export const expectAny = expectationsOf([...ops, ...opsOfPrograms])
