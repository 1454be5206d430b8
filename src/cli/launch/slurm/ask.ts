/** Asks Slurm's commands. A controller that doesn't answer is an error here, never an empty answer. */

import { setTimeout as sleep } from 'node:timers/promises'
import { PacelineError } from '../../../shared/errors.ts'
import { whyFailed } from '../remote/host.ts'
import { runClient } from '../remote/launcher.ts'
import { JOB_FORMAT, type Job, nodesUpIn, readJob, whyEnded } from './job.ts'

/** What squeue says about a job that has ended so long ago that Slurm has forgotten it. */
export const FORGOTTEN = 'Invalid job id'

/**
 * srun would take the task counts and output files of the surrounding job from these, and squeue would hide jobs. With SSH_CONNECTION,
 * each node would report the login node's address as its own.
 */
const SETTING = /^(SSH_CONNECTION$|SRUN_|SQUEUE_|SLURM_(?!CONF|CLUSTERS|JWT))/

/** Returns this process's environment without the variables that would change what srun and squeue do. */
export function plainEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !SETTING.test(name)))
}

/**
 * Runs one of Slurm's commands, and returns its output. A job that Slurm has forgotten isn't an error. Throws a PacelineError
 * `SLURM_FAILED` for any other failure, because the answer is unknown then.
 */
export async function ask(program: string, ...args: readonly string[]): Promise<string> {
  const output = await runClient(program, args, '', plainEnvironment())
  if (output.code === 0 || output.stderr.includes(FORGOTTEN)) return output.stdout.toString('utf8')
  const text = `Slurm did not answer: ${program} failed with "${whyFailed(output)}". Try again when it works`
  throw new PacelineError('SLURM_FAILED', text)
}

/** Asks squeue for a job's state, time limit and nodes. Null if Slurm has forgotten the job. */
export async function askAboutJob(id: string): Promise<Job | null> {
  const job = readJob(await ask('squeue', '-h', '-a', '-t', 'all', '-o', JOB_FORMAT, '-j', id), id)
  // Only the number of its first component names a whole heterogeneous job.
  return job === null || job.id === id || job.id.includes('_') ? job : await askAboutJob(job.id)
}

/** The number of nodes on which a new job could run, now or after other jobs. Null if Slurm names none, or doesn't answer. */
export async function askNodesUp(): Promise<number | null> {
  const rows = await ask('sinfo', '-h', '-a', '-N', '-o', '%N %P %t').catch(() => '')
  return nodesUpIn(rows, process.env.SALLOC_PARTITION ?? '') || null
}

/** Asks Slurm why it has ended a job, and returns that as a sentence. Null if Slurm hasn't ended the job, or doesn't answer. */
export async function askWhyEnded(id: string): Promise<string | null> {
  // A job that is COMPLETING usually shows its final state within seconds.
  for (let tries = 4; ; tries--) {
    const job = await askAboutJob(id).catch(() => null)
    if (job?.state !== 'COMPLETING' || job.reason === 'TimeLimit' || tries === 0) return job && whyEnded(job)
    await sleep(500)
  }
}
