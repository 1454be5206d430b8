/** Runs before each suite, also if several suites share a process. */

import module from 'node:module'
import process from 'node:process'
import { afterAll, afterEach, vi } from 'vitest'
import { useBundledThreads } from './bundled-threads.ts'
import { cleanUp } from './cleanups.ts'
import { describeRunning, running } from './e2e/running.ts'

await useBundledThreads()

afterEach(cleanUp)

const [variables, folder] = [{ ...process.env }, process.cwd()]

// Short and medium suites share their processes, so each leaves everything as it has found it.
afterAll(() => {
  vi.useRealTimers().restoreAllMocks().unstubAllGlobals().unstubAllEnvs()
  module.syncBuiltinESMExports()

  for (const name of Object.keys(process.env)) {
    if (!(name in variables)) delete process.env[name]
  }
  Object.assign(process.env, variables)
  process.chdir(folder)
})

// Vitest kills its workers, which would then never save what they have compiled for later suites. Deno has a cache of its own.
afterAll(() => module.flushCompileCache?.())

// A timeout alone doesn't say which process hung, or where.
afterEach(({ task }) => {
  const timeout = task.result?.errors?.find(({ message }) => message.startsWith('Test timed out'))
  if (timeout !== undefined && running.size > 0) timeout.message += `\n${describeRunning()}`
})
