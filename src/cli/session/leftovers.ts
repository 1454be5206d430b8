/**
 * Says what a run that was cut short has left on the storage, and which command deletes it. `command` is the `run` or the `submit` that the
 * user has typed. The new command repeats its flags, so that it reaches the same hosts. Pure.
 */

import path from 'node:path'
import { someOf } from '../../barrier/mod.ts'
import { placesLeftBehind } from '../../plan/kinds/mod.ts'
import type { Plan } from '../../plan/mod.ts'
import { absentFrom } from '../../results/checks/removal.ts'
import type { RunSummary } from '../../results/mod.ts'
import { kindOf } from '../../shared/schemes.ts'
import { isRemote } from '../../shared/uri.ts'
import { printable } from '../../shared/width.ts'
import { effectsOf } from '../../work/kinds/effects.ts'
import { foldersOf } from '../../work/objects/ownership.ts'
import { type Options, verify } from '../arguments/command-table.ts'
import { flagWords } from '../arguments/parse-arguments.ts'
import { hasLauncher, isSlurmTask } from '../arguments/where.ts'
import { amountLeft, hasOwnFiles } from './amount-left.ts'
import { commandLine, placeFlags, type Started, srunWords } from './command-lines.ts'
import { lacksObjects, type Outcome } from './outcome.ts'
import { type Left, ownDataLeft, withOwnFolders } from './own-data.ts'
import { isReached } from './unreached.ts'

const isSubmit = (command: Started): command is Options<'submit'> => 'peer' in command

/** Saves a plan that no result folder has. Returns its file, or null if it couldn't. */
export type SavePlan = (yaml: string) => string | null

/**
 * Returns lines that say what a run has left on the storage, and the command that deletes it. None if the plan ended as it announced, or
 * wrote nothing. `save` stores the plan for that command if there is no result folder.
 */
export function describeLeftovers(end: Outcome, runId: string, command: Started, save?: SavePlan): string[] {
  const { source: plan, summary } = end
  if (plan === undefined || !mayNeedCleanup(end)) return []

  // The volumes of --storage-class are deleted with their pods.
  const hasOwnVolumes = 'storageClass' in command && command.storageClass !== null
  const outlivesRun = (place: string): boolean => !hasOwnVolumes || isRemote(place)
  const ofThisRun = [...ownDataLeft(plan, end, outlivesRun), ...objectsLeft(plan, end, outlivesRun)]
  const all = [...ofThisRun, ...leftByAbsent(plan, summary)]
  if (all.length === 0) return []

  const mayBeOnOtherNodes = 'slurm' in command && command.slurm && !all.every(({ places }) => places.every(isRemote))
  const nodes = mayBeOnOtherNodes
    ? ' If these are disks of the nodes, the cleanup needs a job with the same nodes.'
    : ''
  const what = `${all.map(({ sentence }) => sentence).join(' ')}${nodes}`

  // This run was a cleanup that lacked hosts. A command with the same hosts would fail in the same way.
  const leftOut = 'hosts' in command && command.hosts !== null ? agentsLeftOut(plan, summary) : []
  if (leftOut.length > 0) return [printable(`${what} To delete them, run the command again with all hosts of the run`)]

  const toRestart = isSubmit(command) && summary !== null ? neededAgents(plan, summary) : []
  const usual = ofThisRun.length > 0 ? 'To delete them:' : 'When the missing hosts are back, run this again:'
  const how = toRestart.length === 0 ? usual : `To delete them, start ${someOf(toRestart)} again, and run:`

  // The command names a copy of the plan, because the original may be generated, a pipe, or edited by then.
  const folder = end.results?.dir ?? command.resume
  const copy = folder === null ? (save?.(withOwnFolders(plan.yaml, end)) ?? null) : path.join(folder, 'plan.yaml')
  const unsaved = copy === null ? 'The plan could not be saved, so put its file in place of PLAN.yaml. ' : ''
  const words = cleanupWords(copy ?? 'PLAN.yaml', end, runId, command, toRestart.length > 0)
  const cleanup = commandLine([...words, ...longerWaitAfter(end)])
  // Data that can prove a loss should be verified before it is deleted.
  const canBeVerified = folder !== null && all.some(({ isEvidence }) => isEvidence)
  if (!canBeVerified) return [printable(`${what} ${unsaved}${how}`), cleanup]

  return [
    printable(`${what} To check the evidence first:`),
    commandLine(verifyWords(folder, command)),
    printable(how),
    cleanup,
  ]
}

