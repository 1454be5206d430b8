/** What an acceptance record needs besides the checks: what was tested, where, when, and with which versions. Pure. */

import type { StageOutline, StageSummary } from '../../criteria/mod.ts'
import type { RunSummary } from '../../results/mod.ts'
import {
  formatBytes,
  formatDate,
  formatMilliseconds,
  formatSeconds,
  listed,
  plural,
  withoutZeros,
} from '../../shared/format.ts'
import { transferOf } from '../../work/operations.ts'
import type { WriteMode } from '../../work/results/evidence.ts'
import type { ReportData } from '../types.ts'
import { storageLines } from './storage.ts'

/** Longer lists end with their number, so that the record fits on one sheet. */
const LINES_MAX = 10
const NAMES_MAX = 9

/**
 * Returns the facts about a run under their titles: its load, storage, agents, hosts, time, versions and plan. `origin`: the start of the
 * run, UTC, ms; null if no stage began. `seconds`: its length.
 */
export function whatWasTested(summary: RunSummary, origin: number | null, seconds: number): ReportData['record'] {
  const { outline, machines, agents } = summary

  const alike = Map.groupBy(machines, ({ cpu, cores, memoryBytes, system }) =>
    [cpu, plural(cores, 'core'), memoryBytes && formatBytes(memoryBytes), system].filter(Boolean).join(', '),
  )
  const hosts = [...alike].map(
    ([text, own]) => `${listed([...new Set(own.map(({ host }) => host))], NAMES_MAX)}: ${text}`,
  )
  const first = machines.find(({ name }) => name === summary.leaders[0]?.name)
  const hasOtherHosts = first !== undefined && machines.some(({ host }) => host !== first.host)
  const clock = hasOtherHosts ? `, by the clock of ${first.host}` : ''
  const entries = {
    Load: outline.stages.flatMap((stage) => describeLoad(stage, summary) ?? []),
    Storage: storageLines(summary),
    ...(outline.requests && { Requests: [outline.requests.join(', ')] }),
    Agents: [listed(agents, NAMES_MAX)],
    Hosts: hosts,
    Time: origin === null ? [] : [`${formatDate(origin)} to ${formatDate(origin + 1000 * seconds)}${clock}`],
    Versions: machines.map(({ version, runtime }) => `Paceline ${version} on ${runtime}`),
    Plan: [`${summary.run} plan ${summary.plan}, SHA-256 ${summary.hash}`],
  }

  return Object.entries(entries).map(([title, lines]) => ({
    title,
    lines: lines.length === 0 ? ['not recorded'] : firstLines(lines),
  }))
}

/** Returns the lines without duplicates, and at most LINES_MAX of them. If there are more, the last one says how many. */
export function firstLines(all: readonly string[]): string[] {
  const lines = [...new Set(all)]
  if (lines.length <= LINES_MAX) return lines

  return [...lines.slice(0, LINES_MAX - 1), `and ${lines.length - LINES_MAX + 1} more`]
}

/** Null for a stage without a load. */
function describeLoad({ name, iterations }: StageOutline, { stages }: RunSummary): string | null {
  const first = iterations.find(({ role }) => role !== 'setup') ?? iterations[0]
  if (!first?.description) return null

  // What a set-up writes says nothing about the load after it.
  const described = iterations.filter(({ role }) => role !== 'setup' || first.role === 'setup')
  const sequences = new Set(described.map(({ sequence }) => sequence))
  const agents = stages.filter(({ sequence }) => sequences.has(sequence)).flatMap((one) => one.agents)
  const writes = new Set(agents.flatMap(describeWrites))

  const time = first.expectedSeconds === null ? [] : [`for ${withoutZeros(formatSeconds(first.expectedSeconds))}`]
  const commands = (first.actions ?? []).map(
    (one) => `command "${one.name}" at ${withoutZeros(formatMilliseconds(one.atMs))}`,
  )
  const steps = first.steps.map(({ setting, isTurn }) =>
    isTurn ? `once for each ${setting}` : `then with other values of ${setting}`,
  )

  const runs = Math.max(
    ...iterations.map(({ role, repeat }) => (role === 'answer' && repeat?.word === 'run' ? repeat.number : 1)),
  )
  const repeats = runs > 1 ? [`${runs} runs`] : []

  return `${name}: ${[first.description, ...writes, ...time, ...repeats, ...commands, ...steps].join(', ')}`
}

const SYNCS: Readonly<Record<WriteMode['sync'], string>> = {
  each: 'with a sync after each',
  later: 'with a later sync',
  never: 'without a sync',
}

/** Formats 4 and 5 don't tell direct writes from synced ones. */
const FORMER_SYNCS = { each: 'synced or direct writes', some: 'writes with some syncs', none: 'writes without a sync' }

function describeWrites({ reach, ops }: StageSummary['agents'][number]): string[] {
  if (reach?.on !== 'files' || !ops.some(({ op }) => transferOf(op) === 'put')) return []
  if (reach.writes === undefined) return [FORMER_SYNCS[reach.syncs]]

  return reach.writes.map(({ isDirect, sync }) => `${isDirect ? 'direct' : 'buffered'} writes ${SYNCS[sync]}`)
}
