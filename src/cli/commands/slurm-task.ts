/** `srun paceline run`: the task on each node starts one peer. The first task submits the plan and writes the results. */

import { cp, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { toMultiaddr } from '../../mesh/host-port.ts'
import { planHosts, readHostList } from '../hosts/mod.ts'
import { checkWritable, newFolder } from '../results/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import type { Options } from './commands.ts'
import { endOfFolder, folderOfSamePlan } from './earlier-results.ts'
import type { Launch } from './ending.ts'
import { setEnvironment } from './env-file.ts'
import { REPEATS_MAX } from './flags.ts'
import { LocalPeers, type SlurmTask } from './local-peers.ts'
import { readSecret } from './mesh-options.ts'
import { tellNotices } from './notices.ts'
import { keepLogs, runOnLocalPeers } from './run.ts'
import { watchSignals } from './signals.ts'

/** A shared home may take a minute to show a new file on another node. */
const KEY_WAIT_MS = 90_000
const POLL_MS = 100

export async function runAsTask(given: Options<'run'>, { plan, tell }: Launch): Promise<number> {
  const { SLURM_JOB_ID, SLURM_STEP_ID, SLURM_STEP_NODELIST = '', SLURM_NODEID, SLURM_LOCALID } = process.env
  // One agent on each node, however many tasks it has.
  if (Number(SLURM_LOCALID) !== 0) return 0
  const agents = planHosts(readHostList(SLURM_STEP_NODELIST), plan.wanted.kind === 'names' ? plan.wanted.names : [])
  const node = readHostList(SLURM_STEP_NODELIST)[Number(SLURM_NODEID)]
  const own = agents.find(({ target }) => target === node)
  if (own === undefined) return 0
  if (given.envFile !== null) await setEnvironment(given.envFile)

  const step = `slurm-${SLURM_JOB_ID}-${SLURM_STEP_ID}`
  const keyFile = path.join(process.env.XDG_CACHE_HOME || path.join(homedir(), '.cache'), 'paceline', `${step}.key`)
  const command = { ...given, runId: given.runId ?? step, secretFile: given.secretFile ?? keyFile }
  const others = agents.filter((agent) => agent !== own).slice(0, REPEATS_MAX)
  const task = {
    name: own.name,
    all: agents.map(({ name }) => name),
    listen: [`/ip4/0.0.0.0/tcp/${command.port}`],
    join: others.flatMap(({ target }) => toMultiaddr(`${target}:${command.port}`) ?? []),
  }
  try {
    if (own !== agents[0]) return await takePart(command, { plan, tell }, task)
    if (given.secretFile === null) await makeKey(keyFile)
    tellNotices(plan, agents.length)
    await checkWritable(command.out)
    const secret = await readSecret(command.secretFile)
    const caller = { signals: watchSignals(), task }
    const end = await runOnLocalPeers(command, plan, secret, {
      ...caller,
      onEnd: (end, run) => tell(end, run, given),
    })
    return end.exit
  } finally {
    // Every task does this, because the first one may have died.
    await rm(keyFile, { force: true })
  }
}

async function makeKey(file: string): Promise<void> {
  const { generateSecret } = await import('../../mesh/mod.ts')
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 })
  await writeFile(`${file}.part`, generateSecret(), { mode: 0o600 })
  await rename(`${file}.part`, file)
}

async function keyIsThere(file: string): Promise<void> {
  for (const end = performance.now() + KEY_WAIT_MS; performance.now() < end; await sleep(POLL_MS)) {
    if (await readFile(file).then(Boolean, () => false)) return
  }
  const text = `The key ${file} did not appear. If the nodes don't share a home, make one with "paceline keygen", copy it to each node and add --secret-file`
  throw new PacelineError('SECRET_UNREADABLE', text, { exitCode: 2 })
}

/** Runs a peer until the plan ends. If the first task's agent was lost, the first remaining one writes the results instead. */
async function takePart(
  command: Options<'run'> & { runId: string; secretFile: string },
  { plan, tell }: Pick<Launch, 'plan' | 'tell'>,
  task: SlurmTask,
): Promise<number> {
  const runId = command.cleanupRun ?? command.runId
  await keyIsThere(command.secretFile)
  const peers = new LocalPeers({ runId, names: [task.name], plan, command, task })
  const signals = watchSignals()
  await peers.start()
  const failure = await Promise.race([
    peers.firstFailure,
    peers.ended,
    signals.first,
    peers.isUnused(plan.agentReadyTimeoutMs + KEY_WAIT_MS),
  ])
  await peers.stop()
  try {
    if (typeof failure === 'object') throw new PacelineError('PEER_NOT_STARTED', failure.words, failure)
    const [folder] = await peers.resultsOf(task.name)
    // The first task reports why no plan started.
    if (folder === undefined) return 0
    const end = await endOfFolder(folder)
    const remaining = task.all.filter((name) => end.summary?.stages.at(-1)?.counted.includes(name))
    const isWriter = end.status === 'completed' && remaining[0] === task.name
    let dir = await folderOfSamePlan(command.out, folder)
    if (isWriter) {
      dir ??= await newFolder(path.resolve(command.out, path.basename(folder)))
      await cp(folder, dir, { recursive: true })
      tell({ ...end, results: { dir } }, runId, command)
    }
    if (dir !== null) await keepLogs(peers, [task.name], { ...end, results: { dir } })
    // srun ends with the highest exit code of its tasks, and an excluded agent doesn't make the run fail.
    return isWriter ? end.exit : 0
  } finally {
    await peers.removeScratch()
  }
}