/** Tells whether the run has begun to use the storage, has ended, and leaves its data to `--cleanup-run`. */
function mayNeedCleanup(end: Outcome): boolean {
  if (end.commandHandlesData || end.is === 'goes_on') return false
  // A cleanup would find nothing of the run there.
  if (end.summary?.stages[0]?.agents.some(({ code }) => code === 'OTHER_STORAGE')) return false
  return end.results !== null || end.summary !== null || lacksObjects(end)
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

function verifyWords(folder: string, command: Started): string[] {
  const given = Object.entries(isSubmit(command) ? {} : placeFlags(command))
  const flags = given.filter(([name]) => verify.flags.some(({ key }) => key === name))
  return ['paceline', 'verify', folder, ...flagWords(Object.fromEntries(flags))]
}

/** What the plan has prepared and put. */
function objectsLeft(plan: Plan, end: Outcome, outlivesRun: (place: string) => boolean): Left[] {
  const { summary } = end
  const agents = agentsIn(end) ?? ['']
  const places = [...new Set(agents.flatMap((agent) => ownedFolders(plan, agent)))].filter(outlivesRun)
  // The data of --prepare-only is meant to stay, but not that of a prepare which has failed.
  const hasFailedToPrepare = plan.onlyPrepares && summary?.verdict === 'failed'
  const isCompleted = end.status === 'completed' && !hasFailedToPrepare
  const amount = summary === null ? 'may have left objects' : amountLeft(plan, summary, isCompleted)
  if (places.length === 0 || amount === null) return []

  return [{ sentence: `This run ${amount} ${describePlaces(places)}.`, places }]
}

/** Names the parent of folders that lie side by side, so that the sentence fits into a line. */
function describePlaces(places: readonly string[]): string {
  const [parent = '', ...others] = new Set(places.map((place) => place.replace(/[^/]+\/$/, '')))
  // "s3://bucket/" has a name after its scheme, unlike "s3://" and "file:///".
  const hasName = /:\/\/+[^/]/.test(parent)
  const areSiblings = places.length > 1 && others.length === 0 && hasName
  return areSiblings ? `below ${parent}` : `in ${someOf(places)}`
}

/** Says what the cleanup of an earlier run may have left because some of that run's agents took no part. Empty for other plans. */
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
function agentsLeftOut({ outline, stages }: Plan, summary: RunSummary | null): string[] {
  const work = stages.find(({ cleans }) => cleans)?.workFor('')
  if (outline.removal === undefined || work === undefined || summary === null) return []

  const silent = effectsOf(work).cleans?.leftBehind?.absent ?? []
  return absentFrom(outline.removal, [...summary.agents, ...silent])
}

/** Returns the names of the run's agents, if they are known. A resumed plan knows them even without results. */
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

/** Returns the agents that were lost, and hadn't come back by the last stage. */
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

/** Returns how many agents a cleanup needs: those of this run, and those that it has lacked if it was a cleanup itself. */
function agentsWanted(end: Outcome): number | undefined {
  const agents = agentsIn(end)
  return agents && agents.length + absentFrom(end.source?.outline.removal ?? {}, agents).length
}

/** Returns the number of remaining agents if the plan names its agents and has lost some. Its cleanup would otherwise wait for those. */
function remainingNamedAgents({ source, summary }: Outcome): string | null {
  const lost = summary === null ? [] : lostAgents(summary)
  const remaining = (summary?.agents.length ?? 0) - lost.length
  return source?.wanted.kind === 'names' && lost.length > 0 && remaining > 0 ? `${remaining}` : null
}

/** Returns the command line of a cleanup. `needsAll`: it can't do without the agents that were lost. */
function cleanupWords(plan: string, end: Outcome, runId: string, command: Started, needsAll: boolean): string[] {
  const { secretFile } = command
  const cleanupRun = command.cleanupRun ?? runId
  const agents = agentsWanted(end)?.toString() ?? command.agents?.toString() ?? null
  if (isSubmit(command)) {
    const { peer, noMdns } = command
    const flags = { cleanupRun, runId, peer, secretFile, noMdns, agents: needsAll ? agents : remainingNamedAgents(end) }
    return ['paceline', 'submit', plan, ...flagWords(flags)]
  }

  // Each launcher has its own way to ask for as many agents as the run had.
  const runWords = (count: object) => [
    'paceline',
    'run',
    plan,
    ...flagWords({ cleanupRun, ...placeFlags(command), ...count }),
  ]
  if (isSlurmTask(command)) return [...srunWords(command), ...runWords({})]
  // A cleanup may have got fewer nodes than it has asked for.
  const nodes = command.cleanupRun === null ? agents : (command.nodes?.toString() ?? agents)
  if (command.slurm) return runWords({ nodes })
  // A list of hosts says itself how many agents there are.
  return runWords(command.kubernetes || !hasLauncher(command) ? { agents } : {})
}
