/** The manual can be read in an editor. */

import { readdirSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { MAX_WIDTH, markdownTable, titledLists } from '../../docs/sections/table.ts'
import { pages, read, root } from './pages.ts'

const benchPages = readdirSync(path.join(root, 'bench'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => `bench/${name}`)

it.each([...pages, ...benchPages])(`%s has no line wider than ${MAX_WIDTH} columns`, (page) => {
  const lines = read(page).split('\n')
  expect(lines.filter((line) => line.length > MAX_WIDTH)).toEqual([])
})

it('a table that is too wide becomes a list', () => {
  const table = (...rows: string[][]): string[] => markdownTable(['a', 'b', 'c'], rows).split('\n')
  const [x, y] = ['x'.repeat(100), 'y'.repeat(100)]
  expect(table(['four', '|', ''])).toEqual(['| a    | b   | c   |', '| ---- | --- | --- |', '| four | \\|  |     |'])
  expect(table(['key', 'text', `${x} ${y}`])).toEqual([`- key (text): ${x}`, `  ${y}`])
})

it('rows of one list are joined only if they say the same', () => {
  const row = (title: string, ...cells: string[]) => ({ title, cells })
  const rows = [row('A', 'a', 's', 'x'), row('B', 'b', 's', 'x'), row('A', 'c', 'ms', 'x'), row('A', 'd', 's', 'x')]
  expect(titledLists(rows)).toBe('A:\n\n- a, d (s): x\n- c (ms): x\n\nB:\n\n- b (s): x\n')
})
