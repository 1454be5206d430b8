/** Every sentence that names a bottleneck, or advises another depth, rate, or number of jobs or agents, with its tests. See README.md. */

/** A test: its file below test/ without `.test.ts`, and words of its name or of its row in a table. */
export type Proof = readonly [file: string, words: string]

export interface Explanation {
  /** A file below src/, and words of the sentence that stand on one line there. A sentence that is put together may have several. */
  readonly sentence: readonly [file: string, ...words: string[]]
  /** The cause is planted, and the sentence appears. */
  readonly planted: Proof
  /** The figures look alike, but have another cause. The sentence stays silent. */
  readonly lookAlike: Proof
  /** For each piece of advice: a real run in which the advised change helps. */
  readonly taken?: readonly Proof[]
}

export const CATALOGUE: readonly Explanation[] = [
  // The client
  {
    sentence: ['work/results/causes.ts', 'not the storage: a thread was busy'],
    planted: ['io/engine/meters/thread-limits', 'one busy thread is the limit'],
    lookAlike: ['io/engine/meters/thread-limits', 'a thread with time to wait for the storage is no limit'],
  },

  // Jobs

  // Sweeps and comparisons

  // Loads side by side

  // The machines beside the load
]
