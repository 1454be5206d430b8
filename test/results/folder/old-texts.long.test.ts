/** Results of format 11 have the private texts of their plan. The sample has "m4rk" in each of them. */

import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { contains } from '../marks.ts'

const sample = fileURLToPath(new URL('../../released/private-texts-11/', import.meta.url))
const main = fileURLToPath(new URL('../../../bin/paceline.js', import.meta.url))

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
  ['--compare run other --out page.html', 'page.html', 'text #'],
  ['--record run --out page.html', 'page.html', 'restart the server'],
  ['--record run --json', 'record.json', 'faults'],
])('report %s shows none of them', async (words, page, shown) => {
  const all = await reportOf(words, page)
  expect(all).toContain(shown)
  expect(contains(Buffer.from(all), 'm4rk')).toBe(false)
})

it('a page that is made without the stored summary shows none of them', async () => {
  const all = await reportOf('run', 'run/report.html', 'summary.json')
  expect(all).toContain('restart the server')
  expect(contains(Buffer.from(all), 'm4rk')).toBe(false)
})

it('a page that is made without the plan shows no command line', async () => {
  const all = await reportOf('run', 'run/report.html', 'plan.yaml')
  expect(all).toContain('plan.yaml is missing')
  expect(contains(Buffer.from(all), 'm4rk')).toBe(false)
})
