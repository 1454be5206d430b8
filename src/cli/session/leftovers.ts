/** Says what a run that was cut short has left on the storage, and which command deletes it. Pure. */

import path from 'node:path'
import { someOf } from '../../barrier/mod.ts'
import { kinds, placesLeftBehind } from '../../plan/kinds/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { absentFrom } from '../../results/checks/removal.ts'
import type { RunSummary, StageSummary } from '../../results/mod.ts'
import { formatBytes, plural } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { kindOf } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import { printable, shellWord } from '../../shared/width.ts'
import { possibleSources } from '../../work/inventory/outlook.ts'
import { effectsOf } from '../../work/kinds/effects.ts'
import { foldersOf } from '../../work/objects/ownership.ts'
import { type Options, PORT_DEFAULT, run, verify } from '../arguments/command-table.ts'
import { hosts } from '../arguments/common-flags.ts'
import { flagWords } from '../arguments/parse-arguments.ts'
import { hasLauncher, isSlurmTask } from '../arguments/where.ts'
import type { Outcome } from './outcome.ts'
import { lacksObjects } from './outcome.ts'
import { type Left, leavesOf, ownDataLeft, withOwnFolders } from './own-data.ts'
import { hasCleaned, isReached, lacksReports, mayWorkOn, unreachedAgents } from './unreached.ts'

/** The command line that started or followed the plan. */
export type Started = Options<'run'> | Options<'submit'>

/** Saves a plan that no result folder has. Returns its file, or null if it couldn't. */
export type SavePlan = (yaml: string) => string | null

/**
 * Returns lines that say what a run has left on the storage, and the command that deletes it. None if the plan ended as it announced, or
 * wrote nothing. `save` stores the plan for that command if there is no result folder.
 */
export function describeLeftovers(end: Outcome, runId: string, command: Started, save?: SavePlan): string[] {
  if (end.commandHandlesData) return []

  const { source: plan, summary } = end
  const hasStarted = end.results !== null || summary !== null || lacksObjects(end)
  // A cleanup would find nothing of the run there.
  const isOtherStorage = summary?.stages[0]?.agents.some(({ code }) => code === 'OTHER_STORAGE')
  if (plan === undefined || !hasStarted || end.is === 'goes_on' || isOtherStorage) return []
  // These volumes are deleted with their pods.
  const hasOwnVolumes = 'storageClass' in command && command.storageClass !== null
  const outlives = (place: string): boolean => !hasOwnVolumes || isRemote(place)
  const own = ownDataLeft(plan, end, outlives)
  const objects = objectsLeft(plan, end, outlives)
  const all = [...own, ...objects, ...leftByAbsent(plan, summary)]
  if (all.length === 0) return []

  const away = 'peer' in command && summary !== null ? neededAgents(plan, summary) : []
  const usual = own.length + objects.length > 0 ? 'To delete them:' : 'When the missing hosts are back, run this again:'
  const how = away.length === 0 ? usual : `To delete them, start ${someOf(away)} again, and run:`
  const mayMove = 'slurm' in command && command.slurm && !all.every(({ places }) => places.every(isRemote))
  const nodes = mayMove ? ' If these are disks of the nodes, the cleanup needs a job with the same nodes.' : ''
  const what = `${all.map(({ sentence }) => sentence).join(' ')}${nodes}`

  // A command with the same hosts would fail in the same way.
  const unasked = 'hosts' in command && command.hosts !== null ? unaskedAgents(plan, summary) : []
  if (unasked.length > 0) return [printable(`${what} To delete them, run the command again with all hosts of the run`)]

  // The command names a copy of the plan, because the original may be generated, a pipe, or edited by then.
  const folder = end.results?.dir ?? command.resume
  const copy = folder === null ? (save?.(withOwnFolders(plan.yaml, end)) ?? null) : path.join(folder, 'plan.yaml')
  const unsaved = copy === null ? 'The plan could not be saved, so put its file in place of PLAN.yaml. ' : ''
  const words = cleanupWords(copy ?? 'PLAN.yaml', end, runId, command, away.length > 0)
  const cleanup = commandLine([...words, ...longerWaitAfter(end)])
  if (folder === null || !own.some(({ isEvidence }) => isEvidence))
    return [printable(`${what} ${unsaved}${how}`), cleanup]

  return [
    printable(`${what} To check the evidence first:`),
    commandLine(verifyWords(folder, command)),
    printable(how),
    cleanup,
  ]
}

