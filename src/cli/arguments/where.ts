/** Where a command runs its plan: on this machine, on the hosts of a launcher, or as one task of `srun`. */

import type { Options } from './command-table.ts'

type Where = Pick<Options<'run'>, 'hosts' | 'hostsFile' | 'slurm' | 'kubernetes'> & {
  readonly agents: number | readonly number[] | null
  readonly ssh?: boolean
}

/** Tells whether the flags ask to start the agents on other hosts: over SSH, with Slurm, or on Kubernetes. */
export function hasLauncher({ hosts, hostsFile, ssh = false, slurm, kubernetes }: Where): boolean {
  return hosts !== null || hostsFile !== null || ssh || slurm || kubernetes
}

/** Slurm's own steps, such as the batch script, have IDs near 2^32. */
const STEP_ID_MAX = 2 ** 31

/** Whether srun has started this command on each node. `--agents` asks for local peers; a shell from `srun --pty` runs on one node. */
export function isSlurmTask(command: Where): boolean {
  const { SLURM_STEP_ID = '', SLURM_STEP_NODELIST, SLURM_PTY_PORT } = process.env
  const isStep = Number.parseInt(SLURM_STEP_ID, 10) < STEP_ID_MAX && SLURM_STEP_NODELIST !== undefined
  return isStep && SLURM_PTY_PORT === undefined && command.agents === null && !hasLauncher(command)
}

/** Tells whether all agents run on this machine: the command has no launcher, and isn't a task of `srun`. */
export function runsHere(command: Where): boolean {
  return !hasLauncher(command) && !isSlurmTask(command)
}
