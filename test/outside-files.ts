/** Other projects' files that tests read. They aren't in the repository; .ci/README.md lists them. */

import process from 'node:process'

/** Their folder. If it is null, those tests are skipped; if it lacks a file, they fail. */
export const outsideFiles: string | null = process.env.PACELINE_TEST_FILES || null
