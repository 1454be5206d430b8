/** Starts a plan in the place that the command line and the environment choose. */

import { PacelineError } from '../shared/errors.ts'
import { type Options, PORT_DEFAULT } from './commands.ts'
import { hasLauncher, isSlurmTask } from './where.ts'

/** Returns the exit code. `inputs`: absolute paths of local files that the agents read. */
export async function launch(command: Options<'run'>, inputs: readonly string[] = []): Promise<number> {
  if (hasLauncher(command)) return await (await import('./run-hosts.ts')).runOnHosts(command, inputs)
  if (isSlurmTask(command) && command.kill !== null) {
    throw new PacelineError('USAGE', '--kill: use "paceline run --slurm" instead of srun', { exitCode: 2 })
  }
  if (isSlurmTask(command)) return await (await import('./slurm-task.ts')).runAsTask(command)
  if (command.port !== PORT_DEFAULT) {
    throw new PacelineError('USAGE', '--port needs --hosts, --slurm or --kubernetes', { exitCode: 2 })
  }
  return await (await import('./run.ts')).runLocally(command)
}
