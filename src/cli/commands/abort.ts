import { type AbortOutcome, askMembers, unconfirmedOf } from '../../agent/control/abort-members.ts'
import { isDecided } from '../../agent/control/plan-ends.ts'
import { STOPPED_ALONE, someOf } from '../../barrier/mod.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { describeUnconfirmed } from '../../report/mod.ts'
import { PacelineError, withLines } from '../../shared/errors.ts'
import { atMost } from '../../shared/system/at-most.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { printable } from '../../shared/width.ts'
import type { Options } from '../arguments/command-table.ts'
import type { PeerFolder } from '../launch/remote/peer-folder.ts'
import { loadOpenRuns, loadRun } from '../launch/remote/run-state.ts'
import { BUSY_PEER_MS, joinAsClient } from '../session/mesh-options.ts'
import { printJson } from '../terminal/json.ts'
import { say } from '../terminal/say.ts'

/** After the first login, the other hosts get this long before the agents in reach are told. */
const OTHER_HOSTS_MS = 300

/**
 * Runs `paceline abort`: aborts the run's plan, or cancels one that waits for agents, and prints the outcome. Returns the exit code: 0 if
 * the plan was cancelled, or none was running, or it was aborted and no member of its stage may still be working; otherwise 1.
 */
export async function abortPlan(command: Options<'abort'>): Promise<number> {
  const outcome = (await abortByLogin(command)) ?? (await abortOnHosts(command)) ?? (await abortOnNodes(command))
  const exit = hasStopped(outcome) ? 0 : 1
  const unconfirmed = describeUnconfirmed(outcome.kind === 'ended' ? (outcome.mayStillWork ?? []) : [], Date.now())
  if (command.json) printJson({ run: command.runId, ...outcome, exit })
  else process.stdout.write(`${[printable(describe(command.runId, outcome)), ...unconfirmed].join('\n')}\n`)
  return exit
}

function hasStopped(outcome: AbortOutcome): boolean {
  if (outcome.kind !== 'ended') return outcome.kind === 'idle' || outcome.kind === 'withdrawn'
  return outcome.status === 'aborted' && (outcome.mayStillWork ?? []).every(({ wasExcluded }) => wasExcluded === true)
}

function join({ hosts: _, ...command }: Options<'abort'>): Promise<Mesh> {
  return joinAsClient({ ...command, busyPeerMs: BUSY_PEER_MS })
}

async function abortIn(joining: Promise<Mesh>, reason: string): Promise<AbortOutcome> {
  await using mesh = await joining
  const onWaiting = (names: readonly string[]): void => say(`waiting for ${someOf(names)} to stop and report`)
  return await askMembers(mesh, reason, onWaiting)
}

async function abortOnNodes(command: Options<'abort'>): Promise<AbortOutcome> {
  try {
    return await abortIn(join(command), command.reason)
  } catch (error) {
    if (!(error instanceof PacelineError) || error.code !== 'NO_PEER' || command.peer.length > 0) throw error
    const { nameSaved } = await import('../launch/remote/name-runs.ts')
    const advice = 'For a run on other hosts, add --hosts, --slurm or --kubernetes'
    throw withLines(error, [advice, ...nameSaved(await loadOpenRuns())])
  }
}

/** Works on any machine. Null if the flags name no hosts. */
async function abortByLogin(command: Options<'abort'>): Promise<AbortOutcome | null> {
  const { runId, reason, hosts, hostsFile, slurm, kubernetes } = command
  if (hosts === null && hostsFile === null && !slurm && !kubernetes) return null

  const { launcherOfRun } = await import('../launch/launchers.ts')
  const { abortRun } = await import('../launch/remote/abort-run.ts')
  const launcher = await launcherOfRun({ ...command, ssh: false }, runId, (await loadRun(runId))?.site ?? null)
  const { events, stopped, mayGoOn } = await abortRun(launcher, runId, reason)

  const end = events.find(isDecided)
  if (end !== undefined) {
    const stillWorking = end.mayStillWork.filter(({ name }) => !stopped.includes(name))
    return { kind: 'ended', plan: end.plan, status: end.status, reason: end.reason, ...unconfirmedOf(stillWorking) }
  }
  const alone = events.find(({ status }) => status !== '')
  if (alone !== undefined) {
    // No scheduler lists a deleted pod, so only the other agents know of it.
    const unconfirmed = alone.mayStillWork.map(({ name }) => name).filter((name) => !stopped.includes(name))
    return { kind: 'stopped', plan: alone.plan, mayGoOn: mayGoOn.length > 0 ? mayGoOn : unconfirmed }
  }
  return events.length + mayGoOn.length === 0 ? { kind: 'idle' } : { kind: 'unknown', silent: mayGoOn }
}

