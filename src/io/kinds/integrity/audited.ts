/** Says which objects of a writer are lost, corrupt, diverged or unchecked, from the reads of the audit and of the load. Pure. */

import type { AuditNote } from '../../../work/kinds/integrity/audit-topic.ts'
import type { Wrong } from '../../../work/kinds/integrity/data.ts'
import {
  type Audited,
  EXAMPLES_MAX,
  type Finding,
  type Ledger,
  type LostWrites,
} from '../../../work/kinds/integrity/data.ts'
import { folderOf } from '../../../work/kinds/integrity/folder.ts'
import {
  findingOf,
  findingWithDetail,
  type Item,
  type Kind,
  loadFindings,
  unaudited,
  type View,
  verdictOf,
} from '../../../work/kinds/integrity/load-findings.ts'
import { withDeviceOffset } from './device-regions.ts'
import type { LaneTimes } from './lane-times.ts'

/** What an auditor knows besides its own reads. */
export interface Evidence {
  /** Ledgers of agents that may have read damaged or missing objects during the load. */
  readonly readers: readonly Ledger[]
  /** What the run's own audits have found. Only in `verify`, and if the auditor has restarted. */
  readonly audits?: readonly AuditNote[]
  /** Asked if no object of a writer exists. If it names a cause other than a loss, the objects count as unchecked. */
  readonly excuse: (ledger: Ledger) => string | null
  /** When this agent heard of each write of a lane. Missing in `verify`, which didn't watch the load. */
  readonly timesOf?: (ledger: Ledger, lane: number) => LaneTimes | undefined
  /** The writer's own times of those writes. They take the place of `timesOf` in `verify` and after a restart. */
  readonly writtenOf?: Evidence['timesOf']
}

export interface AuditResult {
  readonly audited: Audited
  /** The objects that a cleanup must leave, by name. */
  readonly evidence: ReadonlyMap<string, Finding>
}

/** An object that isn't known to be right. Unless `isWrongInAudit`, it is unchecked, or only the load or an earlier audit found it wrong. */
interface Judged {
  readonly item: Item
  readonly finding: Finding
  readonly isWrongInAudit: boolean
}

/**
 * Returns a sentence that suspects separate storage on each host behind one address, if the writer has found its own objects, and there are
 * `readers`, but none has ever found one. Null otherwise. It explains why all objects of a writer are missing although none was lost.
 */
export function whyUnshared({ writer, seen }: Ledger, readers: readonly Ledger[]): string | null {
  const isUnseen = readers.length > 0 && !readers.some((reader) => reader.seen.includes(writer))
  if (!isUnseen || !seen.includes(writer)) return null
  return `no other agent has ever seen an object of ${writer}, although they use the same target. If each host has its own storage, give each a target_override`
}

/** Explains why all objects of a writer are missing although none was lost, if a cleanup may have run. */
export const CLEANED = "all objects of a writer are gone, and the plan's cleanup may have deleted them unnoticed"

/**
 * Sums up the audit of one writer: how many of its objects are lost, corrupt, diverged or unchecked, with examples, and which ones a
 * cleanup must leave as evidence. `items`: its objects, with what the reads have found.
 */
export function resultOf(ledger: Ledger, items: readonly Item[], evidence: Evidence): AuditResult {
  const { timesOf, writtenOf } = evidence
  // If no object of the writer exists, its storage may only be out of reach. With such an excuse, missing objects count as unchecked.
  const hasFoundAny = items.some(({ views }) => views.some(({ exists }) => exists))
  const excuse = hasFoundAny ? null : evidence.excuse(ledger)
  const judged = judge(ledger, items, evidence, excuse)
  const of = (kind: Kind): Judged[] => judged.filter(({ finding }) => finding.kind === kind)
  const [lost, corrupt, diverged, unchecked] = [of('lost'), of('corrupt'), of('diverged'), of('unchecked')]
  const staleViews = excuse !== null ? [] : items.flatMap(({ views }) => views.filter(isStale))
  const known = unaudited(ledger)

  // Each kind of finding gets an example before one kind fills the list.
  const kinds = [corrupt, lost, diverged, unchecked]
  const chosen = [...kinds.flatMap((all) => all.slice(0, 1)), ...kinds.flatMap((all) => all.slice(1, EXAMPLES_MAX))]
  const examples = [
    ...chosen.map(({ finding }) => withDeviceOffset(finding, ledger.home?.region)),
    ...ledger.examples.filter(({ kind }) => kind === 'stale'),
    ...items
      .values()
      .flatMap(staleFindings)
      .take(excuse === null ? EXAMPLES_MAX : 0),
  ]

  const writes = lostWrites(
    lost.flatMap(({ item, isWrongInAudit }) => (isWrongInAudit ? item : [])),
    (one, lane) => timesOf?.(one, lane) ?? writtenOf?.(one, lane),
  )
  const audited: Audited = {
    ...known,
    stale: staleViews.reduce((sum, { oldReads }) => sum + oldReads, known.stale),
    staleMsMax: staleViews.reduce((most, { oldMs }) => Math.max(most, oldMs), known.staleMsMax),
    found: {
      ...{ lost: lost.length, corrupt: corrupt.length, diverged: diverged.length, unchecked: unchecked.length },
      ...(writes === null ? {} : { lostWrites: writes }),
      ...(lost.some(({ isWrongInAudit }) => !isWrongInAudit) && { hasVanished: true }),
      endpoints: items[0]?.views.length ?? 1,
      reason: unchecked[0] === undefined ? '' : (excuse ?? openEndpoint(unchecked[0].item).why).slice(0, 1000),
      examples: examples.slice(0, EXAMPLES_MAX),
    },
  }
  return { audited, evidence: new Map(judged.map(({ item, finding }) => [item.object.name, finding])) }
}

