/** Runs before each suite, also if several suites share a process. */

import module from 'node:module'
import { afterAll, afterEach } from 'vitest'
import { useBundledThreads } from './bundled-threads.ts'
import { cleanUp } from './cleanups.ts'
import { describeRunning, running } from './e2e/running.ts'

await useBundledThreads()

afterEach(cleanUp)

// Vitest kills its workers, which would then never save what they have compiled for later suites. Deno has a cache of its own.
afterAll(() => module.flushCompileCache?.())

// A timeout alone doesn't say which process hung, or where.
afterEach(({ task }) => {
  const timeout = task.result?.errors?.find(({ message }) => message.startsWith('Test timed out'))
  if (timeout !== undefined && running.size > 0) timeout.message += `\n${describeRunning()}`
})
