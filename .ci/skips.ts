/** The only tests that may be skipped with CI=true. */

export interface AllowedSkip {
  readonly file: string
  /** A part of the test's name. */
  readonly test: string
  readonly reason: string
}

export const ALLOWED_SKIPS: readonly AllowedSkip[] = [
  {
    file: 'test/plan/field-plans.test.ts',
    test: 'plans of sai3-bench',
    reason: "They are another project's files. PACELINE_TEST_FILES names their folder.",
  },
  {
    file: 'test/plan/kinds/kv-cache.long.test.ts',
    test: 'trace has the known hits',
    reason: "The traces are another project's files. PACELINE_TEST_FILES names their folder.",
  },
  {
    file: 'test/io/stores/real-stores.long.gate.test.ts',
    test: 'the S3 server that the environment names',
    reason: 'It needs a server in PACELINE_TEST_S3_ENDPOINT. The same checks run on MinIO.',
  },
  {
    file: 'test/io/kinds/fio/fio.long.test.ts',
    test: 'that creates folders counts them',
    reason: "Debian 12's fio lacks the engine dircreate.",
  },
]
