/** Says which objects of a writer are lost, corrupt, diverged or unchecked, from the reads of the audit and of the load. Pure. */

import { type Audited, EXAMPLES_MAX, type Finding, type Ledger, type LostWrites } from '../../shared/kinds/integrity.ts'
import type { AuditNote } from './audit-notes.ts'
import { onDevice } from './device-regions.ts'
import type { Wrong } from './judge.ts'
import type { LaneTimes } from './lane-times.ts'
import { type Acknowledged, folderOf, recordsOf, writerOf } from './ledger.ts'
import { findingOf } from './observed.ts'
import { isPrompt } from './tell.ts'

/** The audit's reads of one object through one endpoint. */
export interface Path {
  readonly folder: string
  /** `open` in the end means unchecked. */
  state: 'open' | 'right' | 'lost' | 'corrupt'
  /** The last wrong read, and when the first one began. */
  wrong: Wrong | null
  wrongSince: number
  /** Whether a read has found the object at all. */
  exists: boolean
  /** Old reads so far, and the highest age of their data. They count as stale unless the object stays old. */
  oldReads: number
  oldMs: number
  failure: string
}

export interface Item {
  readonly ledger: Ledger
  readonly object: Acknowledged
  /** Among the objects of its ledger. */
  readonly index: number
  readonly paths: readonly Path[]
  /** Another agent has read it right. */
  isRightElsewhere: boolean
}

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

type Kind = Exclude<Finding['kind'], 'stale'>

/** `hasLasted`: the audit itself found the object wrong. */
interface Judged {
  readonly item: Item
  readonly finding: Finding
  readonly hasLasted: boolean
}

/**
 * Explains why all objects of a writer are missing although none was lost: one address leads to different storage. That is likely if the
 * writer finds its objects, and none of `readers` has ever found one. Null otherwise.
 */
export function unshared({ writer, seen }: Ledger, readers: readonly Ledger[]): string | null {
  const isUnseen = readers.length > 0 && !readers.some((reader) => reader.seen.includes(writer))
  if (!isUnseen || !seen.includes(writer)) return null
  return `no other agent has ever seen an object of ${writer}, although they use the same target. If each host has its own storage, give each a target_override`
}

/** Explains why all objects of a writer are missing although none was lost, if a cleanup may have run. */
export const CLEANED = "all objects of a writer are gone, and the plan's cleanup may have deleted them unnoticed"

/** What a ledger says without an audit. */
export function unaudited(ledger: Ledger): Audited {
  const { writer, acknowledged, unknown, lasting, isFinal, at } = ledger
  const objects = recordsOf(ledger).reduce((sum, record) => sum + record.objects().length, 0)
  const stale = (lasting?.writers ?? []).reduce((rest, { reads }) => Math.max(0, rest - reads), ledger.stale)
  return {
    ...{ writer, acknowledged, unknown, objects, heardUntil: isFinal ? null : at },
    ...(isFinal || isPrompt(ledger) ? {} : { isBehind: true }),
    ...{ stale, staleMsMax: lasting?.otherMsMax ?? ledger.staleMsMax },
    ...(lasting === undefined ? {} : { lasting: lasting.writers }),
  }
}

/** What the audit's reads say. An endpoint that didn't answer is no evidence for the object. */
export function verdictOf({ paths, isRightElsewhere }: Item): Kind | 'right' {
  const has = (state: Path['state']): boolean => paths.some((path) => path.state === state)
  if (!has('lost') && !has('corrupt')) return has('open') ? 'unchecked' : 'right'
  if (has('right') || isRightElsewhere) return 'diverged'
  return has('corrupt') ? 'corrupt' : 'lost'
}

