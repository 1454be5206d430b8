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
  type Path,
  unaudited,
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
  /** Missing in `verify`, which didn't watch the load. */
  readonly timesOf?: (ledger: Ledger, lane: number) => LaneTimes | undefined
  /** Takes its place in `verify` and after a restart, but only has the writer's times. */
  readonly writtenOf?: Evidence['timesOf']
}

export interface AuditResult {
  readonly audited: Audited
  /** The objects that a cleanup must leave, by name. */
  readonly evidence: ReadonlyMap<string, Finding>
}

/** `hasLasted`: the audit itself found the object wrong. */
interface Judged {
  readonly item: Item
  readonly finding: Finding
  readonly hasLasted: boolean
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
  const { excuse, timesOf, writtenOf } = evidence
  const reason = items.some(({ paths }) => paths.some(({ exists }) => exists)) ? null : excuse(ledger)
  const judged = judge(ledger, items, evidence, reason)
  const of = (kind: Kind): Judged[] => judged.filter(({ finding }) => finding.kind === kind)
  const [lost, corrupt, diverged, unchecked] = [of('lost'), of('corrupt'), of('diverged'), of('unchecked')]
  const stalePaths = reason !== null ? [] : items.flatMap(({ paths }) => paths.filter(isStale))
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
      .take(reason === null ? EXAMPLES_MAX : 0),
  ]

  const writes = lostWrites(
    lost.flatMap(({ item, hasLasted }) => (hasLasted ? item : [])),
    (one, lane) => timesOf?.(one, lane) ?? writtenOf?.(one, lane),
  )
  const audited: Audited = {
    ...known,
    stale: stalePaths.reduce((sum, { oldReads }) => sum + oldReads, known.stale),
    staleMsMax: stalePaths.reduce((most, { oldMs }) => Math.max(most, oldMs), known.staleMsMax),
    found: {
      ...{ lost: lost.length, corrupt: corrupt.length, diverged: diverged.length, unchecked: unchecked.length },
      ...(writes === null ? {} : { lostWrites: writes }),
      ...(lost.some(({ hasLasted }) => !hasLasted) && { hasVanished: true }),
      endpoints: items[0]?.paths.length ?? 1,
      reason: unchecked[0] === undefined ? '' : (reason ?? openPath(unchecked[0].item).why).slice(0, 1000),
      examples: examples.slice(0, EXAMPLES_MAX),
    },
  }
  return { audited, evidence: new Map(judged.map(({ item, finding }) => [item.object.name, finding])) }
}

/** Returns the objects that aren't known to be right, each with its finding. `reason`: why missing ones may not be lost, or null. */
function judge(ledger: Ledger, items: readonly Item[], evidence: Evidence, reason: string | null): Judged[] {
  const duringLoad = loadFindings(ledger, evidence.readers)
  const duringAudit = auditFindings(ledger, evidence.audits ?? [])

  return items.flatMap((item): Judged | [] => {
    const verdict = verdictOf(item)
    const hasLasted = reason === null && verdict !== 'right' && verdict !== 'unchecked'
    if (hasLasted) return { item, finding: wrongFinding(verdict, item), hasLasted }

    const earlier = duringLoad(item, reason !== null) ?? duringAudit(item)
    const finding = earlier ?? (verdict === 'right' ? null : uncheckedFinding(item, reason))
    return finding === null ? [] : { item, finding, hasLasted }
  })
}

function isStale({ state, oldReads }: Path): boolean {
  return oldReads > 0 && state !== 'lost'
}

function staleFindings({ object, paths }: Item): Finding[] {
  return paths.flatMap((path) =>
    isStale(path) && path.wrong?.kind === 'old' ? findingOf('stale', path.folder, object, path.wrong) : [],
  )
}

function wrongFinding(kind: Kind, { object, paths }: Item): Finding {
  const { folder, wrong } = (paths.find(({ state }) => state === 'corrupt') ??
    paths.find(({ state }) => state === 'lost')) as Path & { wrong: Wrong }
  const right = paths.find(({ state }) => state === 'right')
  const other = kind === 'diverged' ? `, but it is right ${right ? `in ${right.folder}` : 'on another agent'}` : ''
  return findingWithDetail(kind, folder, object, wrong.detail + other, wrong)
}

/** An endpoint through which the object is unchecked, and why. */
function openPath({ paths }: Item): { readonly folder: string; readonly why: string } {
  const { folder, failure, wrong } = (paths.find(({ state }) => state === 'open') ?? paths[0]) as Path
  const cause =
    failure || (wrong === null ? 'the storage did not answer in time' : `${wrong.detail} when the audit ended`)
  return { folder, why: paths.length > 1 ? `through the endpoint ${folder}: ${cause}` : cause }
}

function uncheckedFinding(item: Item, reason: string | null): Finding {
  const { folder, why } = openPath(item)
  return findingWithDetail('unchecked', folder, item.object, `nothing to judge: ${reason ?? why}`)
}

/** Returns what an earlier audit has found wrong with an object. */
function auditFindings({ run }: Ledger, notes: readonly AuditNote[]): (item: Item) => Finding | null {
  const wrong = notes.flatMap((note) => note.wrong.filter((one) => one.run === run))
  const kinds = new Map(wrong.map(({ name, kind }) => [name, kind]))
  const examples = notes.flatMap((note) => note.examples)
  return ({ object, paths }) => {
    const kind = kinds.get(object.name)
    if (kind === undefined) return null
    const example = examples.find((one) => one.kind === kind && one.object.endsWith(folderOf(run) + object.name))
    return example ?? findingWithDetail(kind, paths[0]?.folder ?? '', object, "wrong data in the run's own audit")
  }
}

/** The versions that lost objects lack on their best path, and the times between which they were acknowledged. */
function lostWrites(items: readonly Item[], timesOf: Evidence['timesOf']): LostWrites | null {
  if (items.length === 0) return null
  let [count, from, until] = [0, Number.POSITIVE_INFINITY, 0]
  for (const { ledger, object, paths } of items) {
    const found = Math.max(
      object.firstVersion - 1,
      ...paths.map(({ state, wrong }) => (state === 'lost' && wrong?.behind) || 0),
    )
    const isOneWrite = found + 1 === object.version && object.isTimeExact
    const first = isOneWrite
      ? object.at
      : (timesOf?.(ledger, object.lane)?.beforeNewer(object, found) ?? ledger.since ?? 0)
    count += object.version - found
    from = Math.min(from, first)
    until = Math.max(until, object.at)
  }
  return { count, from: Math.floor(from), until }
}
