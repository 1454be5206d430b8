/** `srun paceline run`: the task on each node starts one peer. The first task submits the plan and writes the results. */

import { rm } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import { hasRejoin, timeNeeded, withAgents } from '../../../plan/mod.ts'
import type { Options } from '../../arguments/command-table.ts'
import { checkAgentsFit } from '../../session/agent-flags.ts'
import type { Launch } from '../../session/ending.ts'
import { setEnvironment } from '../../session/env-file.ts'
import { readSecret } from '../../session/mesh-options.ts'
import { checkOut } from '../../session/mounts.ts'
import { takeStop } from '../../session/stop.ts'
import { tellNotices } from '../../terminal/notices.ts'
import { say } from '../../terminal/say.ts'
import type { Caller } from '../flow.ts'
import type { SlurmTask } from '../local/local-peers.ts'
import { runOnLocalPeers } from '../local/run-local.ts'
import { multiaddrOf } from '../remote/host.ts'
import { JOINED_HOSTS, readHostList } from '../remote/host-list.ts'
import { planHosts } from '../remote/plan-hosts.ts'
import { inCache, writePrivate } from '../remote/run-state.ts'
import { askAboutJob, askWhyEnded } from './ask.ts'
import type { Job } from './job.ts'
import { type Removal, shareRemoval, type Tasks } from './other-nodes.ts'
import { runOtherTask, type TaskRun } from './other-task.ts'
import { endIfOrphaned, forbidRequeue } from './slurm.ts'
import { useCpusOfJob } from './task-cpus.ts'
import { timeNotice } from './time-limit.ts'

/**
 * Does the part of one srun task in `srun paceline run`: starts this node's peer, and returns the task's exit code. No launcher reaches the
 * other nodes, so each task removes `ownFolders` on its own node.
 */
export async function runAsTask(given: Options<'run'>, launched: Launch): Promise<number> {
  const { SLURM_JOB_ID = '', SLURM_STEP_ID, SLURM_STEP_NODELIST = '', SLURM_NODEID, SLURM_LOCALID } = process.env
  // One agent on each node, however many tasks it has.
  if (Number(SLURM_LOCALID) !== 0) return 0

  const nodes = readHostList(SLURM_STEP_NODELIST)
  const { wanted } = launched.plan
  const agents = planHosts(nodes, wanted.kind === 'names' ? wanted.names : [])
  const names = agents.map(({ name }) => name)
  const plan = withAgents(launched.plan, names)
  checkAgentsFit(plan, agents.length)

  const own = agents.find(({ target }) => target === nodes[Number(SLURM_NODEID)])
  if (own === undefined) return 0
  if (given.envFile !== null) await setEnvironment(given.envFile)
  await useCpusOfJob(own.target)

  const step = `slurm-${SLURM_JOB_ID}-${SLURM_STEP_ID}`
  // One step may run several plans, and a slow task must not remove the key of the next one.
  await using key = new SharedKey(`${step}${given.runId === null ? '' : `-${given.runId}`}`)
  const command = { ...given, runId: given.runId ?? step, secretFile: given.secretFile ?? key.file }
  const tasks = { own: own.name, agents, ownFolders: launched.ownFolders, port: command.port }
  const run = { ...launched, command, plan, tasks, peer: peerOf(tasks) }

  // Only two tasks ask, to spare the controller. Containers may lack Slurm's commands.
  const job = agents.indexOf(own) < 2 ? await askAboutJob(SLURM_JOB_ID).catch(() => null) : null
  if (own === agents[0]) return await runFirstTask(run, given, key, job)

  // The second task looks after a batch job, because the first runs on the batch node.
  const batch = job && (await forbidRequeue(job))
  const { exit, isFirstLost } = await runOtherTask(run)
  await key.remove()
  if (isFirstLost && job !== null && batch !== null) await endIfOrphaned(job, batch)
  return exit
}

/** Returns the peer of this task, with the addresses at which it listens and finds the others. */
function peerOf({ own, agents, port }: Omit<Tasks, 'secret'>): SlurmTask {
  const others = agents.slice(0, JOINED_HOSTS).filter(({ name }) => name !== own)
  const addresses = Object.values(networkInterfaces()).flatMap((all) => all ?? [])
  const hasIp6 = addresses.some((one) => one.family === 'IPv6' && !one.internal && one.scopeid === 0)
  return {
    name: own,
    all: agents.map(({ name }) => name),
    listen: ['0.0.0.0', ...(hasIp6 ? ['::'] : [])].map((any) => multiaddrOf(any, port)),
    join: others.map(({ target }) => multiaddrOf(target, port)),
  }
}

/** Submits the plan, and follows it like any command. `typed`: the user's flags, which the commands on the last screen repeat. */
async function runFirstTask(run: TaskRun, typed: Options<'run'>, key: SharedKey, job: Job | null): Promise<number> {
  const { command, plan, peer, tasks, noted, tell } = run
  if (hasRejoin(plan)) say('note: under srun, no lost agent is started again, so none can rejoin')
  if (typed.secretFile === null) await key.write()
  tellNotices(run, peer.all.length)
  const notice = job && timeNotice(job, timeNeeded(plan, peer.all))
  if (notice !== null) say(notice)
  await checkOut(command.out)

  const secret = await readSecret(command.secretFile)
  const onRemoval = (removal: Removal) => shareRemoval({ ...tasks, secret }, removal)
  const caller: Caller = {
    stop: takeStop(),
    noted,
    // All peers have read the key by then, and srun answers Ctrl-C with SIGKILL.
    onView: (view) => void (view.plan > 0 && key.remove().catch(() => {})),
    onEnd: (outcome, runId) => tell(outcome, runId, typed),
  }
  const end = await runOnLocalPeers({ ...run, secret, task: peer, onRemoval }, caller)

  const why = job === null || end.status === 'completed' ? null : await askWhyEnded(job.id)
  if (why !== null) say(why)
  return end.exit
}

/** The file in the user's home through which the tasks share the run's key. Every task removes it, because the first one may have died. */
class SharedKey {
  readonly file: string
  #removed: Promise<void> | undefined

  constructor(name: string) {
    this.file = inCache(`${name}.key`)
  }

  async write(): Promise<void> {
    await writePrivate(this.file, (await import('../../../mesh/mod.ts')).generateSecret())
  }

  remove(): Promise<void> {
    this.#removed ??= rm(this.file, { force: true })
    return this.#removed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.remove()
  }
}
