/** The manual can be read in an editor, and the README leads to all of it. */

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { MAX_WIDTH, markdownTable } from '../../docs/sections/table.ts'
import { pages, root } from './pages.ts'

const read = (page: string): string => readFileSync(path.join(root, page), 'utf8')
const benchPages = readdirSync(path.join(root, 'bench'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => `bench/${name}`)

it.each([...pages, ...benchPages])(`%s has no line wider than ${MAX_WIDTH} columns`, (page) => {
  const lines = read(page).split('\n')
  expect(lines.filter((line) => line.length > MAX_WIDTH)).toEqual([])
})

it('the README links to every page', () => {
  const readme = read('README.md')
  expect(pages.filter((page) => page !== 'README.md' && !readme.includes(`](${page})`))).toEqual([])
})

it('a table that is too wide becomes a list', () => {
  const table = (...rows: string[][]): string[] => markdownTable(['a', 'b', 'c'], rows).split('\n')
  const [x, y] = ['x'.repeat(100), 'y'.repeat(100)]
  expect(table(['four', '|', ''])).toEqual(['| a    | b   | c   |', '| ---- | --- | --- |', '| four | \\|  |     |'])
  expect(table(['key', 'text', `${x} ${y}`])).toEqual([`- key (text): ${x}`, `  ${y}`])
})
