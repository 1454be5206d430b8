/** Runs the stages of run-stages.ts under strace, to see what the kernel is asked. */

import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import type { StageResult, StageWork } from '../../src/work/types.ts'
import { tempFolder } from './helpers.ts'

export const hasStrace = existsSync('/usr/bin/strace')

/** Who chooses the operations, with the flags for Node. */
export const CHOOSERS: [string, string[]][] = [
  ['the C module', []],
  ['JavaScript', ['--no-addons']],
]

const script = path.join(import.meta.dirname ?? 'test/io', 'run-stages.ts')

/** `log`: a line for each of the `calls`, with the paths of its descriptors. No operation may fail. */
export function traceStages(
  given: { folder: string; agents: string[]; works: StageWork[] },
  flags: readonly string[],
  calls: string,
): { results: StageResult[][]; log: string } {
  const logs = tempFolder()
  const strace = ['-ff', '--seccomp-bpf', '-y', '-s', '0', '-e', `trace=${calls}`, '-o', `${logs}/calls`]
  const output = execFileSync('strace', [...strace, process.execPath, ...flags, script], {
    input: JSON.stringify(given),
    encoding: 'utf8',
  })

  const results: StageResult[][] = JSON.parse(output)
  expect(
    results.flat().flatMap(({ reason, errorSamples }) => reason || errorSamples.map(({ message }) => message)),
  ).toEqual([])
  return {
    results,
    log: readdirSync(logs)
      .map((name) => readFileSync(`${logs}/${name}`, 'utf8'))
      .join(''),
  }
}