/** Reaches a run that this machine has started on hosts, in the same way as `run --attach`. Null for other runs. */
async function abortOnHosts(command: Options<'abort'>): Promise<AbortOutcome | null> {
  const { runId, reason } = command
  const saved = command.peer.length === 0 ? await loadRun(runId) : null
  if (saved?.secret == null) return null

  const { launcherOfSaved } = await import('../launch/launchers.ts')
  const { findRun, joinOnHosts } = await import('../launch/remote/find-run.ts')
  const run = { ...saved, secret: saved.secret }
  const abortOn = async (some: readonly PeerFolder[], stop?: AbortSignal): Promise<AbortOutcome> =>
    await abortIn(joinOnHosts(some, run, stop), reason)

  const reached: PeerFolder[] = []
  const first = Promise.withResolvers<void>()
  const allAsked = new AbortController()
  const finding = findRun(await launcherOfSaved(saved), runId, saved, (at) => {
    reached.push(at)
    first.resolve()
  }).finally(() => allAsked.abort())

  // The login to a dead host takes long to fail, and the load of the others must not go on until then.
  await Promise.race([first.promise, finding])
  const isSlow = (await atMost(OTHER_HOSTS_MS, finding)) === 'late' && reached.length < saved.hosts.length
  const told = isSlow ? [...reached] : []
  const early = isSlow ? await abortOn(told, allAsked.signal).catch(() => null) : null

  await using found = await finding
  const alive = found.peers.filter(({ state }) => state === 'working' || state === 'idle').map(({ at }) => at)
  if (early?.kind === 'ended' || early?.kind === 'withdrawn') return early
  if (early?.kind === 'stopped') {
    const rest = alive.filter(({ name }) => !told.some((one) => one.name === name))
    const late = rest.length === 0 ? null : await abortOn(rest).catch(() => null)
    return late?.kind === 'ended' || late?.kind === 'stopped' ? late : early
  }
  if (alive.length > 0) return await abortOn(alive)

  // Nodes that were started in another way may have the same run ID by now.
  try {
    return await abortIn(join(command), reason)
  } catch (error) {
    if (describeFailure(error).code !== 'NO_PEER') throw error
    // A pod that is gone may still run on a node that is cut off.
    const silent = [...found.silent, ...found.gone]
    return silent.length > 0 ? { kind: 'unknown', silent } : { kind: 'idle' }
  }
}

function describe(runId: string, outcome: AbortOutcome): string {
  if (outcome.kind === 'idle') return `run ${runId}: no plan is running`
  if (outcome.kind === 'withdrawn') return `run ${runId}: cancelled the plan that was waiting for agents`
  if (outcome.kind === 'unknown') {
    const from = outcome.silent.length === 0 ? 'the agents' : someOf(outcome.silent)
    return `run ${runId}: no answer from ${from}, so the plan may go on. Check the connection, and try again`
  }
  if (outcome.kind === 'ended') {
    return `run ${runId}: plan ${outcome.plan} ${outcome.status}${outcome.reason === '' ? '' : `: ${outcome.reason}`}`
  }

  const stopped = `run ${runId}: plan ${outcome.plan}: ${STOPPED_ALONE}`
  if (outcome.mayGoOn.length === 0) return stopped
  return `${stopped}. ${someOf(outcome.mayGoOn)} may go on: run "paceline abort" on a host that reaches them, or end their processes`
}
