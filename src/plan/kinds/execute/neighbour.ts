/** Checks the workload entries with `neighbour: true` against each other and against their stage. */

import { isDeepStrictEqual } from 'node:util'
import { type MetricExpectation, metricOf, pathOfLimit } from '../../../criteria/mod.ts'
import { isNeighbour, NEIGHBOUR_NAME } from '../../../work/lanes/neighbour.ts'
import type { OpTemplate } from '../../language/storage.ts'
import { expectationsIn, type WrittenRepeats } from '../keys.ts'
import type { Reading } from '../kind.ts'
import { placeOfStage } from '../work.ts'

/** With these keys, the operations of both loads together would decide when the stage ends, or which step answers. */
const BLENDING_KEYS = [
  'epochs',
  'expected_tasks',
  'versioned_tasks',
  'pace',
  'until_steady',
  'stop_when',
  'answer',
  'setup',
]

/** Reports a problem to `at.source` for all that would blend a stage's neighbour with its main load. */
export function checkNeighbour(written: WrittenRepeats, ops: readonly OpTemplate[], at: Reading): void {
  const { source, keys, name } = at
  const { neighbour = [], main = [] } = Object.groupBy(ops, ({ op }) => (isNeighbour(op) ? 'neighbour' : 'main'))
  const [first] = neighbour
  if (first === undefined) return

  const refuse = (why: string): void => source.problem(placeOfStage(at, 'workload'), `: stage "${name}": ${why}`)
  const lanesOf = ({ op, agents }: OpTemplate): unknown => [op.concurrency, op.rate, op.credentials, agents]
  if (main.every(({ op }) => op.weight === 0)) refuse('a neighbour needs another entry, which it disturbs')
  if (main.some(({ op }) => op.name === NEIGHBOUR_NAME))
    refuse(`only a neighbour can have the name "${NEIGHBOUR_NAME}"`)
  if (!neighbour.every((one) => isDeepStrictEqual(lanesOf(one), lanesOf(first)))) {
    refuse(
      'the entries of a neighbour share their lanes, so they need the same concurrency, io_rate, credentials and agents',
    )
  }

  const given: Readonly<Record<string, unknown>> = written
  for (const key of BLENDING_KEYS.filter((one) => given[one] !== undefined && given[one] !== false)) {
    source.problem(placeOfStage(at, key), "can't be combined with a neighbour, whose operations it would count too")
  }
  for (const [setting, values] of Object.entries(written.steps ?? {})) {
    if (setting !== 'size' && values !== 'auto') continue
    const advice = setting === 'size' ? 'Write a stage for each size' : 'Use a list of values'
    source.problem([...keys, 'steps', setting], `can't be combined with a neighbour. ${advice}`)
  }

  for (const limit of expectationsIn(written).filter((one) => one.entry === undefined)) {
    const why = faultOfLimit(limit, main)
    if (why !== null) source.problem(placeOfStage(at, 'expect', ...pathOfLimit(limit)), why)
  }
}

/** Why a limit can't be judged by the main load alone; null if it can. */
function faultOfLimit({ metric, op, isOfEachAgent }: MetricExpectation, main: readonly OpTemplate[]): string | null {
  if (isOfEachAgent || metricOf(metric)?.ofOp === undefined) {
    return "can't be combined with a neighbour, because results only have that figure for both loads together"
  }
  const isOfMain = op === null || main.some((one) => one.op.op === op)
  return isOfMain
    ? null
    : `is about the main load, which has no ${op}. For the neighbour, use expect.entries.${NEIGHBOUR_NAME}`
}
