/** The sentences below the table of the machines. They say what its figures lack, and change no verdict. Pure. */

import { listed, plural } from '../../shared/format.ts'
import { KNOWN_SHARE_MIN } from './row-figures.ts'
import type { MeasuredRow } from './rows.ts'
import type { ServerFigures } from './types.ts'

/** Of the sentences about missing servers. */
const MISSING_LINES_MAX = 3

/** Returns which traffic and which servers the figures lack. */
export function sentencesOf(rows: readonly MeasuredRow[]): string[] {
  const where = (own: readonly MeasuredRow[]): string => (rows.length === 1 ? '' : ` in ${namesOf(own, rows)}`)
  return [...loopbackSentences(rows), ...missingSentences(rows, where)]
}

type Where = (rows: readonly MeasuredRow[]) => string

/** "get", if that means all rows of this name. Otherwise "get at depth 64". */
function namesOf(own: readonly MeasuredRow[], all: readonly MeasuredRow[]): string {
  const byName = Map.groupBy(all, ({ name }) => name)
  return listed(
    [...Map.groupBy(own, ({ name }) => name)].map(([name, rows]) => {
      const depths = rows.map(({ depth }) => depth).filter((depth) => depth !== '')
      const isAll = rows.length === byName.get(name)?.length || depths.length === 0
      return isAll ? name : `${name} at depth ${listed(depths)}`
    }),
  )
}

/** A client counts the interface that leads to its target, and a server all but loopback. So their figures seem to contradict each other. */
function loopbackSentences(rows: readonly MeasuredRow[]): string[] {
  const isLocal = rows.some(({ figures }) => figures.servers !== null && figures.clients.network?.device === 'lo')
  return isLocal ? ["A client used loopback, which the servers' network figures don't include."] : []
}

/** Rows that lack the same figures share a sentence. */
function missingSentences(rows: readonly MeasuredRow[], where: Where): string[] {
  const told = rows.flatMap((row) => {
    const { servers } = row.figures
    return servers === null ? [] : lacksOf(servers).map((lack) => ({ row, lack }))
  })

  const lines = [...Map.groupBy(told, ({ lack }) => JSON.stringify(lack)).values()].flatMap((own) =>
    own.slice(0, 1).map(({ lack: [what, so] }) => `${what}${where(own.map(({ row }) => row))}. ${so}.`),
  )
  const more = lines.length - MISSING_LINES_MAX
  return more <= 1
    ? lines
    : [...lines.slice(0, MISSING_LINES_MAX), `Other rows lack readings too, in ${plural(more, 'more case')}.`]
}

/** Returns which readings of the servers are missing, and what that means for the figures. Both texts lack their full stop. */
export function lacksOf(servers: ServerFigures): (readonly [what: string, so: string])[] {
  const { missing, isTooShort, cpu, diskReadBytesPerSecond } = servers
  const { lost = [], partly = [] } = Object.groupBy(missing, ({ knownShare }) =>
    knownShare < KNOWN_SHARE_MIN ? 'lost' : 'partly',
  )
  const names = (own: typeof missing): string =>
    `${listed(own.map(({ name }) => name))} ${own.length === 1 ? 'is' : 'are'}`

  const lacks: (readonly [string, string])[] = []
  if (lost.length > 0) {
    const time = lost.every(({ knownShare }) => knownShare === 0) ? '' : ' for most of the time'
    lacks.push([
      `${names(lost)} missing${time}`,
      "The servers' totals are unknown, and the other figures only cover what was read",
    ])
  }
  if (partly.length > 0) {
    lacks.push([
      `${names(partly)} missing for a part of the time`,
      'The figures are the means of the time that was read',
    ])
  }
  if (isTooShort) {
    lacks.push(['No reading of a server fits into the measured time', 'Its figures need a longer time'])
  } else if (lost.length === 0 && cpu !== null && diskReadBytesPerSecond === null) {
    lacks.push(["A server didn't report its disks", 'The totals of the disks are unknown'])
  }
  return lacks
}
