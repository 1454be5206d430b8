/** The executable joins the scripts of pages at run time, so it needs their sources. */

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'

const src = path.resolve(import.meta.dirname ?? 'test/report', '../../src')

it('the executable has every module that a page imports', () => {
  const needed = new Set(globSync('report/page/**/*.ts', { cwd: src }))
  for (const file of needed) {
    const imports = readFileSync(path.join(src, file), 'utf8').matchAll(/^import \{[^}]*\} from '(\.[^']+)'/gm)
    for (const [, from = ''] of imports) needed.add(path.join(path.dirname(file), from))
  }

  const script = readFileSync(path.join(src, '../scripts/executable.js'), 'utf8')
  const packed = /PAGE_SOURCES = \[(.*?)\]/s.exec(script)?.[1]?.match(/[\w/.-]+/g) ?? []
  const isPacked = (file: string): boolean => packed.some((one) => `${file}/`.startsWith(`${one}/`))
  expect([...needed].filter((file) => !isPacked(file))).toEqual([])
})
