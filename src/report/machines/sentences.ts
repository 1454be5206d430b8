/** The sentences below the table of the machines. They say what the counters show, and change no verdict. Pure. */

import { formatMicroseconds, formatPercent, listed, plural } from '../../shared/format.ts'
import { FULL_SHARE, type ServerLimit } from './limits.ts'
import { KNOWN_SHARE_MIN } from './row-figures.ts'
import type { Delivery, MeasuredRow } from './rows.ts'
import type { ServerFigures } from './types.ts'

/** If the disks may have read more than this share of the data, the table says enough. */
const DELIVERED_SHARE_MAX = 0.5
/** Shares that differ by more than this are given as a range. */
const SHARE_GAP_MAX = 0.05
/** Of the sentences about missing servers. */
const MISSING_LINES_MAX = 3

/** Returns what was full or slow, which reads no disk delivered, and which servers are missing. */
export function sentencesOf(rows: readonly MeasuredRow[]): string[] {
  const where = (own: readonly MeasuredRow[]): string => (rows.length === 1 ? '' : ` in ${namesOf(own, rows)}`)
  return [
    ...limitSentences(rows, where),
    ...deliverySentences(rows),
    ...loopbackSentences(rows),
    ...missingSentences(rows, where),
  ]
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

/** One sentence for each kind of limit, with the figures of its worst case. */
function limitSentences(rows: readonly MeasuredRow[], where: Where): string[] {
  const found = rows.flatMap((row) => row.limits.map((limit) => ({ row, limit })))

  return [...Map.groupBy(found, ({ limit }) => limit.kind).values()].map((own) => {
    const { limit } = own.reduce((worst, one) => (one.limit.value > worst.limit.value ? one : worst))
    const rowsWithIt = own.filter((one) => placeOf(one.limit) === placeOf(limit)).map(({ row }) => row)
    const others = [...new Set(own.map((one) => placeOf(one.limit)))].filter((place) => place !== placeOf(limit))

    return [
      factOf(limit, where(rowsWithIt)),
      ...(others.length === 0 ? [] : [`The same goes for ${listed(others)}.`]),
      ...doubtsOf(limit, rowsWithIt),
    ].join(' ')
  })
}

function placeOf({ machine, device }: ServerLimit): string {
  return device === undefined ? machine : `${machine} ${device}`
}

function factOf(limit: ServerLimit, where: string): string {
  const { machine, device } = limit
  const share = formatPercent(limit.value)

  switch (limit.kind) {
    case 'link': {
      const gbps = Number(((8 * limit.speed) / 1e9).toPrecision(3))
      return `The link of ${machine} was full${where}: ${device} ${limit.direction} ${share} of ${gbps} Gb/s.`
    }
    case 'cpu':
      return `The CPU of ${machine} was full${where}: ${share} of ${plural(limit.cores, 'core')}.`
    case 'core':
      return `One core of ${machine} was full${where}, while the others were ${formatPercent(limit.others)} busy.`
    case 'disk': {
      const [own, usual] = [formatMicroseconds(limit.value), formatMicroseconds(limit.usualUs)]
      const equals = `${plural(limit.equals, 'disk')} with similar work took ${usual}`
      return `Disk ${device} of ${machine} was much slower than its equals${where}: it took ${own} for an operation, and ${equals}.`
    }
  }
}

/** Says what speaks against taking this limit for the bottleneck of these rows. */
function doubtsOf({ kind }: ServerLimit, rows: readonly MeasuredRow[]): string[] {
  if (rows.every(({ otherCause }) => otherCause === 'rate')) return ['The load still reached its fixed rate.']

  const isClientFull = ({ otherCause, figures: { clients } }: MeasuredRow): boolean =>
    otherCause === 'client' || Math.max(clients.cpu?.value ?? 0, clients.link?.value ?? 0) >= FULL_SHARE
  if (rows.some(isClientFull))
    return ["A client was at its limit too, so the counters can't tell what limited the load."]
  if (rows.some(({ limits }) => limits.some((other) => other.kind !== kind)))
    return ["It wasn't the only limit, so the counters can't tell what limited the load."]

  return kind === 'core' ? ['A thread that polls looks the same as one that has too much work.'] : []
}

/** Data that compresses or deduplicates needs fewer bytes from the disks, so it gets no sentence. */
function deliverySentences(rows: readonly MeasuredRow[]): string[] {
  const isUndelivered = (row: MeasuredRow): row is MeasuredRow & { delivery: Delivery } =>
    row.delivery !== null && row.delivery.data !== 'reducible' && row.delivery.shareAtMost < DELIVERED_SHARE_MAX
  const own = rows.filter(isUndelivered)
  if (own.length === 0) return []

  const shares = own.map(({ delivery }) => delivery.share)
  const [least, most] = [Math.min(...shares), Math.max(...shares)]
  const share = most - least > SHARE_GAP_MAX ? `${formatPercent(least)} to ${formatPercent(most)}` : formatPercent(most)
  const start = own.length === rows.filter(({ reads }) => reads).length ? 'These' : `In ${namesOf(own, rows)}, these`
  const unless = own.some(({ delivery }) => delivery.data === 'unknown')
    ? ', unless the data compresses or deduplicates'
    : ''
  return [
    `${start} servers' disks read ${share} of what the clients got. Caches or other servers delivered the rest${unless}.`,
  ]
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
