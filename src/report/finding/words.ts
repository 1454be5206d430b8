/** Puts the findings of a run into lines. The table of causes has the words of each bottleneck. Pure. */

import { bottleneckWords, type Cause, inputOf, type RunSummary, rowOf } from '../../criteria/mod.ts'
import type { CacheFact, LongStep } from '../../results/mod.ts'
import { isOfOneHost } from '../../shared/file-systems.ts'
import { formatCount, formatMicroseconds, formatPercent, listed } from '../../shared/format.ts'
import type { Input } from '../../work/results/cause-row.ts'
import type { ShownFinding } from '../shown.ts'
import type { StageFinding } from './findings.ts'

const LONG_STEPS: Readonly<Record<LongStep['step'], string>> = {
  last_sync: 'the last sync',
  opening: 'opening files',
  first_byte: 'waiting for the first byte',
}

/** Returns the lines for the findings of a run. Stages with the same finding share one. `hasServers`: the run has read servers. */
export function shownFindings(findings: readonly StageFinding[], run: RunSummary, hasServers: boolean): ShownFinding[] {
  const isAll = (own: readonly StageFinding[]): boolean =>
    own.length === findings.length && run.bottlenecks === undefined
  const stagesOf = (own: readonly StageFinding[]): string => listed(own.map(({ stage }) => stage))
  const textOf = ({ limits, swept }: StageFinding): string => {
    const type = run.stages.find(({ sequence }) => swept.includes(sequence))?.type ?? ''
    return limitText(limits, run, termsOf(run, inputOf(type, run.outline), hasServers))
  }

  const groups = Map.groupBy(findings.filter(isWorthTelling), (one) =>
    textOf({ ...one, limits: one.limits.map(withoutFigures) }),
  )
  const limits = [...groups.values()].map((own): ShownFinding => {
    // A figure for several stages is the lowest, so it is true of each.
    const weakest = own.reduce((a, b) => (fullnessOf(b) < fullnessOf(a) ? b : a))
    const text = `Limit${isAll(own) ? '' : ` of ${stagesOf(own)}`}: ${textOf(weakest)}`
    return { text, isKnown: !weakest.limits.some(isUnknown) }
  })

  const timed = findings.flatMap(({ longStep, ...one }) => (longStep === null ? [] : { ...one, longStep }))
  const steps = [...Map.groupBy(timed, ({ longStep }) => longStep.step).values()].map((own) => ({
    text: `Most of the time${isAll(own) ? '' : ` of ${stagesOf(own)}`}: ${longStepText(own.map((one) => one.longStep))}.`,
    isKnown: true,
  }))

  // The check `reached_storage` tells of the clients' caches.
  const cached = findings.flatMap((one) => (one.cache?.of === 'servers' ? { ...one, cache: one.cache } : []))
  const start = isAll(cached) ? 'These' : `In ${stagesOf(cached)}, these`
  const caches = cached.length === 0 ? [] : [{ text: `${start} ${cacheText(cached)}`, isKnown: true }]

  const { known = [], unknown = [] } = Object.groupBy(limits, ({ isKnown }) => (isKnown ? 'known' : 'unknown'))
  return [...known, ...steps, ...caches, ...unknown]
}

function isUnknown({ code }: Cause): boolean {
  return rowOf(code)?.bottleneck?.what === undefined
}

/** A stage that doesn't ask for speed is expected to reach its fixed rate. */
function isWorthTelling({ limits, isAboutSpeed }: StageFinding): boolean {
  return limits.some((limit) => {
    if (isUnknown(limit)) return isAboutSpeed && limit.values.next !== undefined
    return isAboutSpeed || limit.values.hasQueued !== 0
  })
}

function withoutFigures(limit: Cause): Cause {
  return { ...limit, values: { ...limit.values, percent: 0, us: 0, usualUs: 0 } }
}

