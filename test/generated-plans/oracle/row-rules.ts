/** The rows over time of an iteration must agree with its results, with their histograms and with their loads. */

import { type Finding, findingFor, type Row, type RowCounts } from './evidence.ts'
import { type Scene, sum } from './scene.ts'

const COUNTS = ['ops', 'bytes', 'errors', 'latencies'] as const

/**
 * A lane may count a latency between the readings of its operations and of its histogram, so that one operation is in two neighbouring
 * rows. That is why the histograms are compared over all rows of an agent.
 */
export function judgeRows({ iteration, given, hasLoss }: Scene): Finding[] {
  const { rows, reported } = iteration
  if (rows === undefined) return []

  // The last reading of a lost process has no next one.
  const hasFinished = ({ agent }: { readonly agent: string }): boolean => !hasLoss || agent !== given.loss?.agent
  const finished = rows.filter(hasFinished)
  const series = [...Map.groupBy(finished, ({ agent }) => agent)].flatMap(([agent, own]) => [
    [agent, own] as const,
    ...Map.groupBy(
      own.flatMap(({ loads = [] }) => loads),
      ({ name }) => `${name} of ${agent}`,
    ),
  ])
  const miscounted = series.flatMap(([name, own]) => {
    const [ops, latencies] = [totalOf(own, 'ops'), totalOf(own, 'latencies')]
    return ops === latencies ? [] : `${name} has ${ops} operations and ${latencies} latencies`
  })

  const incomplete = reported.filter(hasFinished).flatMap(({ agent, ops, warmUpOps = 0 }) => {
    const counted = warmUpOps + sum(ops.map(({ count }) => count))
    const own = rows.filter((row) => row.agent === agent)
    const inRows = totalOf(own, 'ops')
    return inRows === counted ? [] : `${agent} has ${counted} operations, and its rows ${inRows}`
  })

  return [
    ...findingFor('the rows differ from the results', incomplete),
    ...findingFor('the histograms of rows miss their operations', miscounted),
    ...findingFor('the loads do not add up to their row', rows.flatMap(differencesIn)),
  ]
}

function differencesIn(row: Row): string[] {
  const { agent, second, loads } = row
  if (loads === undefined) return []

  const wrong = COUNTS.filter((key) => totalOf(loads, key) !== row[key])
  return wrong.map((key) => `${agent} has ${row[key]} ${key} at ${second} s, and its loads ${totalOf(loads, key)}`)
}

function totalOf(all: readonly RowCounts[], key: keyof RowCounts): number {
  return sum(all.map((one) => one[key]))
}
