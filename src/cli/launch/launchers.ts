/** Turns the flags of a command into the launcher for its hosts. */

import type { Options } from '../arguments/command-table.ts'
import type { Plan } from '../plan/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import { kubernetes } from './kubernetes/maker.ts'
import type { Launcher, RunState } from './remote/mod.ts'
import { slurm } from './slurm/maker.ts'
import { ssh } from './ssh/maker.ts'

export async function launcherFor(
  command: Options<'run'>,
  runId: string,
  plan: Plan,
  inputs: readonly string[],
): Promise<Launcher> {
  return await (command.slurm ? slurm : command.kubernetes ? kubernetes : ssh).forRun({ command, runId, plan, inputs })
}

/** For `--attach`: the flags count first, then what `--detach` has saved. */
export async function launcherOfRun(command: Options<'run'>, runId: string, state: RunState | null): Promise<Launcher> {
  const isListed = command.hosts !== null || command.hostsFile !== null
  const kind = isListed ? 'ssh' : command.slurm ? 'slurm' : command.kubernetes ? 'kubernetes' : state?.site.kind
  if (kind !== undefined) return await { ssh, slurm, kubernetes }[kind].forAttach(command, runId, state?.site ?? null)
  const text = `This machine has not detached a run "${runId}": name its hosts with --hosts, or add --slurm or --kubernetes`
  throw new PacelineError('RUN_UNKNOWN', text, { exitCode: 4 })
}
