/** Picks the rows of one page of a listing. */

import type { Row } from './answers.ts'

const PAGE_ROWS = 1000

export interface Page {
  readonly rows: readonly Row[]
  readonly hasMore: boolean
}

export function pageOf(all: readonly Row[], query: URLSearchParams): Page {
  const firstOf = (...names: string[]): string => names.flatMap((name) => query.get(name) ?? [])[0] ?? ''
  const prefix = firstOf('prefix')
  const after = firstOf('continuation-token', 'marker', 'pageToken', 'key-marker', 'start-after', 'startOffset')

  const below = all.filter(({ key }) => key.startsWith(prefix) && key >= after)
  below.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
  const sorted = firstOf('delimiter') === '' ? below : withFolders(below, prefix)

  const markerAt = sorted.findIndex(({ key, id }) => key === after && id === firstOf('version-id-marker'))
  const rest = markerAt < 0 ? sorted.filter(({ key }) => key > after) : sorted.slice(markerAt + 1)
  const rows = rest.slice(0, Number(firstOf('max-keys', 'maxresults', 'maxResults') || PAGE_ROWS))
  return { rows, hasMore: rows.length < rest.length }
}

/** Replaces the rows in each folder with one row for that folder. */
function withFolders(sorted: readonly Row[], prefix: string): Row[] {
  const rows: Row[] = []
  for (const row of sorted) {
    const folder = row.key.slice(0, row.key.indexOf('/', prefix.length) + 1)
    if (folder === '') rows.push(row)
    else if (rows.at(-1)?.key !== folder) rows.push({ ...row, key: folder, isFolder: true })
  }
  return rows
}
