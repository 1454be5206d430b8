import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { NameSample } from '../../../../src/io/engine/listings/name-sample.ts'
import { SharedWalks } from '../../../../src/io/lanes/shared-walk.ts'
import { FileStore } from '../../../../src/io/stores/file.ts'
import { Folders } from '../../../../src/io/stores/folders.ts'
import { allowing, onCleanup, tempFolder } from '../../helpers.ts'
import { listFiles, namesIn } from '../list-files.ts'

function sampleOf(numbers: readonly number[], most: number): { names: string[]; mostBytes: number } {
  const sample = new NameSample(most, 1)
  let mostBytes = 0
  for (const number of numbers) {
    sample.add(`näme-${number}`, 0, number)
    mostBytes = Math.max(mostBytes, sample.bytes)
  }

  const listing = sample.finish(['null://x/'], true, () => {})
  const names = namesIn(listing)
  expect(names).toEqual([...new Float64Array(listing.sizes)].map((size) => `näme-${size}`))
  return { names, mostBytes }
}

it('keeps an even sample of a long listing, which is the same in any order', () => {
  const numbers = Array.from({ length: 400_000 }, (_, at) => at)
  const { names, mostBytes } = sampleOf(numbers, 4000)

  expect(mostBytes).toBeLessThan(4000 * 100)
  expect(new Set(names).size).toBe(4000)
  expect(new Set(names.map((name) => name.slice(0, -3))).size).toBeGreaterThan(396)
  expect(sampleOf(numbers.toReversed(), 4000).names).toEqual(names.toSorted())
})

it('a listing ends when the lanes that share it stop using it', async () => {
  const walks = new SharedWalks()
  const over = Promise.withResolvers<void>()
  await walks.next('folder', async function* () {
    try {
      yield ['a']
      yield ['b']
    } finally {
      over.resolve()
    }
  })
  walks[Symbol.dispose]()
  await over.promise
})

it.each([
  ['**', ['.hidden', 'a', 'd1/b', 'd1/e/c', 'x/d'], 7],
  ['*', ['.hidden', 'a'], 3],
  ['d?/b', ['d1/b'], 5],
])('%s leaves out the files of the validation, and reads no folder that cannot match', async (pattern, names, seen) => {
  const folder = tempFolder()
  for (const dir of ['d1', 'd1/e', 'x']) mkdirSync(`${folder}/${dir}`)
  for (const file of ['a', '.hidden', '.paceline-in-use', 'd1/b', 'd1/.paceline-in-use-0a1b', 'd1/e/c', 'x/d']) {
    writeFileSync(`${folder}/${file}`, '')
  }

  expect(await listFiles(folder, pattern)).toEqual({ names, seen })
})

it.each([
  ['a', 'nothing'],
  ['b', 'nothing'],
  ['a', 'a file'],
  ['b', 'a file'],
])('lists all other files if another agent replaces the subfolder %s by %s meanwhile', (gone, by) => {
  const folder = tempFolder()
  for (const dir of ['a', 'b']) mkdirSync(`${folder}/${dir}`)
  for (const file of ['top', 'a/file', 'b/file']) writeFileSync(`${folder}/${file}`, '')
  const folders = new Folders(allowing(folder), 8)
  onCleanup(() => folders.close())
  const found: string[] = []
  for (const batch of new FileStore(`file://${folder}/`, folders).walk('')) {
    found.push(...batch)
    rmSync(`${folder}/${gone}`, { recursive: true, force: true })
    if (by === 'a file') writeFileSync(`${folder}/${gone}`, '')
  }
  expect(found).toEqual(['top', gone === 'a' ? 'b/file' : 'a/file'])
})

it('answers later stages only as far as their names fit in the spare memory', async () => {
  const folder = tempFolder()
  writeFileSync(`${folder}/${'a'.repeat(200)}`, '')

  const { names, seen } = await listFiles(folder, '*', { count: 5, spareBytes: 500 })
  expect([names.length, seen]).toEqual([1 + 2, 1])
})

it.each([100, 5000])(
  'gives a name one position, whichever endpoints show it in whichever order (at most %i)',
  (most) => {
    const paths = Array.from({ length: 3000 }, (_, number) => `name-${number}`)
    const listingOf = (bases: readonly string[], all: readonly string[]) => {
      const sample = new NameSample(most, 1, true)
      for (const base of bases.keys()) for (const path of all) sample.add(path, base, -1)
      const listing = sample.finish(bases, false, () => {})
      expect(sample.found).toBe(paths.length)
      return listing
    }

    const ofThree = listingOf(['null://a/', 'null://b/', 'null://c/'], paths.toReversed())
    expect(namesIn(ofThree)).toEqual(namesIn(listingOf(['null://a/'], paths)))
    expect(ofThree.count).toBe(Math.min(most, paths.length))
    expect(new Set(new Uint16Array(ofThree.baseOf)).size).toBe(3)
  },
)
