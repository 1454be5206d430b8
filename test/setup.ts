/** Runs before each suite, also if several suites share a process. */

import { afterEach } from 'vitest'
import { cleanUp } from './cleanups.ts'
import { describeRunning, running } from './e2e/running.ts'

afterEach(cleanUp)

// A timeout alone doesn't say which process hung, or where.
afterEach(({ task }) => {
  const timeout = task.result?.errors?.find(({ message }) => message.startsWith('Test timed out'))
  if (timeout !== undefined && running.size > 0) timeout.message += `\n${describeRunning()}`
})
