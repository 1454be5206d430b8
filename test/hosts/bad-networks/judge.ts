/** Says what is wrong with a run on a bad network. Pure. */

import { isDeepStrictEqual } from 'node:util'
import { isDeciding } from '../../../src/criteria/mod.ts'
import type { Played } from './play.ts'
import { COUNTED_PUTS, PREPARED, type Story } from './story.ts'

/** For each stage: the request that the bucket has logged, and its folder. */
const REQUESTS: Readonly<Record<string, readonly [op: string, folder: string]>> = {
  fill: ['put', 'data/'],
  read: ['get', 'data/'],
  write: ['put', 'timed/'],
  counted: ['put', 'counted/'],
}

export function faultsOf(story: Story, played: Played): string[] {
  const { summary, exits, decisions } = played
  if (summary.status !== 'completed') return [`the plan ended with ${summary.status}: ${summary.reason}`]

  const [first] = decisions.values()
  return [
    ...[...exits].flatMap(([name, code]) => (code === 0 ? [] : `${name} exited with ${code}`)),
    ...[...decisions].flatMap(([name, own]) => (isDeepStrictEqual(own, first) ? [] : `${name} has other decisions`)),
    ...wrongCounts(story, played),
    ...untrueDoubts(story, played),
    ...wrongSilences(played),
  ]
}

function wrongCounts({ cables }: Story, { summary, served }: Played): string[] {
  const faults: string[] = []
  const planned: Record<string, number> = { fill: PREPARED, counted: COUNTED_PUTS * cables.length }
  for (const { name, ops } of summary.stages) {
    const [op, folder = ''] = REQUESTS[name] ?? []
    if (op === undefined) continue

    const logged = served.filter((one) => one.op === op && one.name.startsWith(folder))
    const requests = logged.filter((one) => !one.name.includes('.paceline')).length
    const counted = ops.find((one) => one.op === op)?.count ?? 0
    if (counted !== requests || counted !== (planned[name] ?? counted)) {
      faults.push(`${name} counts ${counted} operations, and the bucket has served ${requests}`)
    }
  }

  const left = served.at(-1)?.stored
  return left === 0 ? faults : [...faults, `${left} objects are left`]
}

/** Those of a busy machine, which only the agents themselves can see. A counted stage can be too short to rule that out. */
const OF_MACHINE = [
  'STALLED',
  'CLIENT_SATURATED',
  'RATE_LAGGED',
  'RATE_NOT_REACHED',
  'INTEGRITY_RATE_MISSED',
  'PAUSE_UNSURE',
  'TOO_SHORT_FOR_CPU',
]
/** Requests to the storage took long, or some took much longer than others. */
const OF_STORAGE_PATH = ['PAUSED', 'OUTAGE', 'MORE_OUTAGES', 'SLOW_OPERATIONS']
/** An agent has learned of a start too late. */
const OF_LATE_START = ['START_MISSED', 'STARTS_APART']

/** An outage that begins this shortly before a start, or later, can't be noticed in time. */
const UNNOTICED_MS = 3000

interface Doubt {
  readonly code: string
  readonly stage: string | null
}

/** The causes of the checks that keep the run from passing. */
export function doubtsOf({ summary }: Played): Doubt[] {
  const lowering = summary.checks.filter(({ verdict }) => verdict !== 'passed')
  // A check that one agent has broken also lists what the others couldn't see, such as their CPU quota.
  return lowering.flatMap(({ stage, causes, ...outcome }) =>
    causes.filter((cause) => isDeciding(cause, outcome)).map(({ code }) => ({ code, stage })),
  )
}

function untrueDoubts(story: Story, played: Played): string[] {
  const { verdict } = played.summary
  if (verdict !== 'passed' && verdict !== 'doubtful') return [`the verdict is ${verdict}`]

  const untrue = doubtsOf(played).filter((doubt) => !isTrue(doubt, story, played))
  return untrue.map(({ code, stage }) => `${code} in ${stage} has no cause in this story`)
}

function isTrue({ code, stage }: Doubt, { cables, lossShare }: Story, played: Played): boolean {
  // Packets are lost, or wait in a queue.
  const isUneven = lossShare > 0 || cables.some(({ narrow }) => narrow !== null)
  if (OF_MACHINE.includes(code)) return true
  if (OF_STORAGE_PATH.includes(code)) return isUneven || wasStarved(stage, played)
  return OF_LATE_START.includes(code) && (isUneven || isCutAtStart(stage, played) || wasStarved(stage, played))
}

/** Several runs share the machine. */
function wasStarved(name: string | null, played: Played): boolean {
  return doubtsOf(played).some(({ code, stage }) => code === 'STALLED' && (name === null || stage === name))
}

/** `name`: null for a doubt about the whole run. */
function isCutAtStart(name: string | null, { summary, cuts }: Played): boolean {
  return summary.stages.some((stage, at) => {
    if (name !== null && stage.name !== name) return false

    // All hosts have the same clock.
    const start = Math.min(...stage.agents.map(({ startedAt }) => startedAt))
    const barrierAt = Math.max(0, ...(summary.stages[at - 1]?.agents ?? []).map(({ endedAt }) => endedAt))
    // An integrity stage has no roll call after its barrier.
    const lastAskedAt = stage.type === 'integrity' ? barrierAt : start
    return cuts.some(({ from }) => lastAskedAt - UNNOTICED_MS < from && from < start)
  })
}

/** An outage of an agent is listed if it was long, and fell between the start and the last decision. */
function wrongSilences({ summary, cuts }: Played): string[] {
  const listed = summary.stages.flatMap(({ outages, silences = [] }) => [...outages, ...silences])
  const agents = summary.stages.flatMap((stage) => stage.agents)
  const endedAt = Math.max(...agents.map(({ endedAt }) => endedAt))

  const long = cuts.filter(
    ({ host, from, until }) => summary.agents.includes(host) && Math.min(until, endedAt) - from > 7000,
  )
  return long.flatMap(({ host, from, until }) => {
    const isListed = listed.some((one) => one.agent === host && one.from < until && one.until > from)
    return isListed ? [] : `the results lack the silence of ${host}`
  })
}
