/** Measures the table of speed in README.md, with the benchmarks of parts.ts. See ../README.md. */

import { spawn } from 'node:child_process'
import console from 'node:console'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { isInstalled } from '../s3/clients.ts'
import { PARTS, type Part, type Row } from './parts.ts'
import { ROOT, settingOf } from './setting.ts'
import { speedText, withSpeedText } from './text.ts'

const USAGE = `Usage: npm run bench -- speed FOLDER [--write | --quick]

  FOLDER   a folder on the disk to test
  --write  also puts the table into bench/speed/README.md
  --quick  only shows that everything works: its turns are too short to measure anything`

interface Flags {
  readonly folder: string
  readonly isQuick: boolean
  readonly writes: boolean
}

function readFlags(): Flags {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { write: { type: 'boolean' }, quick: { type: 'boolean' }, help: { type: 'boolean' } },
  })
  if (values.help) {
    console.log(USAGE)
    process.exit(0)
  }

  const [folder] = positionals
  if (folder === undefined || positionals.length > 1) throw new Error('Name one folder.')
  if (!statSync(folder, { throwIfNoEntry: false })?.isDirectory()) throw new Error(`${folder} isn't a folder.`)
  if (values.write && values.quick)
    throw new Error("The figures of --quick don't belong in the README. Leave out one flag.")
  return { folder: path.resolve(folder), isQuick: values.quick === true, writes: values.write === true }
}

/** The benchmark prints to standard error, so that standard output has only the table. */
async function measure(part: Part, scratch: string, isQuick: boolean): Promise<Row[]> {
  const folder = path.join(scratch, part.benchmark)
  const json = `${folder}.json`
  mkdirSync(folder)

  const args = [part.benchmark, ...part.flags(folder, isQuick), '--json', json]
  console.error(`\nRunning the benchmark ${part.benchmark}:`)
  const child = spawn(process.execPath, [path.join(ROOT, 'bench/main.ts'), ...args], { stdio: ['ignore', 2, 2] })
  const [code, signal] = await once(child, 'exit')
  if (code !== 0)
    throw new Error(
      `The benchmark ${part.benchmark} ended with ${signal ?? `exit code ${code}`}, so there is no table.`,
    )

  return part.rowsOf(JSON.parse(readFileSync(json, 'utf8')))
}

async function main({ folder, isQuick, writes }: Flags): Promise<void> {
  // Debian has nginx there, and only root has it on the PATH.
  process.env.PATH = `${process.env.PATH}:/usr/sbin`
  for (const program of new Set(PARTS.flatMap(({ peers, needs }) => [...peers, ...needs]))) {
    if (!isInstalled(program)) console.error(`${program} isn't installed, so its rows are left out.`)
  }
  const parts = PARTS.filter(({ needs }) => needs.some(isInstalled))
  if (parts.length === 0) throw new Error('There is no tool to compare with. Install one of these programs.')

  const setting = settingOf(folder, [...new Set(parts.flatMap(({ peers }) => peers))].filter(isInstalled))
  const rows: Row[] = []
  // Ctrl-C also ends the running benchmark. This process stays, to remove its files.
  process.on('SIGINT', () => {})
  const scratch = mkdtempSync(path.join(folder, 'paceline-bench-speed-'))
  try {
    for (const part of parts) rows.push(...(await measure(part, scratch, isQuick)))
  } finally {
    rmSync(scratch, { recursive: true, force: true, maxRetries: 5 })
  }

  const text = speedText(rows, setting)
  console.error(`\nThat took ${(process.uptime() / 60).toFixed(1)} minutes.\n`)
  console.log(isQuick ? `With --quick, these figures mean nothing.\n\n${text}` : text)

  if (!writes) return
  const readme = path.join(import.meta.dirname, 'README.md')
  writeFileSync(readme, withSpeedText(readFileSync(readme, 'utf8'), text))
  console.error('\nbench/speed/README.md has the new table. Check that the lines on speed in README.md still hold.')
}

let flags: Flags
try {
  flags = readFlags()
} catch (error) {
  console.error(`${(error as Error).message}\n\n${USAGE}`)
  process.exit(2)
}

try {
  await main(flags)
} catch (error) {
  console.error((error as Error).message)
  process.exitCode = 1
}
