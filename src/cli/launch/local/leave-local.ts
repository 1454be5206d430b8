/** The end of a run on this machine: stops its peers, copies their files into the result folder, and removes the run's own folders. */

import { existsSync, statSync } from 'node:fs'
import { copyFile, mkdir, readdir } from 'node:fs/promises'
import path from 'node:path'
import { agentFolder, OWN_FILES } from '../../../results/mod.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { printable } from '../../../shared/width.ts'
import { commandLine } from '../../session/command-lines.ts'
import { placesOfDecisions } from '../../session/kill-logs.ts'
import { leftFolder } from '../../session/left-files.ts'
import { type Aftermath, newAftermath, type Outcome } from '../../session/outcome.ts'
import { removalCommand, removeOwnFolder } from '../../session/own-folders.ts'
import { wantsDecisionLogs } from '../../session/settle.ts'
import { say } from '../../terminal/say.ts'
import { type Leaving, leavePeers, type PeerToLeave } from '../leave.ts'
import type { LocalPeers } from './local-peers.ts'

/** Stops the peers, and copies their files. Their temporary folder stays if the results lack any of it, or after an error that its logs may explain. */
export async function leaveLocalPeers(peers: LocalPeers, names: readonly string[], leaving: Leaving): Promise<void> {
  const { end, quit, aftermath } = leaving
  // The session has waited for their results. By themselves, they would wait some seconds for other clients.
  await peers.stop(quit)
  const untraced = await peers.warningOf('TRACES_NOT_EXPORTED').catch(() => null)
  if (untraced !== null) say(untraced)

  // Copying on this machine is quick, so no Ctrl-C ends it.
  const all = names.map((name) => toLeave(peers, name, end))
  const kept = await leavePeers(all, { ...leaving, quit: undefined })
  if (kept.length === 0 && (end?.results?.isWhole || end?.status === 'interrupted')) return await peers.removeScratch()

  const copy = end?.unwritten === undefined ? [] : await linesOnOwnResults(peers, names)
  if (copy.length === 0) say(`Peer logs: ${peers.scratch}`)
  aftermath.steps.push(...copy)
}

/** Copies the files that only this stopped peer has into the result folder. Returns false if some results may not have arrived. */
export async function copyOwnFilesOf(peers: LocalPeers, name: string, end: Outcome): Promise<boolean> {
  const kept = await leavePeers([toLeave(peers, name, end)], { started: 'unknown', end, aftermath: newAftermath() })
  return kept.length === 0
}

/** Removes the run's own folders from this machine, and notes and returns those that stay. `isHurried`: the user has asked to quit at once. */
export async function removeOwnFolders(
  folders: readonly string[],
  aftermath: Aftermath,
  isHurried: boolean,
): Promise<string[]> {
  const left: string[] = []
  for (const folder of folders) {
    try {
      await removeOwnFolder(folder, isHurried)
    } catch (error) {
      const why = printable(describeFailure(error).message)
      aftermath.data.push(`The test data couldn't be removed: ${why}. To remove it:`, `  ${removalCommand([folder])}`)
      aftermath.left.push(leftFolder(folder))
      left.push(folder)
    }
  }
  return left
}

/** If the command couldn't write its result folder, the agents that have completed the plan have the same results. Others may have a part. */
async function linesOnOwnResults(peers: LocalPeers, all: readonly string[]): Promise<string[]> {
  const foldersOf = async (names: readonly string[]): Promise<string[]> =>
    (await Promise.all(names.map((name) => peers.resultsOf(name)))).flat()
  const whole = await foldersOf(peers.completed())
  const [folders, has] = whole.length > 0 ? [whole, 'has'] : [await foldersOf(all), 'may have a part of']
  const bytesIn = (folder: string): number =>
    statSync(path.join(folder, 'decisions.jsonl'), { throwIfNoEntry: false })?.size ?? 0
  const [fullest] = folders.filter(bytesIn).sort((a, b) => bytesIn(b) - bytesIn(a))
  return fullest === undefined
    ? []
    : [`An agent's copy ${has} the results:`, commandLine(['paceline', 'report', fullest])]
}

/** The peers stop together, and share one folder. */
function toLeave(peers: LocalPeers, name: string, end: Outcome | null): PeerToLeave {
  return {
    target: name,
    agent: name,
    stop: async () => true,
    hasResults: async () => ((await peers.resultsOf(name)).length > 0 ? 'yes' : 'no'),
    fetch: (dir) =>
      copyOwnFiles(peers, name, dir, end).catch((error: unknown) => {
        throw new Error(`Could not copy the logs of ${name}: ${describeFailure(error).message}`)
      }),
    resultFolders: () => peers.resultsOf(name),
    remove: async () => {},
  }
}

/** Copies the files that only this peer has into the result folder `dir`. */
async function copyOwnFiles(peers: LocalPeers, name: string, dir: string, end: Outcome | null): Promise<void> {
  const folder = path.join(dir, agentFolder(name))
  await mkdir(folder, { recursive: true })
  await copyFile(peers.logOf(name), path.join(folder, 'events.jsonl'))
  for (const [at, log] of peers.formerLogsOf(name).entries())
    await copyFile(log, path.join(folder, `events.${at + 1}.jsonl`))
  if (wantsDecisionLogs(end)) await copyDecisionLogs(peers, name, dir)

  for (const results of await peers.resultsOf(name)) {
    const own = path.join(results, agentFolder(name))
    // A peer that was lost early has none.
    const files = existsSync(own) ? await readdir(own) : []
    for (const file of files.filter((name) => OWN_FILES.test(name)))
      await copyFile(path.join(own, file), path.join(folder, file))
  }
}

async function copyDecisionLogs(peers: LocalPeers, name: string, dir: string): Promise<void> {
  const nextPlace = placesOfDecisions(dir, name)
  for (const results of await peers.resultsOf(name)) {
    const former = (await readdir(results)).filter((one) => one.startsWith('former-'))
    const logs = [...former, '.'].map((folder) => path.join(results, folder, 'decisions.jsonl'))
    for (const log of logs.filter(existsSync)) await copyFile(log, nextPlace())
  }
}
