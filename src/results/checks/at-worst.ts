/** The upper bound of a figure if every unseen operation failed, or never ended. figures/at-worst.ts has the values. Pure. */

import { type MetricExpectation, mayHaveDoneMore, metricOf, readingIn, type StageSummary } from '../../criteria/mod.ts'
import { medianOf } from '../../shared/numbers.ts'
import { countsInTotals } from '../../work/operations.ts'

const ANY = Number.POSITIVE_INFINITY

/**
 * Returns the value that a latency or the errors have if every operation that a lost process didn't report has failed, or never ended.
 * Infinite for other limits, if there are no such operations, or if their number has no bound.
 * `results`: the iterations that make the value. `all`: also the rounds before them.
 */
export function valueAtWorst(
  expectation: MetricExpectation,
  results: readonly StageSummary[],
  all: readonly StageSummary[],
): number {
  const { metric, side, isOfEachAgent } = expectation
  const { ofOp, better, takesWorst } = metricOf(metric) ?? {}
  const open = all.filter((stage) => openAgentsIn(stage).length > 0)
  const isBounded = open.length > 0 && open.every(({ atWorst }) => atWorst !== undefined)
  if (!isBounded || side !== 'below' || better !== 'lower' || ofOp === undefined || results.length === 0) return ANY

  const subjects = isOfEachAgent ? open.flatMap(openAgentsIn) : [undefined]
  const ofEach = subjects.map((agent) => {
    const values = results.map((stage) => worstIn(stage, expectation, agent))
    return takesWorst ? Math.max(...values) : medianOf(values)
  })
  return Math.max(...ofEach)
}

function openAgentsIn({ unseen = [] }: StageSummary): string[] {
  return unseen.filter(mayHaveDoneMore).map(({ agent }) => agent)
}

/** As in limit-evidence.ts, the stage is judged by its operations together, and an entry or an agent by each of them. */
function worstIn(stage: StageSummary, { metric, op, entry }: MetricExpectation, agent: string | undefined): number {
  const isOpen = openAgentsIn(stage).some((name) => agent === undefined || name === agent)
  const bound = (of: string | null): number =>
    stage.atWorst?.find((row) => row.agent === agent && row.entry === entry && row.op === of)?.values[metric] ?? ANY

  if (agent === undefined && entry === undefined) {
    const uncounted = stage.ops.flatMap((one) => (op === null && !countsInTotals(one.op) ? one.op : []))
    const measured = (of: string | null): number => readingIn(stage.metrics, metric, of)?.value ?? ANY
    return Math.max(...[op, ...uncounted].map(isOpen ? bound : measured))
  }

  const subject = (agent === undefined ? stage.jobs : stage.agents).find(({ name }) => name === (agent ?? entry))
  const ops = subject?.ops.filter((one) => op === null || one.op === op) ?? []
  const values = ops.map((one) => (isOpen ? bound(one.op) : (metricOf(metric)?.ofOp?.(one) ?? ANY)))
  return values.length === 0 ? ANY : Math.max(...values)
}
