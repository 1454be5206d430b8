/** Judges a run that only deletes. The deletion is its result, so data that may be left fails it. Pure. */

import { REMOVAL_CAUSES } from '../../criteria/causes/removal.ts'
import {
  type Cause,
  causeOf,
  checksOf,
  type Outline,
  type RunSummary,
  resultOf,
  type StageSummary,
} from '../../criteria/mod.ts'
import { isOfOneHost } from '../../shared/file-systems.ts'
import { listed } from '../../shared/format.ts'

type Run = Pick<RunSummary, 'status' | 'outline' | 'agents' | 'machines' | 'stages' | 'storage'>
type Removal = NonNullable<Outline['removal']>

const NAMED_MAX = 20

/**
 * Returns the causes which say that a run that only deletes may have left data, or didn't find the run or data set that it names. They
 * belong to the last iteration. Empty for other runs, and for a plan that didn't complete, which has failed anyway.
 */
export function removalCauses(run: Run): Cause[] {
  const { status, outline, agents, stages } = run
  const { removal } = outline
  if (removal === undefined || status !== 'completed') return []

  const absent = absentFrom(removal, agents)
  const unseen =
    absent.length > 0
      ? [causeOf('REMOVAL_LACKS_AGENTS', { names: listed(absent) })]
      : [...otherHosts(removal, run), ...hostsLeftOut(removal, run)]
  const isComplete = stages.every((stage) => hasDeletedAll(stage, agents))

  const mayBeLeft = [
    ...(isComplete ? [] : [causeOf('REMOVAL_INCOMPLETE', {})]),
    ...unseen,
    ...(removal.otherPlan === undefined ? [] : [causeOf('REMOVAL_OF_OTHER_PLAN', { file: removal.otherPlan })]),
    ...(removal.untold === undefined
      ? []
      : [causeOf('REMOVAL_WITHOUT_RECORD', { places: listed(removal.untold, NAMED_MAX) })]),
    ...(removal.unnamed === undefined
      ? []
      : [causeOf('REMOVAL_LACKS_NAMES', { types: removal.unnamed.join(' and ') })]),
  ]
  // An agent that hasn't looked may have the data.
  if (!isComplete || unseen.length > 0) return mayBeLeft

  const ofNames = wrongNames(removal, stages)
  return [...mayBeLeft, ...(ofNames.length > 0 ? ofNames : unknownHosts(removal, run))]
}

/** Without a result folder, nothing tells that the cleanup had all hosts and agents of the run. That only matters if each had its own data. */
function unknownHosts({ otherRuns, hasAgentFolders = false }: Removal, { storage }: Run): Cause[] {
  const hasOwnData = hasAgentFolders || storage.some(({ fileSystem }) => isOfOneHost(fileSystem))
  return otherRuns !== undefined && hasOwnData ? [causeOf('REMOVAL_WITHOUT_RESULTS', {})] : []
}

/** Returns the agents that a run which only deletes needs, and that aren't among `agents`. */
export function absentFrom({ needs = [] }: Removal, agents: readonly string[]): string[] {
  const present = new Set(agents)
  return needs.filter((name) => !present.has(name))
}

/**
 * Returns the agents of a run with their hosts, in the order in which they divide the objects. The host is empty if the agent has never
 * reported it.
 */
export function agentsWithHosts({
  agents,
  machines,
}: Pick<Run, 'agents' | 'machines'>): NonNullable<Removal['onOwnDisks']> {
  const hosts = new Map(machines.map(({ name, host }) => [name, host]))
  return agents.map((name) => ({ name, host: hosts.get(name) ?? '' }))
}

/** Each agent only deletes its share. On the hosts' own disks, that must be the share which it had in the run. */
function otherHosts({ onOwnDisks: former }: Removal, run: Run): Cause[] {
  if (former === undefined) return []

  const present = agentsWithHosts(run)
  const formerHosts = new Set(former.map(({ host }) => host).filter(Boolean))
  const hosts = new Set(present.map(({ host }) => host))
  const hasFormerHost = present.some(({ host }) => formerHosts.has(host))
  // Pods and containers get new host names in each run. Unlike wrong hosts, they find its data.
  const areRenamed = !hasFormerHost && hasCause(run, 'RUN_FOUND')
  // Any agents can share one disk.
  if (formerHosts.size === 1 && hosts.size === 1 && (hasFormerHost || areRenamed)) return []

  const areSame =
    present.length === former.length &&
    former.every(
      ({ name, host }, at) => name === present[at]?.name && (areRenamed || host === '' || host === present[at].host),
    )
  return areSame ? [] : [causeOf('REMOVAL_ON_OTHER_HOSTS', { hosts: listed([...formerHosts]) })]
}

/** Each agent deletes all of a data set that it finds, so only the hosts count. */
function hostsLeftOut({ hostsWithData = [] }: Removal, run: Run): Cause[] {
  const present = new Set(run.machines.map(({ host }) => host))
  const missing = hostsWithData.filter((host) => !present.has(host))
  const areRenamed = missing.length === hostsWithData.length && hasCause(run, 'DATA_SET_FOUND')
  return missing.length === 0 || areRenamed ? [] : [causeOf('REMOVAL_LACKS_HOSTS', { hosts: listed(missing) })]
}

function hasCause({ stages }: Run, code: string): boolean {
  return stages.some(({ causes }) => causes.some((cause) => cause.code === code))
}

/** Nothing has shown that the others have the storage of an agent that was lost, so their help doesn't count. */
function hasDeletedAll({ agents: rows, causes }: StageSummary, agents: readonly string[]): boolean {
  const finished = rows.filter(
    ({ status, partial, ops }) => status === 'ok' && !partial && ops.every(({ errors }) => errors === 0),
  )
  return finished.length === agents.length && !causes.some(leavesData)
}

/** These only make the run DOUBTFUL. An empty folder isn't data, and credentials that may not put can never test a listing. */
const ONLY_DOUBTS = ['FOLDER_NOT_REMOVED', 'LISTING_UNTESTED']

/** A summary that is made again has the conclusions of this file already. */
function leavesData(cause: StageSummary['causes'][number]): boolean {
  if (ONLY_DOUBTS.includes(cause.code) || Object.hasOwn(REMOVAL_CAUSES, cause.code)) return false
  return checksOf(cause).includes('cleaned_up') && resultOf(cause) !== 'held'
}

function wrongNames({ run, otherRuns = [] }: Removal, stages: readonly StageSummary[]): Cause[] {
  const evidence = Map.groupBy(
    stages.flatMap(({ causes }) => causes),
    ({ code }) => code,
  )
  const valuesOf = (code: string) => evidence.get(code)?.map(({ values }) => values) ?? []
  const causes: Cause[] = []

  // On shared storage, an agent may come after another has deleted the set.
  const found = new Set(valuesOf('DATA_SET_FOUND').map(({ folder }) => folder))
  const missing = valuesOf('DATA_SET_MISSING').filter(({ folder }) => !found.has(folder))
  if (missing.length > 0) {
    const folders = new Set(missing.map(({ folder }) => String(folder)))
    const others = new Set(missing.flatMap(({ others = '' }) => String(others).split(', ').filter(Boolean)))
    causes.push(causeOf('NO_SUCH_DATA_SET', { folders: listed([...folders]), others: listed([...others], NAMED_MAX) }))
  }

  if (run !== undefined && !evidence.has('RUN_FOUND')) {
    causes.push(causeOf('NO_SUCH_RUN', { run, others: listed(otherRuns, NAMED_MAX) }))
  }
  return causes
}
