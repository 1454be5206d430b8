/** Says what is wrong with a run on a bad network. Pure. */

import { isDeepStrictEqual } from 'node:util'
import { isDeciding } from '../../../src/criteria/mod.ts'
import { type Doubt, objectionsTo } from './evidence.ts'
import type { Played } from './play.ts'
import { wasCalm } from './starvation.ts'
import { COUNTED_PUTS, PREPARED, type Story } from './story.ts'

/** For each stage: the request that the bucket has logged, and its folder. */
const REQUESTS: Readonly<Record<string, readonly [op: string, folder: string]>> = {
  fill: ['put', 'data/'],
  read: ['get', 'data/'],
  write: ['put', 'timed/'],
  counted: ['put', 'counted/'],
}

/** Returns a sentence for each fault. A doubt is a fault unless the test has its own evidence for that cause. */
export function faultsOf(story: Story, played: Played): string[] {
  const { summary, exits, decisions } = played
  if (summary.status !== 'completed') return [`the plan ended with ${summary.status}: ${summary.reason}`]

  const [first] = Object.values(decisions)
  return [
    ...Object.entries(exits).flatMap(([name, code]) => (code === 0 ? [] : `${name} exited with ${code}`)),
    ...Object.entries(decisions).flatMap(([name, own]) =>
      isDeepStrictEqual(own, first) ? [] : `${name} has other decisions`,
    ),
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
    // The prepared objects are so few that the cleanup reads each once, to check its contents.
    const sampled = op === 'get' ? PREPARED : 0
    const requests = logged.filter((one) => !one.name.includes('.paceline')).length - sampled
    const counted = ops.find((one) => one.op === op)?.count ?? 0
    if (counted !== requests || counted !== (planned[name] ?? counted)) {
      faults.push(`${name} counts ${counted} operations, and the bucket has served ${requests}`)
    }
  }

  const left = served.at(-1)?.stored
  return left === 0 ? faults : [...faults, `${left} objects are left`]
}

/** The causes of the checks that keep the run from passing, each once. */
export function doubtsOf({ summary }: Played): Doubt[] {
  const lowering = summary.checks.filter(({ verdict }) => verdict !== 'passed')
  const doubts = lowering.flatMap(({ stage, causes, ...outcome }) =>
    causes
      // A check that one agent has broken also lists what the others couldn't see, such as their CPU quota.
      .filter((cause) => isDeciding(cause, outcome))
      .flatMap(({ code, agents, values, iterations }) => {
        const stages = iterations.length > 0 ? iterations : [stage ?? 'the run']
        return stages.map((name) => ({ code, stage: name, agents, values }))
      }),
  )
  // A check of the whole run repeats those of its stages.
  return [...new Map(doubts.map((doubt) => [JSON.stringify(doubt), doubt])).values()]
}

function untrueDoubts(story: Story, played: Played): string[] {
  const { verdict } = played.summary
  const doubts = doubtsOf(played)
  const due = doubts.length === 0 ? 'passed' : 'doubtful'
  if (verdict !== due) return [`the verdict is ${verdict} with ${doubts.length} doubts`]

  const faults = doubts.flatMap((doubt) =>
    objectionsTo(doubt, story, played).map(
      (objection) => `${doubt.code} ${JSON.stringify(doubt.values)} in ${doubt.stage} lacks evidence: ${objection}`,
    ),
  )
  if (verdict === 'passed' || !mustPass(story, played)) return faults
  return [...faults, 'the run is doubtful on a harmless network and a calm machine']
}

/** Tells whether a story was harmless and the machine calm, from a second before each load to its end. */
export function mustPass({ isHarmless }: Story, { summary, readings }: Played): boolean {
  const measured = summary.stages.filter(({ type }) => type !== 'prepare' && type !== 'cleanup')
  const loads = measured.map(({ agents }) => ({
    from: Math.min(...agents.map(({ startedAt }) => startedAt)) - 1000,
    until: Math.max(...agents.map(({ endedAt }) => endedAt)),
  }))
  return isHarmless && loads.every((load) => wasCalm(load, [...summary.agents, 'bucket'], readings))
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
