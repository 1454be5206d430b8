/** Editions of a made-up stage, in which each agent does 10 gets a second. */

import type { ReleaseDecision, StageReport, StartDecision } from '../../src/barrier/mod.ts'
import type { ToldEdition } from '../../src/results/mod.ts'
import { decodeReport, encodeReport, type ReportContent } from '../../src/results/reports/stage-report.ts'
import { editionOf, withSoFar } from '../../src/work/results/editions.ts'
import type { Row } from '../../src/work/results/rows.ts'
import { sampleLine } from '../../src/work/results/sample-cells.ts'
import { madeUpRun } from './samples.ts'

const YAML = `target: null:///x/
workload: [{ op: get, path: '*' }]
barrier: { type: best_effort }
stages: [{ name: one, type: execute }, { name: two, type: execute }]
`

export function runOf(agents: readonly string[], seconds = 1): { start: StartDecision; releases: ReleaseDecision[] } {
  const work = { seconds, latenciesNs: Array(10 * seconds).fill(1000) }
  const works = Object.fromEntries(agents.map((name) => [name, work]))
  const stages = ['one', 'two'].map((name) => ({ name, leader: 'a', term: 1, works, policy: 'best_effort' as const }))
  const { start, decisions } = madeUpRun({ agents, stages, yaml: YAML })
  return { start, releases: decisions.filter((one) => one.kind === 'release') }
}

export function finalOf(name: string, seconds: number): StageReport {
  const report = runOf([name], seconds).releases[0]?.reports[0]
  if (report === undefined) throw new Error('The made-up run has no report')
  return report
}

/** `before`: the second of the edition before it. */
export function draftOf(second: number, before = second - 1): { content: ReportContent; recent: readonly Row[] } {
  const content = decodeReport(finalOf('a', second).payload)
  const { result, samples } = editionOf(withSoFar(content.result), before - 1)
  return { content: { ...content, result }, recent: samples }
}

export function toldOf(name: string, second: number, before = second - 1): ToldEdition {
  const { content, recent } = draftOf(second, before)
  const key = { sequence: 1, peer: `peer-${name}`, name }
  return {
    ...key,
    serial: second,
    status: 'ok',
    payload: encodeReport(content),
    samples: { count: second - 1, recent: recent.map((row) => sampleLine(row, ',')) },
  }
}

/** "a: 30 gets, 3 samples". */
export function workIn({ name, payload }: StageReport): string {
  const { stats, perf } = decodeReport(payload).result
  return `${name}: ${stats[0]?.count} gets, ${perf.filter(({ get }) => get.ops > 0).length} samples`
}