export function resultOf(
  ledger: Ledger,
  items: readonly Item[],
  { readers, audits = [], excuse, timesOf, writtenOf }: Evidence,
): AuditResult {
  const reason = items.some(({ paths }) => paths.some(({ exists }) => exists)) ? null : excuse(ledger)
  const duringLoad = loadFindings(ledger, readers)
  const duringAudit = auditFindings(ledger, audits)
  const judged = items.flatMap((item): Judged | [] => {
    const verdict = verdictOf(item)
    const hasLasted = reason === null && verdict !== 'right' && verdict !== 'unchecked'
    const finding = hasLasted
      ? wrongFinding(verdict, item)
      : (duringLoad(item, reason !== null) ??
        duringAudit(item) ??
        (verdict === 'right' ? null : uncheckedFinding(item, reason)))
    return finding === null ? [] : { item, finding, hasLasted }
  })
  const of = (kind: Kind): Judged[] => judged.filter(({ finding }) => finding.kind === kind)
  const [lost, corrupt, diverged, unchecked] = [of('lost'), of('corrupt'), of('diverged'), of('unchecked')]
  const stalePaths = reason !== null ? [] : items.flatMap(({ paths }) => paths.filter(isStale))
  const known = unaudited(ledger)
  // Each kind of finding gets an example before one kind fills the list.
  const kinds = [corrupt, lost, diverged, unchecked]
  const chosen = [...kinds.flatMap((all) => all.slice(0, 1)), ...kinds.flatMap((all) => all.slice(1, EXAMPLES_MAX))]
  const examples = [
    ...chosen.map(({ finding }) => onDevice(finding, ledger.home?.region)),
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
  return described(kind, folder, object, wrong.detail + other, wrong)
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
  return described('unchecked', folder, item.object, `nothing to judge: ${reason ?? why}`)
}

function described(kind: Kind, folder: string, object: Acknowledged, detail: string, wrong?: Wrong): Finding {
  return findingOf(kind, folder, object, {
    kind: 'old',
    offset: 0,
    found: null,
    ...wrong,
    detail: detail.slice(0, 600),
  })
}

/** Returns what the load has found wrong with an object. `isExcused`: a missing object may have another cause than a loss. */
function loadFindings(
  { run, writer }: Ledger,
  all: readonly Ledger[],
): (item: Item, isExcused: boolean) => Finding | null {
  const readers = all.filter((reader) => reader.run === run)
  const damaged = new Set(readers.flatMap((reader) => reader.damaged))
  const examples = readers.flatMap((reader) => reader.examples.filter(({ kind }) => kind === 'corrupt'))
  const vanished = vanishedOf(writer, readers)
  return (item, isExcused) => {
    const { object, paths } = item
    const folder = paths[0]?.folder ?? ''
    if (damaged.has(object.name)) {
      const example = examples.find(({ object: uri }) => uri.endsWith(`/${object.name}`))
      return example ?? described('corrupt', folder, object, 'damaged data during the load')
    }
    const missed = vanished.get(object.name)
    if (missed === undefined || isExcused) return null
    const back = verdictOf(item) === 'right' ? '; it came back later' : ''
    return described(missed.kind, folder, object, missed.detail + back)
  }
}

/** The objects of a writer that were missing for longer than `settle` during the load, by name. */
function vanishedOf(writer: string, readers: readonly Ledger[]): Map<string, { kind: Kind; detail: string }> {
  // An agent that never saw an object of this writer may just use other storage.
  const reports = readers.flatMap((reader) =>
    reader.seen.includes(writer) ? (reader.vanished ?? []).map((one) => ({ ...one, reader: reader.writer })) : [],
  )
  const own = reports.filter(({ name }) => writerOf(name) === writer)
  // One agent's mount may have a wrong cache. The storage is to blame if the writer or a second agent missed objects too.
  const witnesses = new Set(own.map(({ reader }) => reader))
  const isConfirmed = witnesses.has(writer) || witnesses.size > 1
  const found = [...Map.groupBy(own, ({ name }) => name)].map(([name, missed]) => {
    const kind = isConfirmed && !missed.some(({ isElsewhere }) => isElsewhere) ? 'lost' : 'diverged'
    const seconds = (Math.max(...missed.map(({ ms }) => ms)) / 1000).toFixed(1)
    const agents = missed.map(({ reader }) => reader).join(', ')
    return [name, { kind, detail: `no object for ${seconds} s of the load on ${agents}` }] as const
  })
  return new Map(found)
}

/** What the last ledgers of a load say without an audit. Objects that the load found nothing wrong with aren't counted. */
export function judgeLoad(ledgers: readonly Ledger[]): Audited[] {
  const audited = ledgers.map((ledger): Audited => {
    const [folder, duringLoad] = [ledger.base + folderOf(ledger.run), loadFindings(ledger, ledgers)]
    const paths = [unread(folder)]
    const findings = recordsOf(ledger)
      .flatMap((record) => record.objects())
      .flatMap((object, index) => duringLoad({ ledger, object, index, paths, isRightElsewhere: false }, false) ?? [])
    const [lost = [], corrupt = [], diverged = []] = ['lost', 'corrupt', 'diverged'].map((kind) =>
      findings.filter((one) => one.kind === kind),
    )
    const examples = [lost, corrupt, diverged].flatMap((all) => all.slice(0, 1))
    const counts = {
      ...(lost.length > 0 && { hasVanished: true as const }),
      lost: lost.length,
      corrupt: corrupt.length,
      diverged: diverged.length,
    }
    return { ...unaudited(ledger), found: { ...counts, unchecked: 0, reason: '', examples } }
  })
  return withUnlisted(audited, ledgers)
}

export function unread(folder: string): Path {
  return { folder, state: 'open', wrong: null, wrongSince: 0, exists: false, oldReads: 0, oldMs: 0, failure: '' }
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
    return example ?? described(kind, paths[0]?.folder ?? '', object, "wrong data in the run's own audit")
  }
}

/** What is known of a writer without any ledger. */
export function unheard(writer: string): Audited {
  return { writer, acknowledged: 0, unknown: 0, stale: 0, staleMsMax: 0, objects: 0, heardUntil: 0 }
}

/** Adds the objects that the load read corrupt and that no ledger names: their readers had heard more of the writer than this. */
export function withUnlisted(audited: readonly Audited[], ledgers: readonly Ledger[]): Audited[] {
  const unlisted = new Set(ledgers.flatMap(({ damaged }) => damaged))
  for (const record of ledgers.flatMap(recordsOf)) for (const { name } of record.objects()) unlisted.delete(name)
  const corrupt = ledgers.flatMap(({ examples }) => examples.filter(({ kind }) => kind === 'corrupt'))
  const all = new Map(audited.map((one) => [one.writer, one]))
  for (const [writer, names] of Map.groupBy(unlisted, (name) => writerOf(name) ?? '')) {
    const known = all.get(writer) ?? unheard(writer)
    const found = known.found ?? { lost: 0, corrupt: 0, unchecked: 0, reason: '', examples: [] }
    const own = names.flatMap((name) => corrupt.find(({ object }) => object.endsWith(`/${name}`)) ?? [])
    const examples = [...own.slice(0, 1), ...found.examples, ...own.slice(1)].slice(0, EXAMPLES_MAX)
    all.set(writer, { ...known, found: { ...found, corrupt: found.corrupt + names.length, examples } })
  }
  return [...all.values()]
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
