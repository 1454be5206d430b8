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
  {
    sentence: ['work/results/depth-causes.ts', 'the depth was not reached', 'more jobs with a lower depth'],
    planted: ['io/engine/meters/job-depth', 'advises more jobs if lanes with work wait'],
    lookAlike: ['explanations/jobs.long', 'more jobs are not advised if the lanes of a job only wait'],
    taken: [['explanations/jobs.long', 'more jobs keep more in flight']],
  },
  {
    sentence: ['work/results/depth-causes.ts', 'the slowest file was'],
    planted: ['explanations/jobs.long', 'one slow file among four is named'],
    lookAlike: ['explanations/jobs.long', 'a job that has more files than the others is not called slow'],
  },
  {
    sentence: ['work/results/depth-causes.ts', 'could use neither Linux AIO nor io_uring'],
    planted: ['explanations/jobs.long', 'an agent without its C module says that it lacks AIO'],
    lookAlike: ['explanations/jobs.long', 'but not at a depth of 1'],
  },
  {
    sentence: ['work/results/depth-causes.ts', 'it gets this depth with direct I/O'],
    planted: ['explanations/jobs.long', 'buffered I/O gets a note on the page cache'],
    lookAlike: ['explanations/jobs.long', 'direct I/O gives the storage the depth of the line'],
    taken: [['explanations/jobs.long', 'direct I/O gives the storage the depth of the line']],
  },

  // Sweeps and comparisons

  // Loads side by side

  // The machines beside the load
]
