/** Warns about a `shift` that lets each agent read its own writes, which is what it should prevent. */

import type { PlanContext } from './kinds/mod.ts'
import type { PlanSource } from './language/source.ts'
import type { ParsedStage } from './stages/read-stages.ts'
import type { Schedule } from './stages/schedule.ts'

/**
 * Adds a notice if a stage reads with the same `shift` above 0 as the stage that wrote the files, so that each agent reads what it wrote.
 * With `shift: 1` in both, agent 1 writes the files that agent 2 has prepared, and then reads the same files.
 */
export function noteEqualShifts(
  source: PlanSource,
  plan: PlanContext,
  stages: readonly ParsedStage[],
  schedule: Schedule,
): void {
  if (!schedule.whole.ops.some(({ op }) => op.op === 'write')) return

  const agent = plan.agents[0]?.name ?? ''
  const lastWrites = new Map<string, { readonly stage: string; readonly shift: number }>()

  for (const stage of stages) {
    const work = schedule.worksOf(stage, agent).find((one) => 'ops' in one)
    if (work === undefined) continue
    const { ops, shift = 0 } = work

    // With `blocks: written`, the shift counts from the writer.
    const reads = ops.filter(({ op, blocks }) => op === 'read' && blocks !== 'written')
    const write = reads.map(({ uris }) => lastWrites.get(uris.join())).find((one) => one?.shift === shift)
    if (shift > 0 && write !== undefined) {
      const both = `the stages "${write.stage}" and "${stage.name}" have the same shift`
      source.notice(
        [],
        `${both}, so each agent reads what it wrote. To read another agent's data, shift only the reads`,
      )
      return
    }

    for (const { op, uris } of ops) {
      if (op === 'write') lastWrites.set(uris.join(), { stage: stage.name, shift })
    }
  }
}
