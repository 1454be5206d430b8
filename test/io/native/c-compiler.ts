/** Whether gcc is installed. CI requires it. */

import { spawnSync } from 'node:child_process'

export const hasCompiler = spawnSync('gcc', ['--version']).status === 0

if (!hasCompiler) {
  const advice =
    'gcc is not installed, so some tests of the C sources are skipped (Debian: apt-get install gcc libc6-dev)'
  if (process.env.CI !== undefined) throw new Error(advice)
  process.stderr.write(`${advice}\n`)
}
