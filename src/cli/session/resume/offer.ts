/** The last lines of a run that can be resumed. Pure. */

import path from 'node:path'
import { inCapitals, type StageSummary, VERDICTS } from '../../../criteria/mod.ts'
import { bestVerdictOf } from '../../../results/mod.ts'
import { printable } from '../../../shared/width.ts'
import { OUT_DEFAULT } from '../../arguments/command-table.ts'
import { flagWords } from '../../arguments/parse-arguments.ts'
import { commandLine, placeFlags, type Started, srunWords } from '../command-lines.ts'
import type { Outcome } from '../outcome.ts'
import { REFUSALS, whyNotResumable } from './refusals.ts'
import { endedAttempt, hasWorked } from './resumed-run.ts'

/** After a refusal in the first stage, the former folder is the one to resume. */
const LASTING = ['BAD_WORK', 'BAD_URI', 'SAME_OBJECTS', ...REFUSALS]

/**
 * Returns lines that offer the `--resume` command after a run. None if the plan has finished, may still be running, or if a resume would be
 * refused or fail in the same way.
 */
export function describeResuming(end: Outcome, runId: string, command: Started): string[] {
  const { source: plan, results, summary } = end
  if (plan === undefined || results === null || end.status === 'completed' || end.is === 'goes_on') return []
  if (end.isGenerated || end.commandHandlesData) return []
  // The lines about leftovers have the command that repeats a cleanup.
  if (command.cleanupRun !== null) return []

  const line = commandLine(resumeWords(results.dir, runId, command))
  // After a second Ctrl-C, the command doesn't know how far the plan has come.
  if (summary === null) return ['To go on with the plan:', line]

  if (!hasWorked(plan, summary) || whyNotResumable(plan, summary, results.dir) !== null) return []

  const ended = endedAttempt({ dir: results.dir, id: '', summary, plan })
  const { sequence } = ended
  if (summary.stages.some((stage) => stage.sequence === sequence && wouldFailAgain(stage))) return []

  const { verdict } = bestVerdictOf(summary, ended)
  const atBest = VERDICTS[verdict].tone === 'bad' ? `; the run stays ${inCapitals(verdict)}` : ''
  return [printable(`To go on at stage ${sequence} (${plan.stages[sequence - 1]?.name})${atBest}:`), line]
}

/** A resume runs the same plan on the same objects. So it mends neither a wrong plan nor objects that are damaged or missing. */
function wouldFailAgain({ agents, failures }: StageSummary): boolean {
  const failed = agents.filter(({ status, partial }) => status === 'failed' && !partial)
  if (failed.some(({ code = '' }) => LASTING.includes(code))) return true

  const isAboutObjects = failures.some(({ classes: [most] }) => most === 'missing' || most === 'wrong_data')
  return failed.length > 0 && (isAboutObjects || failed.some(({ cause }) => cause === 'TRUNCATED'))
}

function resumeWords(resume: string, runId: string, command: Started): string[] {
  const parent = path.dirname(resume)
  const out = parent === path.resolve(OUT_DEFAULT) ? null : parent

  if ('peer' in command) {
    const { peer, secretFile, noMdns } = command
    return ['paceline', 'submit', ...flagWords({ resume, runId, peer, secretFile, noMdns, out })]
  }

  return [...srunWords(command), 'paceline', 'run', ...flagWords({ resume, ...placeFlags(command), out })]
}
