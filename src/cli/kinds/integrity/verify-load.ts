/** Repeats the audit of one load of an integrity stage. Each writer of that load has left a ledger of its acknowledged writes. */

import {
  auditCoverage,
  auditFindings,
  type IntegritySummary,
  integrityOf,
} from '../../../criteria/kinds/integrity/findings.ts'
import { type Check, causeOf, checksFrom, describeCause } from '../../../criteria/mod.ts'
import { isApart, verifyLedgers } from '../../../io/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { IoError } from '../../../shared/io-errors.ts'
import { auditTopic } from '../../../work/kinds/integrity/audit-topic.ts'
import type { Ledger } from '../../../work/kinds/integrity/data.ts'
import { checkedTopic, ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import { agentOfWriter } from '../../../work/writers.ts'
import { type AuditHosts, readOnHost } from './on-hosts.ts'
import type { PastRun } from './past-run.ts'

export interface VerifyOptions {
  /** URI of a copy that takes the place of the plan's target, with a slash at its end. Null: check the original. */
  readonly target: string | null
  readonly endpoint: string | null
  readonly insecure?: boolean
  readonly proxy?: boolean
  readonly vmIdentity?: boolean
  /** How long to wait for storage that doesn't answer. */
  readonly patienceMs: number
  /** Default: this process reads, as far as it reaches the storage. */
  readonly hosts?: AuditHosts | undefined
}

/** One run of an integrity stage, as `--json` prints it. */
export interface VerifiedStage {
  readonly name: string
  readonly folder: string
  readonly integrity: IntegritySummary
  readonly notes: readonly string[]
}

export interface VerifiedLoad {
  readonly stage: VerifiedStage
  readonly checks: readonly Check[]
}

/** Audits the objects of `ledgers`. `all`: every ledger of their load. `mayBeCleaned`: a cleanup may explain missing objects. */
export async function verifyLoad(
  ledgers: readonly [Ledger, ...Ledger[]],
  all: readonly Ledger[],
  run: PastRun,
  { target, hosts, ...options }: VerifyOptions & { readonly mayBeCleaned: boolean },
  read = hosts === undefined ? verifyLedgers : readOnHost.bind(null, hosts),
): Promise<VerifiedLoad> {
  const { dir, iterations, decisions, statesOf, journalOf } = run
  const [{ sequence }] = ledgers
  const stage = iterations[sequence - 1]
  const damaged = new PacelineError('RESULTS_DAMAGED', `plan.yaml in ${dir} is not the plan of this run`)
  if (stage === undefined) throw damaged

  const reads = [...groupsToRead(ledgers, hosts)].map(async ([{ writer, base }, group]) => {
    const work = stage.workFor(agentOfWriter(writer))
    if (work.type !== 'integrity') throw damaged
    const { settleMs, store, opTimeoutMs } = work
    return await read(group as [Ledger], {
      ...options,
      ...{ all, settleMs, opTimeoutMs, ...(store === undefined ? {} : { store }) },
      bases: target === null && work.bases.includes(base) ? work.bases : [target ?? base],
      isCopy: target !== null,
      audits: statesOf(auditTopic),
      journal: journalOf(ledgerTopic),
      signal: new AbortController().signal,
    })
  })
  const results = await Promise.all(reads).catch((error) => {
    throw error instanceof IoError ? new PacelineError(error.code, error.message, { cause: error }) : error
  })
  const folder = [...new Set(results.map((one) => one.folder))].join(', ')
  const isCached = results.some((one) => one.isCached)
  const audited = results.flatMap((one) => one.audited)

  const members = decisions.find((line) => line.sequence === sequence - 1)?.members
  const unheard = (members ?? [])
    .filter((name) => !wasIdle(name, ledgers[0], run) && ![...all, ...audited].some(({ writer }) => writer === name))
    .map((writer) => ({ writer, until: null }))
  const ifMembersUnknown = members === undefined ? [causeOf('WRITERS_UNKNOWN', {})] : []

  // A restarted agent has several writers. It has come back if the decision says so, or if any of them has finished.
  const returned = [
    ...(decisions.find((line) => line.sequence === sequence)?.returned ?? []),
    ...all.flatMap(({ writer, isFinal }) => (isFinal ? agentOfWriter(writer) : [])),
  ]
  const hasReturned = (writer: string): boolean => returned.includes(agentOfWriter(writer))
  const found = integrityOf(
    audited.map((one) => (one.heardUntil && hasReturned(one.writer) ? { ...one, hasReturned: true } : one)),
  )
  const integrity = { ...found, unfinished: [...found.unfinished, ...unheard] }

  const notes = [
    ...integrity.unfinished.map(({ writer, until }) =>
      until === null
        ? `Nothing was heard of ${writer}, so its writes were not checked`
        : `${writer} ${hasReturned(writer) ? 'was restarted' : 'did not finish'}: its writes up to ${until} were checked`,
    ),
    ...found.unfinished.flatMap(({ writer, isBehind }) =>
      isBehind ? `${writer} may have written much more: name more result folders of this run, best its own` : [],
    ),
    ...(integrity.unchecked === 0 ? [] : [`Objects could not be read: ${integrity.reason}`]),
    ...ifMembersUnknown.map((one) => describeCause(one)),
    ...(isCached ? ['This file system has no direct I/O, so reads may have come from the page cache'] : []),
  ]
  const findings = [...auditFindings(integrity), ...(isCached ? [causeOf('READS_CACHED', { uri: folder })] : [])]
  const checks = checksFrom(stage.name, [
    ...auditCoverage([integrity]),
    // The advice for unchecked objects is to run this command.
    ...findings.map((one) => (one.code === 'UNCHECKED' ? { ...one, code: 'STILL_UNCHECKED' } : one)),
    ...ifMembersUnknown,
  ])
  return { stage: { name: stage.name, folder, integrity, notes }, checks }
}

/** Groups the writers that share a storage under the first of them, whose path then serves all. A writer that its own host reads is alone. */
function groupsToRead(ledgers: readonly Ledger[], hosts: AuditHosts | undefined): Map<Ledger, Ledger[]> {
  const sorted = ledgers.toSorted((a, b) => a.writer.localeCompare(b.writer))
  const hostless = sorted.filter(({ writer }) => hosts?.own.has(agentOfWriter(writer)) !== true)
  return Map.groupBy(sorted, (ledger) =>
    hostless.includes(ledger) ? (hostless.find((other) => !isApart(ledger, other)) ?? ledger) : ledger,
  )
}

/** Whether the run's own audits say that an agent never wrote in this ledger's load. A missing ledger doesn't prove that. */
function wasIdle(agent: string, ledger: Ledger, { statesOf }: PastRun): boolean {
  const audits = statesOf(checkedTopic).filter(({ run }) => run === ledger.run)
  return audits.length > 0 && audits.every(({ idle }) => idle?.includes(agent))
}