/** Joins words into a shell command for the user to copy, with quotes where needed. It is indented, so that a terminal doesn't break it. */
export function commandLine(words: readonly string[]): string {
  return `  ${words.map(shellWord).join(' ')}`
}

/** The command that deletes what a run has left. `folder`: its results. `cleaned`: the end of its cleanup, if that was a run of its own. */
export function cleanupLine(folder: string, end: Outcome, runId: string, command: Started, cleaned = end): string {
  const words = cleanupWords(path.join(folder, 'plan.yaml'), end, runId, command, false)
  return commandLine([...words, ...longerWaitAfter(cleaned)])
}

/** If a cleanup has given up on a listing that lags, returns the flag with which the next one waits ten times as long. */
function longerWaitAfter({ summary }: Outcome): string[] {
  const lag = summary?.stages.flatMap(({ causes }) => causes).find(({ code }) => code === 'LISTING_LAGS')
  return lag === undefined ? [] : ['--set', `op_timeout=${10 * Number(lag.values.seconds)}s`]
}

/**
 * Returns the `srun` words that start a command on the same nodes, if this process is a task of srun; otherwise none. Other nodes would
 * have other local disks.
 */
export function srunWords(command: Parameters<typeof isSlurmTask>[0]): string[] {
  return isSlurmTask(command) ? ['srun', `--nodelist=${process.env.SLURM_STEP_NODELIST}`, '--ntasks-per-node=1'] : []
}

function verifyWords(folder: string, command: Started): string[] {
  const given = Object.entries('peer' in command ? {} : placeFlags(command))
  const flags = given.filter(([name]) => verify.flags.some(({ key }) => key === name))
  return ['paceline', 'verify', folder, ...flagWords(Object.fromEntries(flags))]
}

/** What the plan has prepared and put. */
function objectsLeft(plan: Plan, end: Outcome, outlives: (place: string) => boolean): Left[] {
  const { summary } = end
  const agents = agentsIn(end) ?? ['']
  const places = [...new Set(agents.flatMap((agent) => ownedFolders(plan, agent)))].filter(outlives)
  const isCompleted = end.status === 'completed' && !(plan.onlyPrepares && summary?.verdict === 'failed')
  const amount = summary === null ? 'may have left objects' : amountLeft(plan, summary, isCompleted)
  if (places.length === 0 || amount === null) return []

  return [{ sentence: `This run ${amount} ${whereOf(places)}.`, places }]
}

/** Names the parent of folders that lie side by side, so that the sentence fits into a line. */
function whereOf(places: readonly string[]): string {
  const [parent = '', ...others] = new Set(places.map((place) => place.replace(/[^/]+\/$/, '')))
  const areSiblings = places.length > 1 && others.length === 0 && /:\/\/+[^/]/.test(parent)
  return areSiblings ? `below ${parent}` : `in ${someOf(places)}`
}

/**
 * Returns sentences, with their folders, on what the cleanup of an earlier run may have left because some agents of that run took no part
 * in it. Empty if the plan does more than delete, or has no summary.
 */
export function leftByAbsent(plan: Plan, summary: RunSummary | null): Left[] {
  const { removal } = plan.outline
  if (removal === undefined || summary === null) return []

  const byReach = Map.groupBy(absentFrom(removal, summary.agents), (one) =>
    isReached(one, summary.agents, plan, summary),
  )
  return [...byReach].flatMap(([isShared, agents]) => {
    const places = [...new Set(agents.flatMap((agent) => foldersOf(plan.claimFor(agent))))]
    if (places.length === 0) return []

    const sentence = isShared
      ? `The other agents have cleaned up ${someOf(places)}, but ${someOf(agents)} may still write there if only the network has failed.`
      : `Objects that only ${someOf(agents)} can delete may be left in ${someOf(places)}, unless the others have the same storage.`
    return { sentence, places }
  })
}

