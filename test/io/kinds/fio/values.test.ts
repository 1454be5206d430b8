import { describe, expect, it } from 'vitest'
import { filesOf } from '../../../../src/io/kinds/fio/paths.ts'
import { readJobFile } from '../../../../src/work/kinds/fio/job-file.ts'
import { msIn, numberIn, numbersOf } from '../../../../src/work/kinds/fio/values.ts'

// The expected values are those that fio 3.33 prints with --parse-only --debug=parse.
describe("fio's values", () => {
  it.each([
    ['4k', 4096, 4000],
    ['4KB', 4096, 4000],
    ['4Ki', 4096, 4000],
    ['4KiB', 4000, 4096],
    ['4k/s', 4096, 4000],
    ['4b', 4, 4],
    ['010', 10, 10],
    ['0x10', 16, 16],
  ])('reads %s as %i, and as %i with kb_base=1000', (text, usual, swapped) => {
    expect([numberIn(text), numberIn(text, '1000')]).toEqual([usual, swapped])
  })

  it.each(['', '50%', '1.5k', '4k-8k', '(4*1024)'])('leaves "%s" to fio', (text) => {
    expect(numberIn(text)).toBeNull()
  })

  it.each([
    ['60', 60_000],
    ['2M', 120_000],
    ['5 m', 300_000],
    ['5msec', 5],
    ['1.5m', 1000],
    ['2min', null],
  ])('reads the time %s as %s ms', (text, ms) => {
    expect(msIn(text)).toBe(ms)
  })

  it('applies kb_base to its whole section, but not to the options from [global]', () => {
    const sections = readJobFile('[global]\nsize=4k\n[a]\nkb_base=1000\n[b]\nsize=4k\nkb_base=1000\n[c]\nsize=1MiB\n')
    expect(sections.map((section) => filesOf(section, '/data').bytes)).toEqual([4096, 4000, 1_000_000])
  })

  it('takes the last value of a list for the remaining directions', () => {
    const sections = readJobFile('[a]\nrate=1k\n[b]\nrate=,2k\n[c]\nrate=1k,\n')
    expect(sections.map((section) => numbersOf(section, 'rate'))).toEqual([
      [1024, 1024, 1024],
      [null, 2048, 2048],
      [1024, null, null],
    ])
  })
})
