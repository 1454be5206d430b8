/**
 * npm run lab -- sim-bugs: puts a small bug into a copy of the core. The tests must find each one.
 * `--one-in 4 --turn N` tries every fourth bug; N chooses which.
 */

import { spawn } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { type ChangedFile, plant, root } from '../planted-bugs.ts'
import { CORE_BUGS, finderOf, type Mutation } from './mutation.ts'
import { mutations } from './mutations.ts'

export interface Verdict {
  /** The seed or scenario that found it; null if none did. */
  readonly by: string | null
  /** The first lines of the failure. */
  readonly text: string
  readonly ms: number
}

export { root }

/**
 * Applies `mutation` to a copy of the core and runs the simulator until a history fails, or runs the test that finds it. Null:
 * runs the unchanged core.
 */
export async function hunt(mutation: Mutation | null, runs: number, workers: number): Promise<Verdict> {
  const parts = ['src/barrier', 'src/mesh', 'test/sim', 'test/barrier']
  return await inCopy(parts, mutation === null ? [] : plant(mutation, CORE_BUGS), async (folder) => {
    const started = performance.now()
    const finder = mutation && finderOf(mutation)
    if (finder !== null) {
      const { hasFailed, text } = await runTest(folder, finder.file, finder.test)
      return {
        by: hasFailed ? (mutation?.story ?? path.basename(finder.file)) : null,
        text,
        ms: performance.now() - started,
      }
    }
    const { code, text } = await simulate(folder, mutation, runs, workers)
    const ms = performance.now() - started
    const seed = /FAILED \w+ seed=(\d+)/.exec(text)?.[1]
    if ((code === 0) !== (seed === undefined)) throw new Error(`The simulator itself failed (exit ${code}):\n${text}`)
    const by = seed === undefined ? null : `seed ${seed}`
    return { by, text: text.slice(Math.max(0, text.indexOf('FAILED'))), ms }
  })
}

/** Calls `use` with a folder that has copies of these parts of the repository, and the `changed` files. */
export async function inCopy<T>(
  parts: readonly string[],
  changed: readonly ChangedFile[],
  use: (folder: string) => Promise<T>,
): Promise<T> {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-mutation-'))
  try {
    for (const part of ['package.json', ...parts]) {
      cpSync(path.join(root, part), path.join(folder, part), { recursive: true })
    }
    symlinkSync(path.join(root, 'node_modules'), path.join(folder, 'node_modules'))
    for (const { file, text } of changed) writeFileSync(path.join(folder, file), text)
    return await use(folder)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

interface Played {
  readonly code: number | null
  readonly text: string
}

/** Only a test that fails has found something. These tests end by simulated time, so they get no timeout that a busy machine could exceed. */
async function runTest(folder: string, file: string, name: string): Promise<{ hasFailed: boolean; text: string }> {
  const vitest = path.join(root, 'node_modules/vitest/vitest.mjs')
  const report = path.join(folder, 'report.json')
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`]
  const { code, text } = await run(
    [vitest, 'run', file, '--bail=1', '--testTimeout=0', ...reporters, '-t', name],
    folder,
  )
  const hasFailed = existsSync(report) && JSON.parse(readFileSync(report, 'utf8')).numFailedTests > 0
  if (code !== 0 && !hasFailed) throw new Error(`Vitest itself failed on ${file} (exit ${code}):\n${text}`)
  return { hasFailed, text }
}

function simulate(folder: string, mutation: Mutation | null, runs: number, workers: number): Promise<Played> {
  const args = [
    path.join(folder, 'test/sim/main.ts'),
    '--from',
    `${mutation?.from ?? 1}`,
    '--runs',
    `${runs}`,
    '--workers',
    `${workers}`,
    ...(mutation?.inGroups === true ? ['--groups'] : []),
    ...(mutation?.withRestarts === true ? ['--restarts'] : []),
    ...(mutation?.withEditions === true ? ['--editions'] : []),
    ...(mutation?.withEnds === true ? ['--ends'] : []),
    ...(mutation?.withPaths === true ? ['--paths'] : []),
    ...(mutation?.withSilences === true ? ['--silences'] : []),
  ]
  return run(args, folder)
}

export function run(args: readonly string[], folder: string): Promise<Played> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, args, { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] })
    let text = ''
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8')
      stream.on('data', (chunk: string) => {
        text += chunk
      })
    }
    child.on('error', reject)
    child.on('close', (code) => resolve({ code, text }))
  })
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      runs: { type: 'string', default: '20000' },
      workers: { type: 'string', default: '2' },
      only: { type: 'string', default: '' },
      'one-in': { type: 'string', default: '1' },
      turn: { type: 'string', default: '0' },
    },
  })
  const started = performance.now()
  const isInTurn = (at: number): boolean => (at + Number(values.turn)) % Number(values['one-in']) === 0
  const chosen = mutations.filter(({ name }, at) => name.includes(values.only) && isInTurn(at))
  if (chosen.length === 0) throw new Error('These flags choose no mutation')
  let missed = 0
  for (const mutation of chosen) {
    const { by, text, ms } = await hunt(mutation, Number(values.runs), Number(values.workers))
    if (by === null) missed += 1
    const what = (text.split('\n')[1] ?? '').trim().slice(0, 140)
    const found = (by ?? 'NOT FOUND').padEnd(11)
    process.stdout.write(`${found}  ${(ms / 1000).toFixed(1).padStart(5)} s  ${mutation.name}\n`)
    if (by?.startsWith('seed')) process.stdout.write(`                        ${what}\n`)
  }
  process.stdout.write(
    `${chosen.length - missed} of ${chosen.length} mutations found in ${((performance.now() - started) / 1000).toFixed(0)} s\n`,
  )
  process.exitCode = missed === 0 ? 0 : 1
}

if (process.argv[1] === import.meta.filename) await main()