/** Returns the objects that aren't known to be right, each with its finding. `excuse`: why missing ones may not be lost, or null. */
function judge(ledger: Ledger, items: readonly Item[], evidence: Evidence, excuse: string | null): Judged[] {
  const duringLoad = loadFindings(ledger, evidence.readers)
  const duringAudit = auditFindings(ledger, evidence.audits ?? [])

  return items.flatMap((item): Judged | [] => {
    const verdict = verdictOf(item)
    const isWrongInAudit = excuse === null && verdict !== 'right' && verdict !== 'unchecked'
    if (isWrongInAudit) return { item, finding: wrongFinding(verdict, item), isWrongInAudit }

    const earlier = duringLoad(item, excuse !== null) ?? duringAudit(item)
    const finding = earlier ?? (verdict === 'right' ? null : uncheckedFinding(item, excuse))
    return finding === null ? [] : { item, finding, isWrongInAudit }
  })
}

function isStale({ state, oldReads }: View): boolean {
  return oldReads > 0 && state !== 'lost'
}

function staleFindings({ object, views }: Item): Finding[] {
  return views.flatMap((view) =>
    isStale(view) && view.wrong?.kind === 'old' ? findingOf('stale', view.folder, object, view.wrong) : [],
  )
}

function wrongFinding(kind: Kind, { object, views }: Item): Finding {
  const { folder, wrong } = (views.find(({ state }) => state === 'corrupt') ??
    views.find(({ state }) => state === 'lost')) as View & { wrong: Wrong }
  const right = views.find(({ state }) => state === 'right')
  const other = kind === 'diverged' ? `, but it is right ${right ? `in ${right.folder}` : 'on another agent'}` : ''
  return findingWithDetail(kind, folder, object, wrong.detail + other, wrong)
}

/** An endpoint through which the object is unchecked, and why. */
function openEndpoint({ views }: Item): { readonly folder: string; readonly why: string } {
  const { folder, failure, wrong } = (views.find(({ state }) => state === 'open') ?? views[0]) as View
  const cause =
    failure || (wrong === null ? 'the storage did not answer in time' : `${wrong.detail} when the audit ended`)
  return { folder, why: views.length > 1 ? `through the endpoint ${folder}: ${cause}` : cause }
}

function uncheckedFinding(item: Item, excuse: string | null): Finding {
  const { folder, why } = openEndpoint(item)
  return findingWithDetail('unchecked', folder, item.object, `nothing to judge: ${excuse ?? why}`)
}

/** Returns what an earlier audit has found wrong with an object. */
function auditFindings({ run }: Ledger, notes: readonly AuditNote[]): (item: Item) => Finding | null {
  const wrong = notes.flatMap((note) => note.wrong.filter((one) => one.run === run))
  const kinds = new Map(wrong.map(({ name, kind }) => [name, kind]))
  const examples = notes.flatMap((note) => note.examples)
  return ({ object, views }) => {
    const kind = kinds.get(object.name)
    if (kind === undefined) return null
    const example = examples.find((one) => one.kind === kind && one.object.endsWith(folderOf(run) + object.name))
    return example ?? findingWithDetail(kind, views[0]?.folder ?? '', object, "wrong data in the run's own audit")
  }
}

/** Counts the versions that lost objects lack at their best endpoint, and says between which times they were acknowledged. */
function lostWrites(items: readonly Item[], timesOf: Evidence['timesOf']): LostWrites | null {
  if (items.length === 0) return null
  let [count, from, until] = [0, Number.POSITIVE_INFINITY, 0]
  for (const { ledger, object, views } of items) {
    const newestFound = Math.max(
      object.firstVersion - 1,
      ...views.map(({ state, wrong }) => (state === 'lost' && wrong?.behind) || 0),
    )
    const isOneWrite = newestFound + 1 === object.version && object.isTimeExact
    const first = isOneWrite
      ? object.at
      : (timesOf?.(ledger, object.lane)?.beforeNewer(object, newestFound) ?? ledger.since ?? 0)
    count += object.version - newestFound
    from = Math.min(from, first)
    until = Math.max(until, object.at)
  }
  return { count, from: Math.floor(from), until }
}
