/** Sorts the measurements of a run into stages and sweeps, and gets the finding of each. Pure. */

import {
  type Cause,
  isMeasurement,
  LANES,
  LOADS,
  type RunSummary,
  rowOf,
  stageOfPass,
  turnsIn,
  withoutParts,
} from '../../criteria/mod.ts'
import { curveOf, type Finding, findingOf, type ServerEvidence, type Step } from '../../results/mod.ts'
import type { Statement } from '../causes/topics.ts'
import { partInWords } from '../study/load-words.ts'
import { keyOf, type LoadedPoint, loadedPoints } from '../study/points.ts'
import { varyingParts } from '../study/varying.ts'

/** Steps that differ only in these settings ask for more or less of the same load, so they share a finding. */
const AMOUNTS = [...LANES, 'io_rate', 'agents', 'threads', 'accelerators', 'copies']

export interface StageFinding extends Finding {
  /** Its stage or phase, with the settings that tell it from others of that name: "get 4KiB". */
  readonly stage: string
  /** False for a test of failover, for example, which doesn't ask how fast the storage is. */
  readonly isAboutSpeed: boolean
  /** The iterations of all steps of its sweep. */
  readonly swept: readonly number[]
}

/** Returns one finding for each measured stage, and for each size or other kind of load in it. `servers`: empty without `--servers`. */
export function findingsOf(summary: RunSummary, servers: readonly ServerEvidence[] = []): StageFinding[] {
  const evidence = new Map(servers.map((one) => [one.sequences[0], one]))
  const hosts = new Map(summary.machines.map(({ name, host }) => [name, host]))
  const stepOf = (point: LoadedPoint): Step => ({ ...point, hosts, servers: evidence.get(point.counted[0]) })

  const findings = [...Map.groupBy(loadedPoints(summary).filter(isMeasured), ({ phase }) => phase)].flatMap(
    ([phase, points]) => {
      const kinds = ofJudgedTurn(points).map((point) => ({ ...point, load: kindOfLoad(point) }))
      const varying = varyingParts([kinds]).toReversed()

      return [...Map.groupBy(kinds, ({ load }) => keyOf(load)).values()].flatMap((own): StageFinding[] => {
        // Rounds that only lead up to the runs don't count.
        const [first, ...others] = own.filter(({ repeat }) => repeat === own.at(-1)?.repeat).map(stepOf)
        if (first === undefined) return []

        const words = varying.flatMap((part) => wordsOf(part, own[0]?.load[part]))
        const stage = [phase, ...words].join(' ')
        const swept = own.flatMap(({ sequences }) => sequences)
        return [{ stage, swept, isAboutSpeed: own.every(isAboutSpeed), ...findingOf([first, ...others]) }]
      })
    },
  )
  return summary.bottlenecks === undefined ? findings : besideDiagnosis(findings, summary)
}

/** Returns what the findings name as limits, and where the servers' counters show what became of the load. */
export function statementsOf(findings: readonly StageFinding[], servers: readonly ServerEvidence[]): Statement[] {
  const answered = [
    ...servers.filter(({ hasDiskTraffic }) => hasDiskTraffic),
    ...findings.filter(({ cache }) => cache?.of === 'servers'),
  ]
  return [
    ...findings.flatMap(({ swept, limits }) =>
      limits.map((one) => ({ name: limitInJson(one).code, sequences: swept })),
    ),
    ...answered.map(({ sequences }) => ({ name: 'server_counters', sequences })),
  ]
}

/** Returns the findings as `--json` has them. */
export function findingsInJson(summary: RunSummary, servers?: readonly ServerEvidence[]) {
  return findingsOf(summary, servers).map(({ stage, sequences, limits, cache }) => ({
    stage,
    sequences,
    limits: limits.map(limitInJson),
    cache,
  }))
}

/** The values of a cause are texts and numbers, and the released form also has lists, booleans and null. */
function limitInJson({ code: cause, agents, places = [], values }: Cause): { code: string; [value: string]: unknown } {
  const { code = `${values.code}`, ...sign } = rowOf(cause)?.bottleneck?.finding ?? {}

  if (code === 'fixed_rate') return { code, hasQueued: values.hasQueued === 1, hasRoom: values.hasRoom === 1 }
  if (code === 'slow_endpoint') return { code, endpoints: places, agents }
  if (code === 'unknown') return { code, next: values.next ?? null }
  return {
    code,
    ...(agents.length > 0 && { agents }),
    ...sign,
    ...values,
    ...(places.length > 0 && { others: places }),
  }
}

/** A cleanup has an answer if the plan does nothing else, but it measures nothing. */
function isMeasured({ answer, stage, results }: LoadedPoint): boolean {
  const hasLoad = results.every(isMeasurement) && results.some(({ ops }) => ops.length > 0)
  return answer !== null && stage?.metrics.length !== 0 && hasLoad
}

function isAboutSpeed({ stage }: LoadedPoint): boolean {
  return stage?.metrics.includes('throughput') ?? true
}

function kindOfLoad({ load, steps }: LoadedPoint): LoadedPoint['load'] {
  return withoutParts(load, [...AMOUNTS, ...turnsIn(steps).map(({ setting }) => setting)])
}

function wordsOf(part: string, value: string | undefined): string[] {
  if (value === undefined) return []
  return [part.endsWith('size') ? value : partInWords(part, value)]
}

/** If agents or endpoints take turns, the judged turn answers for the stage. */
function ofJudgedTurn(points: readonly LoadedPoint[]): LoadedPoint[] {
  const turnOf = (step: LoadedPoint | undefined): string => JSON.stringify(turnsIn(step?.steps ?? []))

  const judged = turnOf(curveOf(points).judged ?? points[0])
  return points.filter((step) => turnOf(step) === judged)
}

/**
 * A diagnosis has measured each host and endpoint by itself, so its own answer is the better one. A finding only adds the part of a server
 * that was full while all hosts worked, and not if their rates have added up.
 */
function besideDiagnosis(findings: readonly StageFinding[], { bottlenecks = [] }: RunSummary): StageFinding[] {
  const addsUp = (load: string): boolean =>
    bottlenecks.some(({ cause, loads }) => cause === 'clients' && loads.includes(load))

  return LOADS.filter((load) => !addsUp(load)).flatMap((load) => {
    const finding = findings.find(({ stage }) => stage === stageOfPass(load, 'together-again'))
    const limits = finding?.limits.filter(({ values }) => values.server !== undefined) ?? []
    // Its data is small on purpose, so caches always answer.
    return finding === undefined || limits.length === 0
      ? []
      : { ...finding, stage: load, limits, cache: null, longStep: null }
  })
}
