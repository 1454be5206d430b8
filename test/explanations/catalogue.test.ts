/** The catalogue of explanations fits the sources and the tests. */

import { globSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { CATALOGUE, NO_EXPLANATIONS } from './catalogue.ts'

const root = new URL('../..', import.meta.url)
const read = (file: string): string => readFileSync(new URL(file, root), 'utf8')

const SETTING = '(--)?(concurrency|depth|jobs|io.rate|rate|agents|hosts|threads|lanes|step)'

/** The usual words of such sentences. A sentence in other words slips through, and must be added by hand. */
const SIGNS = [
  '(was|is|are|were) the (limit|bottleneck)',
  'limited by|(at|to) its limit|saturated|short of CPU|starved(?![)}])|ends there(?!,)|held [\\w ]*(back|up)',
  '(link|CPUs?|core|disk)\\b[^.]* (is|was|are|were) full',
  'storage (has room|may have more|can.t feed|did not feed)|may (help|reach more|be faster)|more load mostly',
  `(raise|lower|reduce|increase) (the |their |its )?${SETTING}(?! is)`,
  `(use|add|start|over|with|try) (\\w+ or )?(more|fewer|a higher|a lower) ${SETTING}`,
  'add hosts|set threads|use one lane',
].map((sign) => new RegExp(`\\b(${sign})\\b`, 'i'))

/** Comments, and what only the manual says. */
const NO_SENTENCE = /^\s*(\/\/|\/?\*|when:|claim:)/

function isExplanation(line: string): boolean {
  const quoted = /['"`].*['"`]/.exec(line)?.[0] ?? ''
  return !NO_SENTENCE.test(line) && SIGNS.some((sign) => sign.test(quoted))
}

const LISTED = [...CATALOGUE.map(({ sentence }) => sentence), ...NO_EXPLANATIONS]

it('each sentence of the catalogue is in its source file', () => {
  const missing = LISTED.flatMap(([file, ...words]) =>
    words.filter((one) => !read(`src/${file}`).includes(one)).map((one) => `src/${file}: ${one}`),
  )
  expect(missing).toEqual([])
})

it('each test that the catalogue names exists', () => {
  const proofs = CATALOGUE.flatMap(({ planted, lookAlike, taken = [] }) => [planted, lookAlike, ...taken])
  const pathOf = (file: string): string => (/\.(c|ts)$/.test(file) ? `test/${file}` : `test/${file}.test.ts`)

  expect(proofs.filter(([file, words]) => !read(pathOf(file)).includes(words))).toEqual([])
})

it('each sentence of the sources that names a bottleneck or advises another load is in the catalogue', () => {
  const unlisted = globSync('src/**/*.ts', { cwd: root }).flatMap((file) => {
    const known = LISTED.flatMap(([own, ...words]) => (`src/${own}` === file ? words : []))
    const lines = read(file).split('\n').filter(isExplanation)
    return lines.filter((line) => !known.some((words) => line.includes(words))).map((line) => `${file}: ${line.trim()}`)
  })
  expect(unlisted).toEqual([])
})

it.each([
  ["text: 'The network was the bottleneck',", true],
  ["advice: 'Try a higher --depth',", true],
  ["const advice = 'Use fewer jobs'", true],
  ["// 'Raise concurrency' would be wrong here.", false],
  ["text: 'Only 4 of 8 ops/s were reached',", false],
])('the search of the sources takes %s for an explanation: %s', (line, expected) => {
  expect(isExplanation(line)).toBe(expected)
})
