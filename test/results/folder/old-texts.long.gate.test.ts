/** Results of format 11 have the private texts of their plan. The sample has "m4rk" in each of them. */

import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { shownPlan } from '../../../src/plan/shown.ts'
import { sha256 } from '../../../src/shared/sha256.ts'
import { contains } from '../marks.ts'

const sample = fileURLToPath(new URL('../../released/private-texts-11/', import.meta.url))
const main = fileURLToPath(new URL('../../../bin/paceline.js', import.meta.url))
const plan = readFileSync(path.join(sample, 'plan.yaml'), 'utf8')

/** The hash of the whole plan would confirm a guessed text, and so would its beginning. */
function expectNothingPrivate(all: string): void {
  expect(contains(Buffer.from(all), 'm4rk')).toBe(false)
  expect(contains(Buffer.from(all), sha256(plan).slice(0, 8))).toBe(false)
}

/** Runs `paceline report` beside a copy of the sample in `run`, and returns what it has printed and written to the file `page`. */
async function reportOf(words: string, page: string, removed?: string): Promise<string> {
  const cwd = mkdtempSync(path.join(tmpdir(), 'paceline-old-texts-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  cpSync(sample, path.join(cwd, 'run'), { recursive: true })
  cpSync(path.join(sample, '../formats/11/loads'), path.join(cwd, 'other'), { recursive: true })
  if (removed !== undefined) rmSync(path.join(cwd, 'run', removed))

  // The sample has failed, so some of these commands do too.
  const printed = await new Promise<string>((resolve) => {
    execFile(process.execPath, [main, 'report', ...words.split(' ')], { cwd }, (_, out, err) => resolve(out + err))
  })
  return printed + (page === '' ? '' : readFileSync(path.join(cwd, page), 'utf8'))
}

it.each([
  ['run', 'run/report.html', 'restart the server'],
  ['run --json', '', 'ended with exit code 1'],
  ['run --window 0s..1s', '', 'faults'],
  ['--compare run other --out page.html', 'page.html', 'private 1'],
  ['--record run --out page.html', 'page.html', 'restart the server'],
  ['--record run --json', 'record.json', 'faults'],
])('report %s shows none of them', async (words, page, shown) => {
  const all = await reportOf(words, page)
  expect(all).toContain(shown)
  expectNothingPrivate(all)
})

it('the hash that is shown is that of the shown plan, and the stored one is that of the whole plan', async () => {
  expect(JSON.parse(readFileSync(path.join(sample, 'summary.json'), 'utf8')).hash).toBe(sha256(plan))
  expect(await reportOf('run --json', '')).toContain(`"hash": "${sha256(shownPlan(plan))}"`)
})

it('a damaged folder shows its stored verdict, and none of them', async () => {
  const all = await reportOf('run', 'run/report.html', 'observed.jsonl')
  expect(all).toMatch(/^\S* ?FAILED.*as stored; the folder is UNFINISHED/m)
  expectNothingPrivate(all)
})

it('a page that is made without the stored summary shows none of them', async () => {
  const all = await reportOf('run', 'run/report.html', 'summary.json')
  expect(all).toContain('restart the server')
  expectNothingPrivate(all)
})

it('a page that is made without the plan shows no command line', async () => {
  const all = await reportOf('run', 'run/report.html', 'plan.yaml')
  expect(all).toContain('plan.yaml is missing')
  expectNothingPrivate(all)
})
