/** The catalogue of explanations fits the sources and the tests. */

import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { CATALOGUE } from './catalogue.ts'

const read = (file: string): string => readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')

it('each sentence of the catalogue is in its source file', () => {
  const missing = CATALOGUE.flatMap(({ sentence: [file, ...words] }) =>
    words.filter((one) => !read(`src/${file}`).includes(one)).map((one) => `src/${file}: ${one}`),
  )
  expect(missing).toEqual([])
})

it('each test that the catalogue names exists', () => {
  const proofs = CATALOGUE.flatMap(({ planted, lookAlike, taken = [] }) => [planted, lookAlike, ...taken])
  expect(proofs.filter(([file, words]) => !read(`test/${file}.test.ts`).includes(words))).toEqual([])
})