/** The agents that the cleanup of an earlier run needs, but whose hosts the user has left out. */
function unaskedAgents({ outline, stages }: Plan, summary: RunSummary | null): string[] {
  const work = stages.find(({ cleans }) => cleans)?.workFor('')
  if (outline.removal === undefined || work === undefined || summary === null) return []

  const silent = effectsOf(work).cleans?.leftBehind?.absent ?? []
  return absentFrom(outline.removal, [...summary.agents, ...silent])
}

/** A resumed plan knows its agents even without results. */
function agentsIn({ summary, source }: Outcome): readonly string[] | undefined {
  if (summary !== null) return summary.agents
  return source?.resumesAt !== undefined && source.wanted.kind === 'names' ? source.wanted.names : undefined
}

/** The folders that `--cleanup-run` empties, except those that this run has only read. */
function ownedFolders(plan: Plan, agent: string): string[] {
  const written = plan.placesFor(agent).filter(({ uri, writes }) => writes && kindOf(uri) !== 'nothing')
  const claimed = foldersOf(plan.claimFor(agent)).filter((folder) => written.some(({ uri }) => folder.startsWith(uri)))
  const work = plan.stages.find(({ cleans }) => cleans)?.workFor(agent)
  const cleanup = work && effectsOf(work).cleans
  return cleanup === undefined ? claimed : [...claimed, ...placesLeftBehind(cleanup)]
}

/** Null if nothing is left, or only what the plan was meant to leave. */
function amountLeft(plan: Plan, summary: RunSummary, isCompleted: boolean): string | null {
  // The plan has announced that these writes stay, or `ownDataLeft` names them.
  const isKept = (stage: StageSummary): boolean => {
    const planned = plan.stages[stage.sequence - 1]
    if (planned === undefined) return false
    return leavesOf(planned, summary) !== undefined || kinds[planned.type].keepsWrites?.(stage) === true
  }
  const cleanupAt = summary.stages.findLastIndex(
    (stage) => plan.stages[stage.sequence - 1]?.cleans && hasCleaned(stage),
  )
  const sinceCleanup = summary.stages.slice(cleanupAt + 1).filter((stage) => !isKept(stage))
  const cleans = plan.stages.slice(cleanupAt + 1).some(({ cleans }) => cleans)
  if (!isCompleted || cleans) {
    const isFirstAttempt = plan.cleanupRun === undefined && plan.resumesAt === undefined
    const hasWorked = sinceCleanup.some(
      (stage) => mayWriteObjects(plan, stage) && !(isFirstAttempt && hasWrittenNothing(stage, summary)),
    )
    // Without a quorum, the stage that was running may be missing from the results.
    const mayHaveWorked = summary.status === 'quorum_lost' && summary.stages.length > 0
    if (sinceCleanup.some((stage) => plan.stages[stage.sequence - 1]?.cleans && lacksDeletes(stage)))
      return 'may have left objects'
    if (hasWorked || mayHaveWorked) return amountOfAttempts(plan, summary, sinceCleanup)
  }
  if (cleanupAt < 0) return null

  const unreached = unreachedAgents(plan, summary, cleanupAt)
  if (unreached.length === 0) return null
  // Where agents may have one storage, the others may have deleted everything.
  // An agent that went on alone has run its own cleanup.
  const wentOn = unreached.some((agent) => summary.stages.some((stage) => mayWorkOn(agent, stage)))
  const isKnown = hasOwnFiles(plan, summary.agents) && !wentOn && !lacksReports(summary.stages[cleanupAt])
  return `${isKnown ? amountOf(plan, summary.stages, unreached, true) : 'may have left objects'} of ${someOf(unreached)}`
}

/** Tells whether a cleanup's figures may lack deletes. An agent that was cut off may still reach the storage, and delete without a report. */
function lacksDeletes(cleanup: StageSummary): boolean {
  const { absent, excluded } = cleanup
  return lacksReports(cleanup) || absent.length > 0 || excluded.some(({ reason }) => reason !== 'failed')
}

/** A validation removes its probes, and no cleanup deletes what a command has written. */
function mayWriteObjects({ stages }: Plan, { sequence }: StageSummary): boolean {
  const planned = stages[sequence - 1]
  return planned?.validates !== true && planned?.isCommand !== true
}

