/** Turns the flags of a command into the launcher for its Slurm job. */

import { localPeerNames } from '../../plan/mod.ts'
import type { LauncherMaker } from '../remote/launcher.ts'
import { SlurmLauncher } from './slurm.ts'

export const slurm: LauncherMaker = {
  async forRun({ command, runId, plan }) {
    return new SlurmLauncher({ runId, nodes: command.nodes, usualNodes: localPeerNames(plan, null).length, job: null })
  },
  async forAttach(_command, runId, site) {
    return new SlurmLauncher({ runId, nodes: null, usualNodes: 1, job: site?.kind === 'slurm' ? site.job : null })
  },
}
