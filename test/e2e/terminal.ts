/** Runs lines of the shell in a real pseudo-terminal of 100 columns, with colours. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { Screen } from '../cli/terminal/screen.ts'
import { launcher } from './cluster.ts'

export const COLUMNS = 100
export const hasScript =
  spawnSync('script', ['--version'], { encoding: 'utf8' }).stdout?.includes('util-linux') === true

/** The words that run a line in such a terminal. */
export function inTerminal(line: string): string[] {
  const shell = `stty cols ${COLUMNS} rows 40; unset NO_COLOR; export TERM=xterm; ${line}`
  return ['env', 'SHELL=/bin/sh', 'script', '-qefc', shell, '/dev/null']
}

/** The lines that stay on the screen after this output. */
export function screenOf(output: string): string[] {
  const screen = new Screen(COLUMNS)
  screen.write(output)
  return screen.lines.map((line) => line.trimEnd())
}

export interface Typed {
  readonly child: ChildProcess
  readonly ended: Promise<{ readonly code: number | null; readonly lines: string[] }>
}

/** Starts a line in `cwd`, with `paceline` on the PATH. `prefix`: words that start the terminal, such as `unshare`. */
export function typeLine(cwd: string, line: string, prefix: readonly string[] = []): Typed {
  const PATH = [path.dirname(launcher), path.dirname(process.execPath), process.env.PATH].join(':')
  const env = { ...process.env, PATH, AWS_EC2_METADATA_DISABLED: 'true' }
  const [program = '', ...args] = [...prefix, ...inTerminal(line)]
  const child = spawn(program, args, { cwd, env, stdio: ['pipe', 'pipe', 'inherit'] })

  let output = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })
  return { child, ended: once(child, 'close').then(([code]) => ({ code, lines: screenOf(output) })) }
}
