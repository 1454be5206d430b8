/** Chooses the runs that `--fail-above` judges. Pure. */

import type { Group } from './groups.ts'
import { RUNS_MIN } from './history.ts'
import type { MeasuredRun } from './table/runs.ts'
import { differingSettings, isOfHosts } from './table/settings.ts'

export interface Sides {
  readonly base: Group
  readonly other: Group
  /** If the sides are the oldest and the newest run of one test: all its runs. Else none. */
  readonly history: readonly MeasuredRun[]
  /** All runs are one test repeated over time, and not alternatives to rank. */
  readonly isOverTime: boolean
  /** For people: which runs are compared with which. */
  readonly words: string
}

/**
 * Tells whether the runs are one test repeated over time, and not alternatives to rank. One group always is. Several groups are if they
 * have no labels, differ only in host settings such as the kernel, and these change before at most half of the runs.
 */
function isOverTime(groups: readonly Group[], runs: readonly MeasuredRun[]): boolean {
  if (groups.length === 1) return true
  if (groups.some(({ label }) => label !== null)) return false
  if (!differingSettings(groups.map(({ settings }) => settings)).every(({ key }) => isOfHosts(key))) return false

  // With a change before most runs, somebody tries settings.
  const groupOf = new Map(groups.flatMap((group) => group.runs.map((run) => [run, group])))
  const inOrder = runs.map((run) => groupOf.get(run))
  const changes = inOrder.slice(1).filter((group, at) => group !== inOrder[at]).length
  return 2 * changes <= runs.length
}

/**
 * Chooses the two sides that `--fail-above` compares. With labels, or a baseline that the user has named (`isChosen`), they are the
 * baseline (`groups[0]`) and the newest run's group; if these are the same group, its oldest and newest run. Otherwise they are the oldest
 * and the newest of all runs. `runs`: at least one, in order of time.
 */
export function sidesOf(groups: readonly Group[], runs: readonly MeasuredRun[], isChosen: boolean): Sides {
  const [base] = groups
  const other = groups.find((group) => group.runs.at(-1) === runs.at(-1))
  if (base === undefined || other === undefined) throw new Error('A comparison needs a run')

  const isByGroup = groups.length > 1 && (isChosen || groups.some(({ label }) => label !== null))
  if (isByGroup && other !== base)
    return { base, other, history: [], isOverTime: false, words: `"${other.name}" against "${base.name}"` }
  if (!isByGroup && isOverTime(groups, runs))
    return { ...endsOf(other, runs, runs, 'the newest run'), isOverTime: true }
  if (other !== base) return endsOf(other, runs, [], 'the newest run')

  return endsOf(other, base.runs, base.runs, `the newest run of "${base.name}"`)
}

function endsOf(group: Group, runs: readonly MeasuredRun[], history: Sides['history'], name: string): Sides {
  return {
    base: { ...group, name: 'the oldest', runs: runs.slice(0, 1) },
    other: { ...group, name, runs: runs.slice(-1) },
    history,
    isOverTime: false,
    words: history.length < RUNS_MIN ? `${name} against the oldest` : `${name} and its level against the oldest level`,
  }
}
