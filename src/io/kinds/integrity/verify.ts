/** Repeats the audit of one run of an integrity stage, from its ledgers alone. It only reads. */

import { withoutDeviceSlash } from '../../../shared/system/paths.ts'
import type { AuditNote } from '../../../work/kinds/integrity/audit-topic.ts'
import type { Audited, IntegrityWork, Ledger } from '../../../work/kinds/integrity/data.ts'
import { folderOf } from '../../../work/kinds/integrity/folder.ts'
import { recordsOf } from '../../../work/kinds/integrity/ledger.ts'
import { unreadView, withUnlisted } from '../../../work/kinds/integrity/load-findings.ts'
import { untilAnswering } from '../../system/answering.ts'
import { now, sleep } from '../../system/clock.ts'
import { resolveContainment } from '../../system/containment.ts'
import { closing } from '../../system/disposables.ts'
import { hostName } from '../../system/environment.ts'
import { openPlace, type Place } from './access.ts'
import { Audit } from './audit.ts'
import { CLEANED, resultOf, whyUnshared } from './audited.ts'
import { timesIn } from './lane-times.ts'
import { isApart, isOfAgent, whyUnreadable } from './visibility.ts'

export interface VerifyOptions extends Pick<IntegrityWork, 'patienceMs' | 'settleMs' | 'store'> {
  /** For whole requests. Default: only their silence is limited. */
  readonly opTimeoutMs?: number | undefined
  /** The folder that contains the run's folder, with a slash at its end, through each endpoint. */
  readonly bases: readonly string[]
  /** The plan has a cleanup, and it is unknown whether that ran. */
  readonly mayBeCleaned: boolean
  /** The load has read the original, so its findings say nothing about this place. */
  readonly isCopy: boolean
  /** The caller knows that this is the host of the writers. Default: their ledgers must name it. */
  readonly isTheirHost?: boolean
  /** The last ledgers of all writers of the load. Default: those to audit. */
  readonly all?: readonly Ledger[]
  /** What the run's own audits have found. */
  readonly audits: readonly AuditNote[]
  /** Earlier ledgers. They say when lost writes were acknowledged. */
  readonly journal?: readonly Ledger[]
  readonly endpoint: string | null
  /** Accept any certificate. */
  readonly insecure?: boolean
  /** Use the proxy that the environment names. */
  readonly proxy?: boolean
  /** Use the identity of this cloud machine or pod. */
  readonly vmIdentity?: boolean
  readonly signal: AbortSignal
}

const LANES = 4
/** A busy host may need this long for an answer of a healthy mount, ms. */
const ANSWER_MS_MIN = 5000

/**
 * Audits a run again for `paceline verify`: it reads every object that the ledgers name, and returns the findings for each writer.
 * `ledgers`: the last one of each writer to audit. Throws IoError if the place can't be used at all.
 */
export async function verifyLedgers(
  ledgers: readonly [Ledger, ...Ledger[]],
  given: VerifyOptions,
): Promise<{ readonly audited: readonly Audited[]; readonly folder: string; readonly isCached: boolean }> {
  const { bases, isCopy, all = ledgers, journal = [], patienceMs, signal } = given
  // The checks of paths are synchronous, so a dead mount would hold this thread for good.
  try {
    await untilAnswering(bases, Math.max(patienceMs, ANSWER_MS_MIN), signal)
  } catch {
    return unreadLedgers(ledgers, given, "the file system doesn't answer. Check its server, or raise --wait")
  }

  using place = closing(await openPlaceOf(ledgers, given))
  const times = new Map(ledgers.map((ledger) => [ledger.writer, timesIn(ledger, journal)]))
  const audit = new Audit({
    ...given,
    ...(isCopy ? { ledgers: ledgers.map(withoutStale), readers: [], audits: [] } : { ledgers, readers: all }),
    excuse: (audited) => whyNotLost(ledgers.find(({ writer }) => writer === audited.writer) ?? audited, all, given),
    // A missing folder on the writer's mounted disk is a loss, unless the writer finished: then it may have been deleted on purpose.
    diskOf: (ledger) => {
      const isOnDevice = ledger.home?.region !== undefined
      const provesLoss = isOnDevice ? !isCopy : isHere(ledger, all, given) && !ledger.isFinal
      return provesLoss ? ledger.home?.disk : undefined
    },
    writtenOf: ({ writer }, lane) => times.get(writer)?.[lane],
    place,
    clock: { now, sleep },
    measure: (_op, _name, perform) => perform(),
  })
  await audit.run()

  const audited: Audited[] = []
  for (const { ledger, audited: one } of audit.results()) {
    const { found } = one
    const isElsewhere = !isCopy && ledger.home?.disk !== undefined && !isHere(ledger, all, given)
    const explained =
      found?.unchecked && isElsewhere ? { ...one, found: { ...found, reason: whyUnreadable(ledger) } } : one
    audited.push((await audit.isOvertaken(ledger)) ? { ...explained, isBehind: true } : explained)
  }
  const folder = bases[0] + folderOf(ledgers[0].run)
  return { audited: isCopy ? audited : withOwnUnlisted(audited, all), folder, isCached: place.isCached() }
}

