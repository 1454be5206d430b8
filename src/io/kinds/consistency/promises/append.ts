/** Every record that was appended with O_APPEND is in the file once, and whole. */

import type { Rule } from '../round.ts'
import { broken, held, isDone, overlap, pairsOf, type Reply, undecided, type Verdict } from '../verdict.ts'

const RECORDS = 8

export const append: Rule = {
  isRace: true,
  async play(round) {
    const first = round.contents('first')
    if ((await round.setUp(first)) === null) return
    const recordsOf = (participant: number) =>
      Array.from({ length: RECORDS }, (_, n) => round.contents(`seat ${participant} record ${n}`))
    const appends = await round.race((index) => ({ op: 'append', contents: recordsOf(index).join('') }))
    if (!appends.every(isDone)) return round.table.judge(undecided(appends))
    const last = await round.call(round.participants[0], { op: 'append', contents: round.contents('last') })
    if (!isDone(last)) return round.table.judge(undecided([last]))
    const [reads] = await round.until(
      () => Promise.all(round.participants.map((participant) => round.call(participant, { op: 'read' }))),
      (seen) => !seen.every(isDone) || judge(first, appends, last, seen).is !== 'undecided',
    )
    round.table.judge(judge(first, appends, last, reads))
  },
}

/** A wrong read may come from a cache. It only counts if all participants read the same, and it has the record that was appended last. */
function judge(first: string, appends: readonly Reply[], last: Reply, reads: readonly Reply[]): Verdict {
  const records = linesOf([first, ...appends.map(({ sent }) => sent), last.sent].join(''))
  const faults = reads.filter(isDone).map(({ contents = '' }) => faultOf(records, linesOf(contents)))
  if (faults.includes(null)) return held(pairsOf(appends).filter(overlap))
  const [read] = reads
  if (!read?.contents?.includes(last.sent) || reads.some(({ contents }) => contents !== read.contents))
    return undecided(reads)
  return broken(`after all writers had closed the file, ${faults[0]}`, [...appends, last, read])
}

function faultOf(records: readonly string[], lines: readonly string[]): string | null {
  const missing = records.filter((record) => !lines.includes(record)).length
  if (missing > 0) return `${missing} of ${records.length} acknowledged records were missing or torn`
  if (lines.some((line) => !records.includes(line))) return 'it had bytes that belong to no whole record'
  return lines.length > records.length ? 'an acknowledged record was doubled' : null
}

function linesOf(contents: string): string[] {
  return contents.split(/(?<=\n)/)
}
