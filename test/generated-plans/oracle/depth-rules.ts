/** The storage never has more requests in flight than the rows say. */

import { isBucket } from '../case.ts'
import { type Finding, findingFor, type Run, type Span } from './evidence.ts'
import { type Scene, sum } from './scene.ts'

/** "x 8", "x 5-6 x 3 jobs", "x 4 (32 requests)". Of a range, it takes the upper end. */
const CELL = /(?:^| )x (?:\d+-)?(\d+)(?: x (?:\d+-)?(\d+) jobs?)?(?: \((\d+) requests\))?$/

/** Reads from the cells "size x depth" of all loads how many requests one agent can have in flight. A cell without a depth counts as 0. */
export function requestsIn(cells: readonly string[]): number {
  return sum(
    cells.map((cell) => {
      const [, depth = 0, jobs = 1, requests] = CELL.exec(cell) ?? []
      return Number(requests ?? Number(depth) * Number(jobs))
    }),
  )
}

/** Returns the most of these spans that overlap. One that begins when another one ends doesn't overlap with it. */
export function mostAtOnce(spans: readonly Pick<Span, 'from' | 'until'>[]): number {
  const changes = spans.flatMap(({ from, until }) => [
    { at: from, by: 1 },
    { at: until, by: -1 },
  ])
  let [open, most] = [0, 0]
  for (const { by } of changes.sort((a, b) => a.at - b.at || a.by - b.by)) {
    open += by
    most = Math.max(most, open)
  }
  return most
}

/** A gateway doesn't know who has asked, so its requests only count among those of all agents. */
export function judgeDepths({ iteration, workers, given, stage, entries }: Scene, { spans = [] }: Run): Finding[] {
  const { depthCells = [], sequence } = iteration
  // On a folder, the log has the time at which an operation of a fixed rate was due, and not when it was sent.
  const hasDueTimes = !isBucket(given.site) && [stage, ...entries].some(({ io_rate }) => io_rate !== undefined)
  if (depthCells.length === 0 || hasDueTimes) return []

  const ofEach = requestsIn(depthCells)
  const all = spans.filter((span) => span.iteration === sequence)
  const groups = [
    { who: 'all agents', own: all, allowed: ofEach * workers.length },
    ...workers.map((who) => ({ who, own: all.filter(({ agent }) => agent === who), allowed: ofEach })),
  ]
  const excesses = groups.flatMap(({ who, own, allowed }) => {
    const most = mostAtOnce(own)
    return most > allowed ? `${who} had ${most}, and the rows say ${depthCells.join(' and ')}` : []
  })
  return findingFor('more was in flight than the rows say', excesses)
}
