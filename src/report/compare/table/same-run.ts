/** Finds folders of the same run: those of its agents, copies, and the attempts before a resume. Pure. */

import { type RunSummary, verdictSchema } from '../../../criteria/mod.ts'
import type { DecisionLine } from '../../../results/mod.ts'
import { sum } from '../../../shared/numbers.ts'

export interface RunIdentity {
  readonly key: string
  /** What each complete iteration has measured, by its sequence. Folders of one run agree about that. */
  readonly iterations: ReadonlyMap<number, string>
  /** The folder with the higher numbers knows more about the run. The first difference decides. */
  readonly knowledge: readonly number[]
}

/**
 * Returns what `onePerRun` needs to recognize result folders of the same run, and to choose the fullest. `start`: the run's first decision.
 * `hasLog`: the folder has the performance log that intervals come from, which the folder of an agent may lack.
 */
export function identityOf(summary: RunSummary, start: DecisionLine | undefined, hasLog: boolean): RunIdentity {
  const { run, label, hash, status, unilateral, stages, resumed = [] } = summary
  // Plans have a unique ID since format 7.
  const id = resumed[0]?.id ?? start?.id ?? start?.startAt

  const complete = stages.filter((one) => one.outcome === 'complete' && !one.unilateral)
  const iterations = complete.map(({ sequence, agents, ops }) => {
    const startedAt = Math.min(...agents.map((one) => one.startedAt))
    return [sequence, `${startedAt} ${sum(ops, ({ count }) => count)}`] as const
  })

  return {
    key: JSON.stringify([run, label, hash, id]),
    iterations: new Map(iterations),
    knowledge: [
      resumed.length,
      Number(!unilateral),
      Number(status === 'completed'),
      sum(stages, ({ agents }) => agents.length),
      Number(status !== 'running'),
      verdictSchema.options.indexOf(summary.verdict),
      Number(hasLog),
    ],
  }
}

/** Removes duplicate result folders of the same run, and keeps the folder that knows the most about each run. */
export function onePerRun<Folder extends { readonly identity: RunIdentity }>(folders: readonly Folder[]): Folder[] {
  const kept = new Set<Folder>()

  for (const alike of Map.groupBy(folders, ({ identity }) => identity.key).values()) {
    const runs: Folder[] = []
    for (const folder of alike.sort((a, b) => byKnowledge(b.identity, a.identity))) {
      if (!runs.some(({ identity }) => agree(identity, folder.identity))) runs.push(folder)
    }
    for (const folder of runs) kept.add(folder)
  }
  return folders.filter((folder) => kept.has(folder))
}

function byKnowledge(a: RunIdentity, b: RunIdentity): number {
  return a.knowledge.map((value, at) => value - (b.knowledge[at] ?? 0)).find((lead) => lead !== 0) ?? 0
}

/** Two resumes of the same folder have one ID, but are two measurements. */
function agree(a: RunIdentity, b: RunIdentity): boolean {
  for (const [sequence, figures] of a.iterations) if ((b.iterations.get(sequence) ?? figures) !== figures) return false
  return true
}