/** A stage gets these errors before it writes. With IN_USE, the objects there are another run's, and a cleanup would delete them. */
const BEFORE_WRITING = ['IN_USE', 'NOT_MOUNTED']
/** After these, nobody knows what the lanes have done. */
const WITHOUT_FIGURES = ['LANE_LOST', 'FAILED']

/** Tells whether each agent has failed before its first write, or has only had writes that never reached the storage. */
function hasWrittenNothing(stage: StageSummary, { storage }: RunSummary): boolean {
  const { agents, failures } = stage
  if (lacksReports(stage) || agents.length === 0) return false

  const wasRefused = agents.every(({ status, code = '', ops, lanes }) => {
    const hadNoLanes = status === 'failed' && lanes === 0 && !WITHOUT_FIGURES.includes(code)
    return ops.length === 0 && (BEFORE_WRITING.includes(code) || hadNoLanes)
  })
  if (wasRefused) return true

  // On a file system, a write that fails may have created its file.
  const isRemoteOnly = storage.every(({ uri }) => isRemote(uri))
  const hasOnlyErrors = agents.every(
    ({ ops, warmup }) => !warmup?.ops && ops.every(({ count, unanswered }) => count === 0 && !unanswered),
  )
  const wereTurnedAway = failures.every(({ classes }) =>
    classes.every((one) => one === 'unreachable' || one === 'denied'),
  )
  return isRemoteOnly && hasOnlyErrors && failures.length > 0 && wereTurnedAway
}

/** What all agents have left in these iterations, also where an earlier attempt was interrupted in one. */
function amountOfAttempts(plan: Plan, summary: RunSummary, stages: readonly StageSummary[]): string {
  const { resumed = [], agents, status } = summary
  const interrupted = resumed
    .flatMap(({ interrupted, isClean }) => interrupted.map((one) => ({ ...one, isClean })))
    .filter(({ sequence }) => stages.some((stage) => stage.sequence === sequence))

  const unclean = interrupted.filter(({ isClean }) => !isClean)
  if (unclean.some(({ sequence }) => plan.stages[sequence - 1]?.cleans)) return 'may have left objects'

  // A resume undoes a workload, and a prepare that overwrites creates the same objects again.
  const earlier = interrupted.flatMap(({ sequence, ops }) => {
    const { prepares, cleans } = effectsAt(plan, sequence, agents)
    return cleans !== undefined || prepares?.forceOverwrite === false ? ops : []
  })
  return amountOf(plan, stages, agents, status === 'quorum_lost' || unclean.length > 0, earlier)
}

function effectsAt({ stages }: Plan, sequence: number, agents: readonly string[]): ReturnType<typeof effectsOf> {
  const work = stages[sequence - 1]?.workFor(agents[0] ?? '', agents)
  return work === undefined ? {} : effectsOf(work)
}

/** Puts into a prepared tree replace its files, and add none. */
function onlyReplaces(plan: Plan, { sequence, members }: StageSummary): boolean {
  const { loads } = effectsAt(plan, sequence, members)
  if (loads === undefined || loads.loggedOps != null) return false
  return loads.ops.every((op) => op.op !== 'put' || possibleSources(op, loads).sets.length > 0)
}

/** What these agents created and didn't delete. `hasGaps`: some of their work is in no result. `earlier`: that of earlier attempts. */
function amountOf(
  plan: Plan,
  stages: readonly StageSummary[],
  names: readonly string[],
  hasGaps: boolean,
  earlier: StageSummary['ops'] = [],
): string {
  const figures = stages.flatMap((stage) => {
    const all = stage.agents.filter(({ name }) => names.includes(name)).flatMap(({ ops }) => ops)
    return onlyReplaces(plan, stage) ? all.filter(({ op }) => op !== 'put') : all
  })
  const total = (kinds: readonly string[], field: 'count' | 'bytes'): number =>
    sum([...earlier, ...figures], (one) => (kinds.includes(one.op) ? one[field] : 0))
  const created = total(['put', 'copy'], 'count')
  const objects = created - total(['delete'], 'count')
  if (objects <= 0) return 'may have left objects'
  const bytes = (total(['put', 'copy'], 'bytes') * objects) / created
  const isShort =
    hasGaps ||
    stages.some((stage) => lacksReports(stage) || stage.agents.some(({ lateByMs }) => lateByMs !== undefined))
  return `has left ${isShort ? 'at least' : 'about'} ${plural(objects, 'object')} (${formatBytes(bytes)})`
}

