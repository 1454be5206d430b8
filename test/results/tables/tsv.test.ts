/** Any text in a TSV file reaches its readers: CSV parsers, tools that split at tabs, and spreadsheets. */

import { describe, expect, it } from 'vitest'
import { nameReaderOf } from '../../../src/results/folder/migrations/layout.ts'
import { PERF_LOG_HEAD, type PerfRow, perfLine, perfRowReader } from '../../../src/results/tables/perf-log.ts'
import { textOfCell, tsvTable } from '../../../src/results/tables/tsv.ts'
import { EMPTY_SAMPLE } from '../../../src/work/results/rows.ts'
import { Prng } from '../../sim/prng.ts'

/** As in RFC 4180, but with tabs: a cell that begins with a quote ends at the next single quote. */
function readCsv(text: string): string[][] {
  const rows: string[][] = [[]]
  const cells = /(?:"((?:[^"]|"")*)"|([^\t\n]*))([\t\n])/gy
  for (const [, quoted, plain = '', end] of text.matchAll(cells)) {
    rows.at(-1)?.push(quoted?.replaceAll('""', '"') ?? plain)
    if (end === '\n') rows.push([])
  }
  return rows.slice(0, -1)
}

const pieces = ['"', '""', "'", '=', '+', '-', '@', '＝', 'SUM(A1:A9)', '\t', '\n', '\r\n', '\0', '\u2028', '\u0085']
const letters = ['a', ' ', ',', ';', '7', '.5', 'é', '😀', '\\', '|', '#', 'ü']

function anyText(prng: Prng): string {
  return Array.from({ length: prng.int(0, 6) }, () => prng.pick([...pieces, ...letters])).join('')
}

/**
 * The text that a cell contains: line breaks and control characters are replaced, because they would end the row for
 * some readers.
 */
const shown = (text: string) => text.replace(/[\p{Cc}\u2028\u2029]+/gu, ' ')

describe('texts in a TSV file', () => {
  const seeds = Array.from({ length: 500 }, (_, seed) => seed)

  it('are the same in every reader, and no spreadsheet calculates them', () => {
    for (const seed of seeds) {
      const prng = new Prng(seed)
      const written = Array.from({ length: 4 }, () => Array.from({ length: 3 }, () => anyText(prng)))
      const table = tsvTable(['a', 'b', 'c'], written)
      const expected = [['a', 'b', 'c'], ...written.map((row) => row.map(shown))]
      const split = table.slice(0, -1).split(/\r\n|[\n\v\f\r\u0085\u2028\u2029]/)
      expect(split, `seed ${seed}`).toHaveLength(expected.length)
      const raw = table.split('\n').slice(0, -1)
      expect(
        raw.map((line) => line.split('\t').map(textOfCell)),
        `seed ${seed}`,
      ).toEqual(expected)
      const cells = readCsv(table)
      const texts = cells.map((row) => row.map((cell) => cell.replace(/^'(?='*[=+\-@＝＋－＠])/, '')))
      expect(texts, `seed ${seed}`).toEqual(expected)
      for (const cell of cells.flat()) expect(cell, `seed ${seed}`).not.toMatch(/^[=+\-@＝＋－＠](?!\d+(\.\d+)?$)/)
    }
  })

  it('come back as stage names of the performance log', () => {
    for (const seed of seeds) {
      const name = anyText(new Prng(seed))
      const row = perfRowReader()(perfLine({ ...ROW, stage: name }).slice(0, -1))
      expect(row?.stage, `seed ${seed}`).toBe(shown(name))
    }
  })

  it.each([
    ['"quoted" reads', '"""quoted"" reads"'],
    ['=SUM(A1:A9)', "'=SUM(A1:A9)"],
    ["'=already", "''=already"],
    ['two\tcells', 'two cells'],
    ['4k reads, 70 %', '4k reads, 70 %'],
    ["it's fine", "it's fine"],
  ])('%j is written as %j', (text, cell) => {
    expect(tsvTable(['name'], [[text]])).toBe(`name\n${cell}\n`)
  })

  it('are read as they are from folders of format 1, which did not quote', () => {
    const old = perfLine({ ...ROW, stage: 'STAGE' })
      .slice(0, -1)
      .replace('STAGE', '"reads"')
    const stageIn = (head: string) => perfRowReader(PERF_LOG_HEAD, nameReaderOf({ format: 1 }, head))(old)?.stage
    // A log with today's first line was restored, so it has quotes.
    expect([stageIn('agent_id'), stageIn(PERF_LOG_HEAD.trimEnd())]).toEqual(['"reads"', 'reads'])
  })
})

const ROW: PerfRow = {
  ...EMPTY_SAMPLE,
  agent: 'alpha',
  at: 1_800_000_000_000,
  from: 0,
  second: 1,
  stage: '',
  sequence: 1,
}

describe('numbers in the performance log', () => {
  const read = perfRowReader()
  const line = perfLine({ ...ROW, stage: 'read' }).slice(0, -1)
  const column = PERF_LOG_HEAD.split('\t').indexOf('bytes')
  const withBytes = (cell: string) => read(line.split('\t').with(column, cell).join('\t'))

  it('are read exactly', () => {
    const prng = new Prng(1)
    const digits = (most: number) => Array.from({ length: prng.int(1, most) }, () => prng.int(0, 9)).join('')
    const cells = Array.from({ length: 5000 }, (_, at) => (at % 2 === 0 ? digits(20) : `${digits(14)}.${digits(6)}`))
    for (const cell of [...cells, '1e+21', '.5', '5.', '7\r']) expect(withBytes(cell)?.bytes, cell).toBe(Number(cell))
  })

  it.each(['-1', 'NaN', 'Infinity', '.', '1.2.3', '1,5', '1\t', '1\t2'])('%j spoils its row, and no other', (cell) => {
    expect(withBytes(cell)).toBeNull()
    expect(read(line)).not.toBeNull()
  })

  it('are refused if a cell is missing', () => {
    for (let end = 0; end <= line.lastIndexOf('\t'); end++) expect(read(line.slice(0, end))).toBeNull()
  })
})
