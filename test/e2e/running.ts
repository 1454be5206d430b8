/** The Paceline processes that tests have started, and that haven't ended. A test that times out doesn't clean up, so they stay here. */

import type { ChildProcess } from 'node:child_process'

interface Running {
  readonly process: ChildProcess
  readonly stdout: string
  readonly stderr: string
}

const SHOWN_CHARS = 600

export const running = new Set<Running>()

/** Shows how far each one has come. With an exit code, only another process holds its output open. */
export function describeRunning(): string {
  const lines = [...running].flatMap(({ process: { spawnargs, exitCode }, stdout, stderr }) => [
    `Still running: ${spawnargs.join(' ')} (exit code: ${exitCode ?? 'none'})`,
    `  its standard output ends with: ${stdout.slice(-SHOWN_CHARS)}`,
    `  its standard error ends with: ${stderr.slice(-SHOWN_CHARS)}`,
  ])
  return lines.join('\n')
}
