/**
 * Small bugs for a copy of the core, which the simulator or a scenario must find. A mutation replaces exact text, and fails if that
 * text doesn't occur exactly once, so outdated mutations show.
 */

export interface Edit {
  /** In src/barrier, unless `mutated` gets another folder. */
  readonly file: string
  readonly find: string
  readonly replace: string
}

export interface Mutation {
  readonly name: string
  readonly edits: readonly Edit[]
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

export function edit(file: string, find: string, replace: string): Edit {
  return { file, find, replace }
}
