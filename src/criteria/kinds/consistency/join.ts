/** Adds up the rounds of all agents, and of several runs. Pure. */

import { sum } from '../../../shared/numbers.ts'
import { kindOf } from '../../../shared/schemes.ts'
import { type Endpoint, PROMISES, type PromiseName, type Tally } from '../../../work/kinds/consistency/data.ts'
import { addKindCounts, countEndpoints, endpointsApart } from '../../../work/kinds/consistency/enough-rounds.ts'
import type { AgentResult } from '../../findings.ts'
import type { Consistency, Own, Tested } from './fields.ts'

/** For each promise. */
const EXAMPLES_MAX = 3
/** The rule of three: n rounds show a fault that strikes in 3 of n rounds, with a probability of 95 %. */
const RULE_OF_THREE = 3

/**
 * Adds up the test rounds of all agents in one iteration of a consistency stage, for each promise (a consistency guarantee). Empty for
 * other stages. Agents pass on the reports of others in case those get lost, so only the latest report of each agent counts.
 */
export function joinAgents(agents: readonly AgentResult[]): Own {
  const all = agents.flatMap(({ result }) => result.consistency ?? []).toSorted((a, b) => a.serial - b.serial)
  const reports = [...new Map(all.map((one) => [`${one.run} ${one.agent}`, one])).values()]
  if (reports.length === 0) return {}

  const endpoints = reports.flatMap((one) => one.ways)
  const mounts = endpoints.flatMap(({ fileSystem, options }) => (options ? { fileSystem, options: [...options] } : []))
  const [writer, reader] = endpointsApart(reports) ?? []
  const named = ({ base, host }: Endpoint): string => (writer?.host === reader?.host ? base : `${base} on ${host}`)

  return {
    consistency: {
      promises: addByPromise(reports.flatMap(({ tallies }) => tallies.map(testedIn))),
      areNamed: reports.some(({ areNamed }) => areNamed),
      isOnFiles: endpoints.some(({ base }) => kindOf(base) === 'files'),
      ways: countEndpoints(reports),
      ...(mounts.length > 0 && { mounts: [...new Map(mounts.map((one) => [JSON.stringify(one), one])).values()] }),
      ...(writer && reader && { apart: { writer: named(writer), reader: named(reader) } }),
    },
  }
}

/**
 * Returns the consistency findings of each iteration that has some. Leaves out iterations whose agents didn't seem to share one storage
 * (`apart`).
 */
export function runsOnOneStorage(iterations: readonly Own[]): Consistency[] {
  return iterations.flatMap(({ consistency }) => (consistency && !consistency.apart ? consistency : []))
}

/** Adds up the rounds of several runs of a consistency stage, and returns one entry for each promise. */
export function joinRuns(runs: readonly Consistency[]): Tested[] {
  return addByPromise(runs.flatMap(({ promises }) => promises))
}

function testedIn({ promise, examples, kinds, ...counts }: Tally): Tested {
  const shown = examples.map(({ what, calls }) => ({
    what,
    calls: calls.map((call) => ({ ...call, at: new Date(Math.min(call.at, 8e15)).toISOString() })),
  }))
  // Rounds that never got their last look have no verdict.
  const decided = kinds?.map((count) => (counts.rounds > 0 ? count : { kind: count.kind, contested: 0, across: 0 }))

  return { name: promise, ...counts, kinds: decided, examples: shown }
}

function addByPromise(all: readonly Tested[]): Tested[] {
  return PROMISES.flatMap((name) => {
    const own = all.filter((one) => one.name === name)
    return own.length === 0 ? [] : addRounds(name, own)
  })
}

function addRounds(name: PromiseName, own: readonly Tested[]): Tested {
  const total = (key: 'rounds' | 'contested' | 'across' | 'broken' | 'undecided') => sum(own, (one) => one[key])
  const kinds = addKindCounts(own.flatMap((one) => one.kinds ?? []))
  const times = own.flatMap(({ visible }) => visible ?? [])
  const longestMs = Math.max(...times.map((one) => one.longestMs))
  const latest = own.flatMap(({ latestMs }) => latestMs ?? [])
  const last = (key: 'contested' | 'across'): number => Math.max(...latest.map((one) => one[key]))
  const isUnbrokenRace = times.length === 0 && total('contested') > 0 && total('broken') === 0

  return {
    name,
    rounds: total('rounds'),
    contested: total('contested'),
    across: total('across'),
    ...(kinds.length > 0 && { kinds }),
    ...(latest.length > 0 && { latestMs: { contested: last('contested'), across: last('across') } }),
    ...(isUnbrokenRace && { reach: Math.floor(total('contested') / RULE_OF_THREE) }),
    broken: total('broken'),
    undecided: total('undecided'),
    error: own.find(({ error }) => error !== '')?.error ?? '',
    refusal: own.find(({ refusal }) => refusal !== '')?.refusal ?? '',
    ...(times.length > 0 && { visible: { longestMs, never: sum(times, ({ never }) => never) } }),
    examples: own.flatMap(({ examples }) => examples).slice(0, EXAMPLES_MAX),
  }
}
