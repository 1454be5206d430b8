/** `paceline run`: starts local peers, runs one plan on them, keeps its results. */

import { randomBytes } from 'node:crypto'
import { copyFile, mkdir, readdir } from 'node:fs/promises'
import path from 'node:path'
import { someOf } from '../../../barrier/mod.ts'
import { ownAbout } from '../../agent/own-about.ts'
import type { Options } from '../../arguments/command-table.ts'
import { setEnvironment } from '../../arguments/env-file.ts'
import { localPeerNames, type Plan } from '../../plan/mod.ts'
import { agentFolder, checkWritable } from '../../results/mod.ts'
import type { Launch } from '../../session/ending.ts'
import { killedIn, killOfPeers } from '../../session/kill.ts'
import { joinAsClient, readSecret } from '../../session/mesh-options.ts'
import { followSession, QUIT_BY_HAND, type SessionEnd, type SessionOptions } from '../../session/session.ts'
import { watchSignals } from '../../session/signals.ts'
import { PacelineError } from '../../shared/errors.ts'
import { describeFailure } from '../../shared/failure.ts'
import { plural } from '../../shared/format.ts'
import { showSpinner } from '../../terminal/mod.ts'
import { tellAws, tellNotices } from '../../terminal/notices.ts'
import { LocalPeers, type SlurmTask } from './local-peers.ts'

/** Long, because the machine may be busy starting all the peers. */
const FIND_PEER_MS = 30_000

/** Operation logs, and reports that were too large for others: only the peer itself has them. */
const OWN_FILES = /\.tsv\.zst$|_whole\.json$/

export async function runLocally(command: Options<'run'>, { plan, tell }: Launch): Promise<number> {
  if (command.envFile !== null) await setEnvironment(command.envFile)
  tellNotices(plan, command.agents ?? localPeerNames(plan, null).length, ownAbout().memoryBytes)
  await tellAws(plan, command.endpoint)
  await checkWritable(command.out)
  const secret = await readSecret(command.secretFile)
  const onEnd = (end: SessionEnd, runId: string) => tell(end, runId, command)
  return (await runOnLocalPeers(command, plan, secret, { signals: watchSignals(), onEnd })).exit
}

/** The command line, or a program. */
interface Caller extends Pick<SessionOptions, 'signals' | 'stopReason' | 'onView'> {
  readonly onEnd?: (end: SessionEnd, runId: string) => void
  /** Under srun, the other agents are started by the tasks on their nodes. */
  readonly task?: SlurmTask
}

/** Settles when the peers have ended. */
export async function runOnLocalPeers(
  command: Options<'run'>,
  plan: Plan,
  secret: Uint8Array | null,
  caller: Caller,
): Promise<SessionEnd> {
  const runId = command.cleanupRun ?? command.runId ?? `local-${randomBytes(4).toString('hex')}`
  const { task } = caller
  const names = task === undefined ? localPeerNames(plan, command.agents) : [task.name]
  const kill = killOfPeers(command.kill, plan, names)
  const peers = new LocalPeers({ runId, names, plan, command: { ...command, kill }, task })
  if (!command.json && task === undefined)
    process.stderr.write(`starting ${plural(names.length, 'local peer')}: ${someOf(names)}\n`)
  await peers.start()
  let end: SessionEnd | null = null
  // With a live view, the results come first: its pages stay open as long as somebody reads them.
  const isShown = command.http !== null
  try {
    end = await followOn(peers, { command, plan, runId, names: task?.all ?? names, caller, secret })
    if (kill !== null) end = { ...end, killed: await killedIn(names.map((name) => peers.logOf(name))) }
    if (isShown) {
      caller.onEnd?.(end, runId)
      await peers.linger(caller.signals.first, () =>
        process.stderr.write('The live view stays open. Press Ctrl-C to close it.\n'),
      )
    }
  } finally {
    // The session has waited for their results. By themselves, they would wait some seconds for other clients.
    await peers.stop()
    const untraced = await peers.warningOf('TRACES_NOT_EXPORTED').catch(() => null)
    if (untraced !== null) process.stderr.write(`${untraced}\n`)
    const kept = end === null ? false : await keepLogs(peers, names, end).catch(tellUnkept)
    if (kept) await peers.removeScratch()
    else process.stderr.write(`Peer logs: ${peers.scratch}\n`)
  }
  if (!isShown) caller.onEnd?.(end, runId)
  return end
}

interface Run {
  readonly command: Options<'run'>
  readonly plan: Plan
  readonly runId: string
  readonly names: readonly string[]
  readonly caller: Caller
  readonly secret: Uint8Array | null
}

/** A peer that can't start ends the run at once. Once the plan has started, its policy decides about lost peers. */
async function followOn(peers: LocalPeers, run: Run): Promise<SessionEnd> {
  let started = false
  const failed = Promise.withResolvers<never>()
  void peers.firstFailure.then(({ words, exitCode }) => {
    const message = `Cannot start a local peer: ${words}`
    if (!started) failed.reject(new PacelineError('PEER_NOT_STARTED', message, { exitCode }))
  })
  const { command, plan, runId, names, caller, secret } = run
  const { secretFile } = command
  const flags = { runId, secretFile, noMdns: true, peer: [], wait: FIND_PEER_MS }
  // Ctrl-C while the peers are starting doesn't wait for them.
  const isWatched = process.stderr.isTTY === true && process.env.TERM !== 'dumb' && !command.json
  const spinner = isWatched ? showSpinner(process.stderr, 'waiting for the local peers') : null
  const stop = Promise.race([caller.signals.first, failed.promise])
  const joining = joinAsClient(flags, secret, stop)
  try {
    const mesh = await Promise.race([joining, stop]).finally(() => spinner?.close())
    if (typeof mesh === 'string') return QUIT_BY_HAND
    const shownAt = command.http === null ? '' : await peers.liveView()
    if (shownAt !== '') process.stderr.write(`live view: ${shownAt}\n`)
    return await followSession({
      mesh,
      runId,
      plan,
      agents: names.length,
      names,
      attachedTo: null,
      detach: false,
      out: command.out,
      quiet: command.json,
      ...caller,
      isPatient: false,
      quitBeforeStart: true,
      cutOff: failed.promise,
      onStarted: () => {
        started = true
      },
    })
  } finally {
    await (await joining.catch(() => null))?.close()
  }
}

/** Copies what only the peers have into the result folder. False if something else of theirs is needed. */
export async function keepLogs(peers: LocalPeers, names: readonly string[], end: SessionEnd): Promise<boolean> {
  if (end.results === null) return end.status === 'interrupted'
  for (const name of names) {
    const folder = path.join(end.results.dir, agentFolder(name))
    await mkdir(folder, { recursive: true })
    await copyFile(peers.logOf(name), path.join(folder, 'events.jsonl'))
    for (const dir of await peers.resultsOf(name)) {
      const own = path.join(dir, agentFolder(name))
      // A peer that was lost early has none.
      const files = await readdir(own).catch(() => [])
      for (const file of files.filter((name) => OWN_FILES.test(name)))
        await copyFile(path.join(own, file), path.join(folder, file))
    }
  }
  return end.isWhole || end.status === 'interrupted'
}

/** Missing logs don't make a run fail. */
function tellUnkept(error: unknown): false {
  process.stderr.write(`Could not copy the peer logs: ${describeFailure(error).message}\n`)
  return false
}
