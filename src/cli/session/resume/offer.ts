/** The last lines of a run that can be resumed. Pure. */

import path from 'node:path'
import { OUT_DEFAULT } from '../../arguments/command-table.ts'
import { flagWords } from '../../arguments/parse-arguments.ts'
import { isSlurmTask } from '../../arguments/where.ts'
import { printable, shellWord } from '../../shared/width.ts'
import { placeFlags, type Started } from '../leftovers.ts'
import type { SessionEnd } from '../session.ts'
import { firstUnreleased, whyNotRepeatable } from './refusals.ts'

/** None if the plan has finished, may still be running, or would be refused. */
export function describeResuming(end: SessionEnd, runId: string, command: Started): string[] {
  const { source: plan, results, summary } = end
  if (plan === undefined || results === null || end.status === 'completed' || end.mayGoOn || end.isGenerated) return []
  // The lines about leftovers have the command that repeats a cleanup.
  if (command.cleanupRun !== null) return []

  const line = `  ${resumeWords(results.dir, runId, command).map(shellWord).join(' ')}`
  // After a second Ctrl-C, the command doesn't know how far the plan has come.
  if (summary === null) return 'peer' in command && command.attach ? [] : ['To go on with the plan:', line]

  const sequence = firstUnreleased(summary)
  const hasWorked = plan.stages.slice(0, sequence).some(({ validates }) => validates !== true)
  if (!hasWorked || whyNotRepeatable(plan, sequence, results.dir) !== null) return []
  return [printable(`To go on with the plan at stage ${sequence} (${plan.stages[sequence - 1]?.name}):`), line]
}

function resumeWords(resume: string, runId: string, command: Started): string[] {
  const parent = path.dirname(resume)
  const out = parent === path.resolve(OUT_DEFAULT) ? null : parent

  if ('peer' in command) {
    const { peer, secretFile, noMdns } = command
    return ['paceline', 'submit', ...flagWords({ resume, runId, peer, secretFile, noMdns, out })]
  }

  const words = ['paceline', 'run', ...flagWords({ resume, ...placeFlags(command), out })]
  const srun = ['srun', `--nodelist=${process.env.SLURM_STEP_NODELIST}`, '--ntasks-per-node=1']
  return isSlurmTask(command) ? [...srun, ...words] : words
}
