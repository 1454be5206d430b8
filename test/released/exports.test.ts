/** The package exports exactly the names in the table of docs/reference/library.md. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { exportNames } from './export-names.ts'

const root = path.resolve(import.meta.dirname ?? 'test/released', '../..')
const read = (file: string): string => readFileSync(path.join(root, file), 'utf8')
const namesIn = (cell = ''): string[] => cell.match(/(?<=`)\w+(?=`)/g) ?? []

const rows = [...read('docs/reference/library.md').matchAll(/^\| `paceline(\/\w+)?` +\|.*?\|(.*?)\|(.*?)\|$/gm)].map(
  ([, folder = '', values, types]) => ({ entry: `.${folder}`, values: namesIn(values), types: namesIn(types) }),
)
const documented = Map.groupBy(rows, ({ entry }) => entry)
const sources: Record<string, string> = JSON.parse(read('deno.json')).exports

it('the package has the entry points of the table, and no others', () => {
  expect(Object.keys(sources).sort()).toEqual([...documented.keys()].sort())
})

it('Node gets the same entry points as Deno, compiled', () => {
  const compiled = Object.entries(sources).map(([entry, source]) => {
    const file = source.replace(/^\.\/src\/(.*)\.ts$/, './dist/$1')
    return [entry, { types: `${file}.d.ts`, default: `${file}.js` }]
  })
  expect(JSON.parse(read('package.json')).exports).toEqual(Object.fromEntries(compiled))
})

describe.each([...documented])('entry point %s', (entry, own) => {
  const file = sources[entry] ?? ''
  const values = own.flatMap(({ values }) => values)
  const all = [...values, ...own.flatMap(({ types }) => types)]

  it('exports the names of the table, and no others', async () => {
    expect(Object.keys(await import(path.join(root, file))).sort()).toEqual(values.toSorted())
    expect(exportNames(file, read)).toEqual(all.toSorted())
  })

  it('program.ts uses each of them', () => {
    const words = read('test/released/program.ts').match(/\w+/g)
    expect(words).toEqual(expect.arrayContaining(all))
  })
})
