/** Small bugs for a copy of the core, which the simulator or a scenario must find. */

import { type BugList, lostPlace, type PlantedBug, textOf } from '../planted-bugs.ts'

export { edit } from '../planted-bugs.ts'

export const CORE_BUGS: BugList = { folder: 'src/barrier', definedIn: 'test/sim/mutations/*.ts', lab: 'sim-bugs' }

export interface Mutation extends PlantedBug {
  /** First seed, for a bug that shows only once in thousands of histories: shortly before one that found it. Default: 1. */
  readonly from?: number
  /** Histories of groups find it, instead of histories of plans. */
  readonly inGroups?: boolean
  /** Histories with `rejoin` and restarts find it. */
  readonly withRestarts?: boolean
  /** Histories whose drivers keep editions find it. */
  readonly withEditions?: boolean
  /** Histories whose barriers wait for silent members find it. */
  readonly withSilences?: boolean
  /** Histories of few members that lose their majority find it. */
  readonly withEnds?: boolean
  /** Histories with a faulty path find it. */
  readonly withPaths?: boolean
  /** The scenario in test/barrier/scenarios that finds it, if no history does. */
  readonly story?: string
  /** The test in test/sim that finds it. */
  readonly test?: { readonly file: string; readonly name: string }
}

/** The suite and the test that find the bug; null if histories do. Throws if that suite is gone. */
export function finderOf({ name, story, test }: Mutation): { file: string; test: string } | null {
  const title = story ?? test?.name
  if (title === undefined) return null

  const file = test === undefined ? 'test/barrier/scenarios.test.ts' : `test/sim/${test.file}`
  if (textOf(file) === null)
    throw lostPlace(name, CORE_BUGS, `${file} doesn't exist. It had the test that finds the bug`, title)
  return { file, test: title }
}
