/**
 * npm run lab -- model: checks the models with spin in several settings, and with each of the planted bugs. Exit code 1 if the model
 * fails or a bug isn't found. Without spin or a C compiler it says so, and passes unless CI=true. `--long` adds larger settings.
 * Each `--only TEXT` chooses the settings and bugs whose names contain that text.
 */

import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { root } from '../planted-bugs.ts'
import { checkPlace, modelOf } from './places.ts'
import { lies, longLies, longSettings, type Setting, settings } from './settings.ts'

interface Outcome {
  readonly name: string
  readonly ok: boolean
  readonly text: string
}

interface Job {
  readonly name: string
  readonly setting: Setting
  /** A define that adds a bug to the model. An assertion must then fail. */
  readonly lie: string | null
}

function present(command: string): boolean {
  try {
    execFileSync(command, [command === 'spin' ? '-V' : '--version'], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}

function run(command: string, args: readonly string[], cwd: string): Promise<{ code: number | null; text: string }> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] })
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

async function mustRun(command: string, args: readonly string[], cwd: string): Promise<string> {
  const { code, text } = await run(command, args, cwd)
  if (code !== 0) throw new Error(`${command} ${args.join(' ')} failed (exit ${code}):\n${text.slice(0, 2000)}`)
  return text
}

async function check({ name, setting, lie }: Job): Promise<Outcome> {
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-model-'))
  const started = performance.now()
  try {
    const model = path.join(root, modelOf(setting))
    const defines = Object.entries(setting.defines).map(([key, value]) => `-D${key}=${value}`)
    await mustRun('spin', ['-a', ...defines, ...(lie === null ? [] : [`-D${lie}`]), model], folder)
    const mode = [...(setting.bits === undefined ? [] : ['-DBITSTATE']), ...(setting.hasLongPaths ? ['-DBFS'] : [])]
    // Bugs are found, and groups and restarts are searched, within seconds: optimising the search isn't worth the compile time.
    const isSmall =
      lie !== null || 'FOUNDERS' in setting.defines || 'CUT_OFF' in setting.defines || setting.defines.RESTARTS === 1
    const speed = isSmall ? '-O0' : '-O2'
    await mustRun('cc', [speed, '-w', '-DSAFETY', '-DNOCLAIM', ...mode, '-o', 'pan', 'pan.c'], folder)
    // -E: a peer without a possible step isn't an error; -m: deeper than any path; -w: size of the hash table, 2^w.
    const text = await mustRun('./pan', ['-E', '-n', '-m10000', `-w${setting.bits ?? 25}`], folder)
    return judge(name, lie, text, (performance.now() - started) / 1000)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

function judge(name: string, lie: string | null, text: string, seconds: number): Outcome {
  const errors = /errors: (\d+)/.exec(text)?.[1]
  if (errors === undefined) throw new Error(`spin said nothing about ${name}:\n${text.slice(0, 2000)}`)
  if (text.includes('max search depth too small')) throw new Error(`${name}: paths are deeper than -m allows`)
  const states = Number(/(\d+(?:\.\d+)?(?:e\+\d+)?) states, stored/.exec(text)?.[1] ?? 0)
  const what = /assertion violated (.*) \(at depth (\d+)\)/.exec(text)
  // Bits of the table per visited state. Spin treats values above 100 as nearly complete; below 10 the search is
  // partial.
  const factor = /hash factor: (\d+(?:\.\d+)?)/.exec(text)?.[1]
  const share = factor === undefined ? '' : `, hash factor ${Number(factor).toFixed(1)}`
  const tail = `${states} states${share}, ${seconds.toFixed(1)} s`
  const found = what === null ? '' : `, ${what[1]} after ${what[2]} steps`
  if (lie !== null)
    return { name, ok: what !== null, text: `${what === null ? 'NOT FOUND' : 'found'}: ${tail}${found}` }
  return { name, ok: errors === '0', text: `${errors === '0' ? 'holds' : 'FAILS'}: ${tail}${found}` }
}

/** Two at a time: there are two cores, and a search takes up to 2 GB. */
async function checkAll(jobs: readonly Job[]): Promise<boolean> {
  const waiting = [...jobs]
  let ok = true
  const lane = async () => {
    for (let job = waiting.shift(); job !== undefined; job = waiting.shift()) {
      const outcome = await check(job)
      ok = ok && outcome.ok
      process.stdout.write(`${outcome.name.padEnd(60)} ${outcome.text}\n`)
    }
  }
  await Promise.all([lane(), lane()])
  return ok
}

async function main(): Promise<void> {
  const started = performance.now()
  const { values } = parseArgs({
    options: { long: { type: 'boolean', default: false }, only: { type: 'string', multiple: true, default: [''] } },
  })
  const missing = ['spin', 'cc'].filter((command) => !present(command))
  if (missing.length > 0) {
    process.stdout.write(`Skipped: ${missing.join(' and ')} not found (Debian: apt-get install spin gcc libc6-dev)\n`)
    if (process.env.CI === 'true') process.exitCode = 1
    return
  }
  const jobs: Job[] = [...settings, ...(values.long ? longSettings : [])].map((setting) => {
    return { name: setting.name, setting, lie: null }
  })
  for (const lie of [...lies, ...(values.long ? longLies : [])]) {
    checkPlace(lie)
    jobs.push({ name: `bug: ${lie.name}`, setting: lie.setting, lie: lie.define })
  }

  const unknown = values.only.find((text) => !jobs.some(({ name }) => name.includes(text)))
  if (unknown !== undefined) throw new Error(`--only: no setting or bug has "${unknown}" in its name`)

  const ok = await checkAll(jobs.filter(({ name }) => values.only.some((text) => name.includes(text))))
  const verdict = ok ? 'The model holds, and every planted bug is found' : 'The model fails, or misses a planted bug'
  process.stdout.write(`${verdict} (${((performance.now() - started) / 1000).toFixed(0)} s)\n`)
  process.exitCode = ok ? 0 : 1
}

await main()
