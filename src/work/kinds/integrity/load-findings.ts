/** Says what is known to be wrong with the objects of each writer before an audit, from the ledgers of the load. */

import type { Wrong } from './data.ts'
import { type Audited, EXAMPLES_MAX, type Finding, type Ledger } from './data.ts'
import { folderOf, writerOf } from './folder.ts'
import { type Acknowledged, isPrompt, recordsOf } from './ledger.ts'

/** What the audit has seen of one object through one endpoint. */
export interface View {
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
  readonly views: readonly View[]
  /** Another agent has read it right. */
  isRightElsewhere: boolean
}

export type Kind = Exclude<Finding['kind'], 'stale'>

/** Returns a writer's entry of the audit's result with only the counts that its ledger has, and no findings. */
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

/**
 * Judges an object by the audit's reads through all endpoints. If a read found it wrong, it is `diverged` if another read was right, and
 * otherwise `corrupt` or `lost`. If none did, it is `right`, or `unchecked` if an endpoint hasn't answered.
 */
export function verdictOf({ views, isRightElsewhere }: Item): Kind | 'right' {
  const has = (state: View['state']): boolean => views.some((view) => view.state === state)
  if (!has('lost') && !has('corrupt')) return has('open') ? 'unchecked' : 'right'
  if (has('right') || isRightElsewhere) return 'diverged'
  return has('corrupt') ? 'corrupt' : 'lost'
}

/** Makes a finding about an object with this `detail`, cut to 600 characters. `wrong` is the wrong read, if there was one. */
export function findingWithDetail(
  kind: Kind,
  folder: string,
  object: Acknowledged,
  detail: string,
  wrong?: Wrong,
): Finding {
  return findingOf(kind, folder, object, {
    kind: 'old',
    offset: 0,
    found: null,
    ...wrong,
    detail: detail.slice(0, 600),
  })
}

/**
 * Returns a function that says what the readers of the load have found wrong with an object of this writer, or null if nothing. `all` has
 * the ledgers of those readers. `isExcused`: a missing object may have another cause than a loss.
 */
export function loadFindings(
  { run, writer }: Ledger,
  all: readonly Ledger[],
): (item: Item, isExcused: boolean) => Finding | null {
  const readers = all.filter((reader) => reader.run === run)
  const damaged = new Set(readers.flatMap((reader) => reader.damaged))
  const examples = readers.flatMap((reader) => reader.examples.filter(({ kind }) => kind === 'corrupt'))
  const vanished = vanishedOf(writer, readers)
  return (item, isExcused) => {
    const { object, views } = item
    const folder = views[0]?.folder ?? ''
    if (damaged.has(object.name)) {
      const example = examples.find(({ object: uri }) => uri.endsWith(`/${object.name}`))
      return example ?? findingWithDetail('corrupt', folder, object, 'damaged data during the load')
    }
    const missed = vanished.get(object.name)
    if (missed === undefined || isExcused) return null
    const back = verdictOf(item) === 'right' ? '; it came back later' : ''
    return findingWithDetail(missed.kind, folder, object, missed.detail + back)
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

/**
 * Returns each writer's lost, corrupt and diverged objects from the last ledgers of a load alone, without an audit. Objects that the load
 * found nothing wrong with aren't counted.
 */
export function judgeLoad(ledgers: readonly Ledger[]): Audited[] {
  const audited = ledgers.map((ledger): Audited => {
    const [folder, duringLoad] = [ledger.base + folderOf(ledger.run), loadFindings(ledger, ledgers)]
    const views = [unreadView(folder)]
    const findings = recordsOf(ledger)
      .flatMap((record) => record.objects())
      .flatMap((object, index) => duringLoad({ ledger, object, index, views, isRightElsewhere: false }, false) ?? [])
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

/** Returns the state of an object that the audit hasn't yet read through this folder. */
export function unreadView(folder: string): View {
  return { folder, state: 'open', wrong: null, wrongSince: 0, exists: false, oldReads: 0, oldMs: 0, failure: '' }
}

/** Returns the empty entry of the audit's result for a writer of which no ledger has arrived. */
export function unheard(writer: string): Audited {
  return { writer, acknowledged: 0, unknown: 0, stale: 0, staleMsMax: 0, objects: 0, heardUntil: 0 }
}

/**
 * Adds to the audit's entries the objects that the load read corrupt and that no ledger names. Their readers had a newer ledger of the
 * writer than these.
 */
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

/** Makes the finding that reports a wrong read of an object in `folder`, with the write that was acknowledged. */
export function findingOf(kind: Finding['kind'], folder: string, object: Acknowledged, wrong: Wrong): Finding {
  const { writer, name, version: expected, at: acknowledgedAt, isTimeExact } = object
  const { offset, found, detail } = wrong
  return { kind, object: folder + name, offset, expected, found, detail, writer, acknowledgedAt, isTimeExact }
}