function openPlaceOf(ledgers: readonly [Ledger, ...Ledger[]], given: VerifyOptions): Promise<Place> {
  const { bases, endpoint, store, opTimeoutMs: timeoutMs, insecure = false, proxy = false, vmIdentity = false } = given
  const containment = { ...resolveContainment(bases.map(withoutDeviceSlash), false), insecure, proxy, vmIdentity }
  const lanes = Math.max(LANES, bases.length)
  const [{ size }] = ledgers
  const regionOf = (_run: string, name: string) => ledgers.find(({ writer }) => writer === name)?.home?.region
  return openPlace({ bases, lanes, size, syncs: false, timeoutMs, containment, endpoint, store, regionOf })
}

/** Returns the writers with other storage whose folder looks like this writer's from here. */
function twinsOf(ledger: Ledger, all: readonly Ledger[], { isCopy }: VerifyOptions): Ledger[] {
  return all.filter((other) => isApart(ledger, other) && (isCopy || other.base === ledger.base))
}

/** Tells whether this is surely the host and the place at which a writer has worked. */
function isHere(ledger: Ledger, all: readonly Ledger[], given: VerifyOptions): boolean {
  if (given.isCopy) return false
  if (given.isTheirHost === true) return true

  const namesThisHost = ({ home }: Ledger): boolean => home?.disk?.host === hostName()
  return namesThisHost(ledger) && !twinsOf(ledger, all, given).some(namesThisHost)
}

/** Says what else than a loss may explain that all objects of a writer are missing. Null if nothing does. */
function whyNotLost(ledger: Ledger, all: readonly Ledger[], given: VerifyOptions): string | null {
  const { mayBeCleaned, isCopy, isTheirHost } = given
  const isOnDevice = ledger.home?.region !== undefined
  if (mayBeCleaned && !isOnDevice) return CLEANED
  if (isTheirHost === true && !isCopy) return null

  // A device has no folder that shows whose it is.
  const mayBeAnothers = twinsOf(ledger, all, given).length > 0 || (isOnDevice && !isCopy)
  if (mayBeAnothers && !isHere(ledger, all, given)) return whyUnreadable(ledger)

  const readers = all.filter((other) => !isOfAgent(other, ledger.writer) && !isApart(ledger, other))
  return whyUnshared(ledger, readers)
}

/** Like `verifyLedgers`, for storage that can't be read: all objects are unchecked, except those that the run itself has found wrong. */
export function unreadLedgers(
  ledgers: readonly [Ledger, ...Ledger[]],
  { bases, isCopy, all = ledgers, audits }: VerifyOptions,
  failure: string,
): Awaited<ReturnType<typeof verifyLedgers>> {
  const folder = bases[0] + folderOf(ledgers[0].run)
  const views = [{ ...unreadView(folder), failure }]
  const evidence = { ...(isCopy ? { readers: [] } : { readers: all, audits }), excuse: () => null }
  const audited = (isCopy ? ledgers.map(withoutStale) : ledgers).map((ledger) => {
    const objects = recordsOf(ledger).flatMap((record) => record.objects())
    const items = objects.map((object, index) => ({ ledger, object, index, views, isRightElsewhere: false }))
    return resultOf(ledger, items, evidence).audited
  })
  return { audited: isCopy ? audited : withOwnUnlisted(audited, all), folder, isCached: false }
}

/** Adds the objects that the load read corrupt and no ledger names, but not for the writers that another call audits. */
function withOwnUnlisted(audited: readonly Audited[], all: readonly Ledger[]): Audited[] {
  const others = all.filter(({ writer }) => !audited.some((one) => one.writer === writer))
  return withUnlisted(audited, all).filter(({ writer }) => !others.some((one) => one.writer === writer))
}

function withoutStale({ lasting: _, ...ledger }: Ledger): Ledger {
  return { ...ledger, stale: 0, staleMsMax: 0, examples: [] }
}
