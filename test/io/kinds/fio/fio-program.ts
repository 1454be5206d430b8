/** Whether fio is installed. CI requires it. */

import { spawnSync } from 'node:child_process'

export const hasFio = spawnSync('fio', ['--version']).status === 0

if (!hasFio) {
  const advice = 'fio is not installed, so tests of fio stages are skipped (Debian: apt-get install fio)'
  if (process.env.CI !== undefined) throw new Error(advice)
  process.stderr.write(`${advice}\n`)
}
