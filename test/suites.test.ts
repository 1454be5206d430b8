/** The names of suites follow the rules of suites.ts. */

import { globSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { read, root } from './docs/pages.ts'
import { allSuites, hasMark, KINDS, kindOf, MARKS, marksOf } from './suites.ts'

describe('suites', () => {
  it('only have known marks, and at most one kind', () => {
    const isKnown = (file: string) => marksOf(file).every((mark) => MARKS.some((known) => known === mark))
    const hasOneKind = (file: string) => KINDS.filter((kind) => hasMark(file, kind)).length <= 1
    expect(allSuites().filter((file) => !isKnown(file) || !hasOneKind(file))).toEqual([])
  })

  it('have the mark `mocks` if they mock a module, because no other project can', () => {
    const mocking = allSuites().filter((file) => /\bvi\.(mock|doMock)\(/.test(read(file)))
    expect(mocking).toEqual(allSuites().filter((file) => kindOf(file) === 'mocks'))
  })

  it('exist wherever a comment or a page names them', () => {
    const suites = [...allSuites(), ...globSync('examples/*.test.ts', { cwd: root })]
    const exists = (name: string) => suites.some((file) => `/${file}`.endsWith(`/${name}`))
    const texts = globSync('{*.md,{src,test,bench,docs,scripts,.ci}/**/*.{md,ts}}', { cwd: root })
    const missing = texts
      .filter((file) => !/^test\/(ci\/|planted-bugs)/.test(file))
      .flatMap((file) =>
        (read(file).match(/(?<![\w.*/{}-])\w[\w./-]*\.test\.ts/g) ?? []).map((name) => ({ file, name })),
      )
    expect(missing.filter(({ name }) => !exists(name))).toEqual([])
  })
})