function fullnessOf({ limits }: StageFinding): number {
  return Math.min(...limits.map(({ values }) => Number(values.percent ?? values.us ?? Number.POSITIVE_INFINITY)))
}

function limitText(limits: readonly Cause[], run: RunSummary, terms: Readonly<Record<string, string>>): string {
  const wordsOf = (limit: Cause) => bottleneckWords(limit, { ...terms, clients: clientsOf(limit.agents, run) })

  const joint = limits.some(({ values }) => values.sign === 'missed_rate') ? ' or ' : ' and '
  const what = limits.map((limit) => wordsOf(limit).what || 'unknown').join(joint)

  // A better client gains nothing while a server is full.
  const ofServers = limits.filter(({ values }) => values.server !== undefined)
  const advice = (ofServers.length > 0 ? ofServers : limits).flatMap((limit) => wordsOf(limit).advice || [])
  return `${[what, ...new Set(advice)].join('. ')}.`
}

/** Returns what the user of a run can change, in the words of its command. */
function termsOf(
  { line, outline, storage }: RunSummary,
  input: Input,
  hasServers: boolean,
): Readonly<Record<string, string>> {
  const mayHaveServers = storage.length === 0 || !storage.every(({ fileSystem }) => isOfOneHost(fileSystem))
  const askServers = mayHaveServers && !hasServers ? '. --servers can show more' : ''

  if (input === 'job') {
    const sweep = 'run the job with iodepth 8, 32 and 128'
    return { moreDepth: 'Raise iodepth or numjobs', rate: 'rate or rate_iops', threads: 'numjobs', sweep, askServers }
  }

  if (input === 'log') {
    const sweep = 'replay with --copies 1,10,100 or, in place, at the speed max with a concurrency of 8, 32 and 128'
    return { moreDepth: 'Raise concurrency', rate: 'the speed', threads: 'threads with --set', sweep, askServers }
  }

  if (line === undefined && outline.madeBy !== 'profile') {
    const sweep = 'steps: { concurrency: [8, 32, 128] }'
    return { moreDepth: 'Raise concurrency', rate: 'io_rate', threads: 'threads in the plan', sweep, askServers }
  }

  const depth = / --(io)?depth\b/.test(line ?? '') ? '--depth' : '--concurrency'
  const moreDepth = `Raise ${depth === '--depth' ? '--depth or --jobs' : depth}`
  const sweep = `${line === undefined ? 'paceline load with ' : ''}${depth} 8,32,128`
  return { moreDepth, rate: '--io-rate', threads: 'threads with --set', sweep, askServers }
}

/** "the client", "all 16 clients", "h2, h5". */
function clientsOf(names: readonly string[], { agents }: RunSummary): string {
  if (names.length < agents.length) return listed(names)
  if (agents.length === 2) return 'both clients'
  return agents.length === 1 ? 'the client' : `all ${formatCount(agents.length)} clients`
}

/** "the last sync (7.00 s, 89 %)". The rows of several stages have other times, so they only get their lowest share. */
function longStepText(all: readonly LongStep[]): string {
  const { step, us, share } = all.reduce((a, b) => (b.share < a.share ? b : a))
  if (all.length > 1) return `${LONG_STEPS[step]} (at least ${formatPercent(share)})`

  const each = step === 'last_sync' ? '' : ' of each operation'
  return `${LONG_STEPS[step]} (${formatMicroseconds(us)}${each}, ${formatPercent(share)})`
}

function cacheText(all: readonly { readonly cache: Extract<CacheFact, { of: 'servers' }> }[]): string {
  const percents = all.map(({ cache }) => cache.diskPercent)
  const [least, most] = [Math.min(...percents), Math.max(...percents)]
  const share = least === most ? `${most} %` : `${least} to ${most} %`
  const unless = all.some(({ cache }) => cache.mayBeReduced) ? ', unless the data compresses or deduplicates' : ''

  return `servers' disks read ${share} of the data, so caches or other servers delivered the rest${unless}. To measure the disks, use more data.`
}