function lostAgents({ stages }: RunSummary): string[] {
  const names = stages.flatMap(({ excluded }) =>
    excluded.filter(({ reason }) => reason !== 'failed' && reason !== 'straggler'),
  )
  const returned = stages.at(-1)?.counted ?? []
  return [...new Set(names.map(({ name }) => name))].filter((name) => !returned.includes(name))
}

/** The lost agents without which a cleanup may not reach all objects. */
function neededAgents(plan: Plan, summary: RunSummary): string[] {
  const lost = lostAgents(summary)
  const others = summary.agents.filter((agent) => !lost.includes(agent))
  return hasOwnFiles(plan, summary.agents) ? lost : lost.filter((agent) => !isReached(agent, others, plan, summary))
}

function hasOwnFiles(plan: Plan, [agent = '']: readonly string[]): boolean {
  return plan.claimFor(agent).sharing === 'isolated'
}

/** A cleanup that lacked agents is repeated with them. */
function agentsWanted(end: Outcome): number | undefined {
  const agents = agentsIn(end)
  return agents && agents.length + absentFrom(end.source?.outline.removal ?? {}, agents).length
}

/** Without this number, the cleanup of a plan that names its agents would wait for those that were lost. */
function remainingNamed({ source, summary }: Outcome): string | null {
  const lost = summary === null ? [] : lostAgents(summary)
  const remaining = (summary?.agents.length ?? 0) - lost.length
  return source?.wanted.kind === 'names' && lost.length > 0 && remaining > 0 ? `${remaining}` : null
}

function cleanupWords(plan: string, end: Outcome, runId: string, command: Started, needsAll: boolean): string[] {
  const { secretFile } = command
  const cleanupRun = command.cleanupRun ?? runId
  const agents = agentsWanted(end)?.toString() ?? command.agents?.toString() ?? null
  if ('peer' in command) {
    const { peer, noMdns } = command
    const flags = { cleanupRun, runId, peer, secretFile, noMdns, agents: needsAll ? agents : remainingNamed(end) }
    return ['paceline', 'submit', plan, ...flagWords(flags)]
  }
  const words = (count: object) => [
    'paceline',
    'run',
    plan,
    ...flagWords({ cleanupRun, ...placeFlags(command), ...count }),
  ]
  if (isSlurmTask(command)) return [...srunWords(command), ...words({})]
  // A cleanup may have got fewer nodes than it has asked for.
  const nodes = command.cleanupRun === null ? agents : (command.nodes?.toString() ?? agents)
  return words(command.slurm ? { nodes } : command.kubernetes || !hasLauncher(command) ? { agents } : {})
}

/** The flags that choose the hosts and the storage of a run, and give access to them. */
const PLACE_FLAGS = [
  ...Object.keys(hosts),
  'ssh',
  'secretFile',
  'envFile',
  'allow',
  'endpoint',
  'insecure',
  'proxy',
  'vmIdentity',
]

/** The flags with which another run gets to the same storage, from any folder of this machine. */
export function placeFlags(command: Options<'run'>): Parameters<typeof flagWords>[0] {
  const { runAs, port, nodes, claim, storageClass, mount } = command
  const given: Readonly<Record<string, unknown>> = command
  const flags = run.flags
    .filter(({ key }) => PLACE_FLAGS.includes(key))
    .map(({ key, value }) => [
      key,
      value === 'FILE' && typeof given[key] === 'string' ? path.resolve(given[key]) : given[key],
    ])
  return {
    ...Object.fromEntries(flags),
    detach: false,
    nodes: nodes?.toString() ?? null,
    mount: claim === null && storageClass === null ? null : mount,
    runAs: runAs === null ? null : `${runAs.uid}:${runAs.gid}`,
    port: port === PORT_DEFAULT ? null : `${port}`,
  }
}
