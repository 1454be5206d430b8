/**
 * Times each kind of stage, each operation and each command that reads results, beside a peer or a yardstick. See README.md. Linux only.
 *
 *   npm run bench -- wide [NAME...] [--against CHECKOUT] [--turns 1] [--scale 1] [--folder /dev/shm] [--write]
 *
 * The exit code is 1 if a command has failed, 7 if a budget is missed, and 2 for a wrong command line.
 */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { ROWS } from './cases/table.ts'
import { measureJobs } from './measure.ts'
import { judgeRows, tableOf } from './print.ts'
import { besideOther, type Row } from './row.ts'

const { values, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    against: { type: 'string' },
    turns: { type: 'string', default: '1' },
    scale: { type: 'string', default: '1' },
    folder: { type: 'string', default: '/dev/shm' },
    write: { type: 'boolean', default: false },
  },
})
const [turns, scale] = [Number(values.turns), Number(values.scale)]
const other = values.against === undefined ? undefined : path.resolve(values.against)

function refuse(message: string): never {
  console.error(message)
  process.exit(2)
}

/** With `--against`, each row that was chosen by name is compared with the other version too. */
function chosenRows(): readonly Row[] {
  if (names.length === 0) return ROWS
  const unknown = names.find((name) => !ROWS.some(({ job }) => job.name.includes(name)))
  const known = [...new Set(ROWS.map(({ job }) => job.name))]
  if (unknown !== undefined) refuse(`No row has "${unknown}" in its name. These are the rows:\n${known.join('\n')}`)

  const rows = ROWS.filter(({ job }) => names.some((name) => job.name.includes(name)))
  if (other === undefined) return rows
  const compared = new Set(rows.filter(({ yardstick }) => yardstick.form === 'other').map(({ job }) => job))
  const jobs = new Set(rows.map(({ job }) => job).filter(({ form }) => form === 'checkout'))
  return [...rows, ...[...jobs.difference(compared)].map((job) => besideOther(job))]
}

/** Replaces all that follows the heading "Figures" in README.md. */
function writePage(table: readonly string[], minutes: number): void {
  const versionIn = (checkout: string): string =>
    JSON.parse(readFileSync(path.join(checkout, 'package.json'), 'utf8')).version
  const versions = [
    `Version ${versionIn(path.join(import.meta.dirname, '../..'))}`,
    ...(other === undefined ? [] : [`beside version ${versionIn(other)}`]),
  ]
  const machine = `${os.availableParallelism()} cores (${os.cpus()[0]?.model.trim()}), Node ${process.versions.node}`
  const setting = `${versions.join(', ')}, on ${machine}. The run took ${minutes.toFixed(0)} minutes.`

  const page = path.join(import.meta.dirname, 'README.md')
  const [start] = readFileSync(page, 'utf8').split('\n## Figures\n')
  writeFileSync(page, [start, '## Figures', '', setting, '', ...table, ''].join('\n'))
}

if (!(Number.isInteger(turns) && turns > 0 && scale > 0)) refuse('--turns and --scale must be positive numbers')
if (values.write && (names.length > 0 || scale !== 1))
  refuse('--write is for the whole table: leave out names and --scale')

const rows = chosenRows()
const stopping = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopping.abort())
const folder = mkdtempSync(path.join(values.folder, 'paceline-wide-'))

try {
  const jobs = [...new Set(rows.flatMap(({ job, yardstick }) => [job, yardstick]))]
  const judged = judgeRows(rows, await measureJobs(jobs, { folder, other, turns, scale, stop: stopping.signal }))
  const table = tableOf(judged)
  console.log(table.join('\n'))

  const errors = judged.filter(({ verdict }) => verdict === 'ERROR')
  for (const { row, reason } of errors) console.error(`\n${row.job.name}, beside ${row.yardstick.name}: ${reason}`)
  if (values.write && errors.length === 0) writePage(table, process.uptime() / 60)
  if (judged.some(({ verdict }) => verdict === 'MISSED')) process.exitCode = 7
  if (errors.length > 0) process.exitCode = 1
} catch (error) {
  if (!stopping.signal.aborted) throw error
  process.exitCode = 130
} finally {
  rmSync(folder, { recursive: true, force: true })
}
