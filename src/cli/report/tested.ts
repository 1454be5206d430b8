/** What a plan tested, in a few words: target, objects, hosts and lanes, measured stages. Pure. */

import {
  describeJobs,
  type ExecuteWork,
  type ObjectSet,
  patternsOf,
  type StageWork,
  type TreeSpec,
} from '../../io/mod.ts'
import { isRepeat, type Plan, type PlanStage } from '../plan/mod.ts'
import { formatBytes, formatCount, formatSeconds } from '../shared/format.ts'

/** Longer lists end with "and 5 more". */
const LISTED_MAX = 4

export interface TestedBy {
  readonly agents: readonly string[]
  /** Number of different host names; 0 if unknown. */
  readonly hosts: number
  readonly storage: readonly { readonly fileSystem: string }[]
}

export function testedOf(plan: Plan, { agents, hosts, storage }: TestedBy): string[] {
  const members = agents.length === 0 ? ['agent-1'] : agents
  const firsts = plan.alike(members).map(([first = '']) => first)
  const works = plan.stages.flatMap((stage) => firsts.map((name) => stage.workFor(name, members)))
  const loads = works.filter(isLoad)
  const fileSystems = [...new Set(storage.map(({ fileSystem }) => fileSystem))].filter((name) => name !== '')
  const parts = [
    [listed(targetsOf(loads)), ...(fileSystems.length === 0 ? [] : [`on ${listed(fileSystems)}`])].join(' ').trim(),
    [listed(objectsOf(works)), ...rangesOf(loads)].filter((part) => part !== '').join(', '),
    listed(jobsOf(works)),
    sizeOf(agents.length, hosts, loads),
    listed(plan.stages.filter(isFirstStep).flatMap((stage) => durationOf(stage, members))),
  ]
  return parts.filter((part) => part !== '')
}

function isLoad(work: StageWork): work is ExecuteWork {
  return work.type === 'execute' || work.type === 'hybrid'
}

/** The folder that all operations have in common, or several if there is none. */
function targetsOf(loads: readonly ExecuteWork[]): string[] {
  const folders = [...new Set(loads.flatMap(({ ops }) => ops.flatMap(patternsOf)).map(({ folder }) => folder))]
  const [first = ''] = folders
  let common = first
  while (!folders.every((folder) => folder.startsWith(common))) common = common.replace(/[^/]*\/?$/, '')
  return /^\w+:\/\/\/?[^/]/.test(common) || folders.length < 2 ? [common].filter(Boolean) : folders
}

function objectsOf(works: readonly StageWork[]): string[] {
  const sets = works.flatMap((work) =>
    work.type === 'prepare' ? [...work.objects.map(setText), ...work.trees.map(treeText)] : [],
  )
  return [...new Set(sets)]
}

function jobsOf(works: readonly StageWork[]): string[] {
  const jobs = works.flatMap((work) => (work.type === 'fio' && work.phase === 'run' ? [work] : []))
  return [...new Set(jobs.flatMap(({ job, env }) => describeJobs(job, env).map((text) => `fio ${text}`)))]
}

function setText({ count, size }: ObjectSet): string {
  return `${formatCount(count)} × ${sizeText(size)}`
}

function treeText({ width, depth, size }: TreeSpec): string {
  return `tree of ${width} folders × ${depth} levels, files of ${sizeText(size)}`
}

function sizeText(size: ObjectSet['size']): string {
  if (size.kind === 'fixed') return bytesText(size.bytes)
  if (size.kind === 'uniform') return `${bytesText(size.min)} to ${bytesText(size.max)}`
  return `about ${bytesText(size.mean)}`
}

/** Sizes of partial reads matter as much as those of objects. */
function rangesOf(loads: readonly ExecuteWork[]): string[] {
  const ranges = new Set(loads.flatMap(({ ops }) => ops.flatMap(({ rangeBytes }) => rangeBytes ?? [])))
  return ranges.size === 0 ? [] : [`read in ranges of ${[...ranges].map(bytesText).join(', ')}`]
}

function bytesText(bytes: number): string {
  return formatBytes(bytes).replace(/\.0+ |(\.\d*?)0+ /, '$1 ')
}

function sizeOf(agents: number, hosts: number, loads: readonly ExecuteWork[]): string {
  const lanes = loads.map(({ concurrency }) => concurrency)
  const [least, most] = [Math.min(...lanes), Math.max(...lanes)]
  const each =
    lanes.length === 0 ? '' : ` × ${least === most ? least : `${least} to ${most}`} ${most === 1 ? 'lane' : 'lanes'}`
  const name = hosts === agents ? 'host' : 'agent'
  const where = hosts === agents || hosts === 0 ? '' : ` on ${hosts} ${hosts === 1 ? 'host' : 'hosts'}`
  return `${agents} ${agents === 1 ? name : `${name}s`}${each}${where}`
}

/** The steps of a load curve are listed as one. */
function isFirstStep({ step }: PlanStage, at: number, stages: readonly PlanStage[]): boolean {
  return step === null || stages.findIndex((one) => one.step?.curve === step.curve) === at
}

function durationOf({ type, name, expectedSeconds, workFor, step }: PlanStage, members: readonly string[]): string[] {
  if (type !== 'execute' && type !== 'hybrid' && type !== 'checkpoint') return []
  const work = workFor(members[0] ?? '', members)
  const warmup = isLoad(work) ? work.warmupMs / 1000 : 0
  const parts = step !== null && isRepeat(step.curve) ? `${step.curve.setting}s` : 'steps'
  const shown = step === null ? name : `${step.curve.name} in ${parts} of`
  return [
    expectedSeconds === null
      ? (step?.curve.name ?? name)
      : `${shown} ${formatSeconds(expectedSeconds - warmup).replace(/\.0+ /, ' ')}`,
  ]
}

/** "a, b, c and 5 more". */
export function listed(parts: readonly string[]): string {
  if (parts.length <= LISTED_MAX) return parts.join(', ')
  return `${parts.slice(0, LISTED_MAX - 1).join(', ')} and ${parts.length - LISTED_MAX + 1} more`
}
