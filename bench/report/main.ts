/**
 * Measures `paceline report` on a result folder, in this checkout and in another one. They take turns.
 *
 *   npm run bench -- report RESULT_FOLDER [--against CHECKOUT] [--turns 7]
 *
 * `node bench/memory/long-runs.ts --keep DIR` makes the folder of a long run.
 */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { withRange } from '../statistics.ts'

const { values, positionals } = parseArgs({
  options: { against: { type: 'string' }, turns: { type: 'string', default: '7' } },
  allowPositionals: true,
})
const [folder = ''] = positionals
if (folder === '') throw new Error('Name a result folder')

/** Of all children that have ended: `cutime` and `cstime` of proc(5), which count hundredths of a second. */
function cpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ')
  return (Number(fields[13]) + Number(fields[14])) / 100
}

function secondsIn(checkout: string): Record<'time' | 'CPU time', number> {
  const [begun, cpuBefore] = [performance.now(), cpuSeconds()]
  const words = [path.resolve(checkout, 'bin/paceline.js'), 'report', folder]
  execFileSync(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] })
  const [time, cpu] = [(performance.now() - begun) / 1000, cpuSeconds() - cpuBefore]
  console.log(`${checkout}: ${time.toFixed(1)} s, with ${cpu.toFixed(1)} s of CPU time`)
  return { time, 'CPU time': cpu }
}

const turns = Array.from({ length: Number(values.turns) }, () => ({
  own: secondsIn(path.join(import.meta.dirname, '../..')),
  other: values.against === undefined ? null : secondsIn(values.against),
}))
for (const kind of ['time', 'CPU time'] as const) {
  console.log(`${kind} of this checkout: ${withRange(turns.map(({ own }) => own[kind]))} s`)
  if (values.against === undefined) continue
  console.log(`  of the other one: ${withRange(turns.map(({ other }) => other?.[kind] ?? Number.NaN))} s`)
  console.log(`  share: ${withRange(turns.map(({ own, other }) => own[kind] / (other?.[kind] ?? Number.NaN)))}`)
}
