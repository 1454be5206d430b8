/** Inside an allocation, `srun --exclusive` binds each task to one CPU. An agent with one CPU would measure that CPU. */

import { availableParallelism, cpus } from 'node:os'
import { say } from '../../terminal/say.ts'
import { runClient } from '../remote/launcher.ts'
import { cpusOn } from './job.ts'

/**
 * Widens the CPU affinity of this process, and so of the peer that it starts, to all CPUs of `node` if the job has them all. Warns if the
 * process can still use fewer CPUs than the job has there. Does nothing if SLURM_CPUS_PER_TASK is set.
 */
export async function useCpusOfJob(node: string): Promise<void> {
  const { SLURM_JOB_NODELIST = '', SLURM_JOB_CPUS_PER_NODE = '', SLURM_CPUS_PER_TASK } = process.env
  const allocated = cpusOn(node, SLURM_JOB_NODELIST, SLURM_JOB_CPUS_PER_NODE)
  if (SLURM_CPUS_PER_TASK !== undefined || allocated === null) return
  const all = cpus().length
  const wanted = Math.min(allocated, all)
  // On a shared node, only Slurm knows which CPUs are the job's.
  if (availableParallelism() < wanted && allocated >= all) {
    await runClient('taskset', ['-a', '-p', '-c', `0-${all - 1}`, `${process.pid}`]).catch(() => {})
  }
  const usable = availableParallelism()
  if (usable >= wanted) return
  const advice = 'To use all, give srun --ntasks-per-node=1 --whole --cpu-bind=none instead of --exclusive'
  say(`warning: the agent on ${node} may use only ${usable} of the job's ${allocated} CPUs there. ${advice}`)
}
