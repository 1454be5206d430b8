/** Turns the flags of a command into the launcher for its Slurm job. */

import { localPeerNames } from '../../plan/mod.ts'
import type { LauncherMaker } from '../remote/launcher.ts'
import { timeNeeded } from './job.ts'
import { SlurmLauncher } from './slurm.ts'

export const slurm: LauncherMaker = {
  async forRun({ command, runId, plan }) {
    const usualNodes = localPeerNames(plan, null).length
    return new SlurmLauncher({ runId, nodes: command.nodes, usualNodes, time: timeNeeded(plan), job: null })
  },
  async forAttach(_command, runId, site) {
    const job = site?.kind === 'slurm' ? site.job : null
    return new SlurmLauncher({ runId, nodes: null, usualNodes: 1, time: { seconds: 0, untimed: [] }, job })
  },
}
