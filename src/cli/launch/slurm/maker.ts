/** Turns the flags of a command into the launcher for its Slurm job. */

import { hasRejoin, localPeerNames, severalAgents, type TimeNeeded, timeNeeded, withAgents } from '../../../plan/mod.ts'
import { say } from '../../terminal/say.ts'
import type { LauncherMaker } from '../remote/launcher.ts'
import { SlurmLauncher } from './slurm.ts'

const NO_TIME: TimeNeeded = { seconds: 0, limitedSeconds: 0, estimatedSeconds: 0, unknown: [] }

export const slurm: LauncherMaker = {
  async forRun({ command, runId, plan }) {
    if (hasRejoin(plan)) {
      say("note: Slurm removes a failed node from its job, so its agent can't rejoin. To restart hosts, use --hosts")
    }
    const usualNodes = severalAgents(plan)
    const time = (nodes: number): TimeNeeded => {
      const names = localPeerNames(plan, nodes)
      return timeNeeded(withAgents(plan, names), names)
    }
    const isCleanup = command.cleanupRun !== null
    return new SlurmLauncher({ runId, nodes: command.nodes, usualNodes, time, job: null, isCleanup })
  },
  async forAttach(_command, runId, site) {
    const job = site?.kind === 'slurm' ? site.job : null
    return new SlurmLauncher({ runId, nodes: null, usualNodes: 1, time: () => NO_TIME, job })
  },
}
