/** Claims about turns, searches and lists, by "Which step must meet the limits" in docs/guide/sweeps.md. */

import { diagnosedWith } from '../../../src/work/results/causes.ts'
import type { Work } from '../../results/samples.ts'
import type { Prng } from '../../sim/prng.ts'
import { type Claim, faultAt, heldIf, verdictOf } from './claim.ts'

interface Step {
  readonly rate: number
  readonly ms: number
}

const workOf = ({ rate, ms }: Step): Work => ({ seconds: 1, latenciesNs: Array(rate).fill(ms * 1e6) })

/** Only `during` without `stop_when` makes turns of the variable of a custom stage. */
export function ofTurns(random: Prng): Claim {
  const hasCommand = random.chance(0.7)
  const searches = random.chance(0.3)
  const slow = random.pick([-1, 0, 1])
  const { during, actions } = faultAt(500)

  const steps = [0, 1].map((at) => (at === slow ? { rate: 100, ms: 900 } : { rate: 300, ms: 5 }))
  const isMet = slow < 0 || searches || !hasCommand
  const checks = { p99_below: heldIf(isMet), ops_above: heldIf(isMet) }

  return {
    facts: steps,
    stage: {
      type: 'custom',
      command: './load.sh',
      steps: { 'env.HOST': ['x', 'y'] },
      ...(hasCommand && { during }),
      ...(searches && { stop_when: { gain_below: '5%' } }),
      expect: { p99_below: '100ms', ops_above: 200 },
    },
    works: steps.map((step) => [{ ...workOf(step), result: hasCommand ? { actions } : {} }]),
    checks,
    verdict: verdictOf(checks),
    isAccepted: slow < 0 || searches,
  }
}

const KNEE: Step = { rate: 200, ms: 2 }
const PEAK: Step = { rate: 300, ms: 40 }
const CURVE = [{ rate: 100, ms: 1 }, KNEE, PEAK]

/** The plan asks for the page cache, so only a record objects. */
const CACHED = {
  reach: {
    on: 'files',
    reads: 'cached',
    syncs: 'none',
    fileSystems: ['ext4'],
    inMemory: null,
    missingMount: null,
    hollowFile: null,
  },
  traffic: { devices: [{ id: 'a', read: 0, written: 0 }], ownRead: 0 },
} as const

export function ofRates(random: Prng): Claim {
  const stop = random.pick([null, { gain_below: '5%' }, { p99_above: '20ms' }]) ?? undefined
  const rate = random.pick([50, 150, 250, 250, 350])
  const limitMs = random.pick([1.5, 10, 100, 100])
  const scope = random.pick(['', 'get', 'each_agent'])
  const isPeakCached = random.chance(0.3)

  const needsPeak = KNEE.rate < rate
  const isPeakGood = PEAK.rate > rate && PEAK.ms < limitMs && stop?.p99_above === undefined
  const checks = {
    [scope === '' ? 'ops_above' : `${scope}.ops_above`]: heldIf(!needsPeak || isPeakGood),
    p99_below: heldIf(KNEE.ms < limitMs),
  }
  const signsPeak = needsPeak || stop === undefined

  return {
    facts: { isPeakCached },
    stage: {
      type: 'execute',
      steps: { concurrency: [1, 8, 64] },
      stop_when: stop,
      expect: { p99_below: `${limitMs}ms`, ...(scope === '' ? { ops_above: rate } : { [scope]: { ops_above: rate } }) },
    },
    works: CURVE.map((step) => [{ ...workOf(step), result: step === PEAK && isPeakCached ? CACHED : {} }]),
    checks,
    verdict: verdictOf(checks),
    isAccepted: verdictOf(checks) === 'passed' && (!signsPeak || (PEAK.ms < limitMs && !isPeakCached)),
  }
}

/** One of two steps has trouble, in all its runs or in one of them. It would have the higher rate. */
export function ofOverload(random: Prng): Claim {
  const stop = random.pick([null, { gain_below: '5%' }, { gain_below: '5%' }, { p99_above: '20ms' }]) ?? undefined
  const trouble = random.pick(['503 SlowDown', '503 SlowDown', 'no space (ENOSPC)', 'a missed rate'])
  const hasErrors = trouble !== 'a missed rate'
  const isFirst = hasErrors && random.chance(0.2)
  const share = random.pick([null, null, 0.2, 0.9]) ?? undefined
  const runs = random.pick([1, 3])
  const isTooMany = hasErrors && share !== 0.9
  const hitRuns = isTooMany ? random.int(1, runs) : runs

  const causes: Parameters<typeof diagnosedWith>[0] = [
    ...(isTooMany ? [{ code: 'ERROR_SHARE_EXCEEDED', values: { percent: 100 * (share ?? 0.1) } }] : []),
    ...(hasErrors ? [] : [{ code: 'RATE_NOT_REACHED', values: { reached: 300, planned: 900 } }]),
  ]
  const heavy = workOf({ rate: 300, ms: 2 })
  const hit = { ...heavy, failures: hasErrors ? { [trouble]: 300 } : {}, result: diagnosedWith(causes) }
  const good = Array.from({ length: runs }, () => [workOf(KNEE)])
  const bad = Array.from({ length: runs }, (_, at) => [at < hitRuns ? hit : heavy])

  const isOverload = stop !== undefined && !isFirst && !trouble.includes('ENOSPC')
  const isExcused = isOverload && !(isTooMany && share !== undefined)
  const rate = isExcused ? random.pick([150, 250]) : 150
  const checks = { ops_above: heldIf(KNEE.rate > rate) }
  const unexcused = isTooMany ? 'failed' : 'doubtful'

  return {
    facts: { trouble, isFirst, hitRuns },
    stage: {
      type: 'execute',
      steps: { concurrency: [8, 64] },
      stop_when: stop,
      ...(runs > 1 && { repeat: runs }),
      expect: { ops_above: rate },
    },
    ...(share !== undefined && { errorHandling: { max_error_share: share } }),
    works: isFirst ? [...bad, ...good] : [...good, ...bad],
    checks,
    verdict: isExcused ? verdictOf(checks) : unexcused,
  }
}

/** By docs/guide/sweeps.md: limits judge the highest rate, and any step may get "busy" answers. */
export function ofPeaks(random: Prng): Claim {
  const error = random.pick([null, '503 SlowDown', '503 SlowDown', 'no space (ENOSPC)'])
  const hit = random.pick(CURVE)
  const share = random.pick([null, null, 0.2])
  const runs = random.pick([1, 3])
  const fails = error !== null && (share !== null || error.includes('ENOSPC'))
  const rate = fails ? 50 : random.pick([250, 350])
  const limitMs = random.pick([10, 100])

  const tooMany = diagnosedWith([{ code: 'ERROR_SHARE_EXCEEDED', values: { percent: 100 * (share ?? 0.1) } }])
  const works = CURVE.map((step) => ({
    ...workOf(step),
    ...(error !== null && step === hit && { failures: { [error]: 300 }, result: tooMany }),
  }))
  const checks = {
    ops_above: heldIf(PEAK.rate > rate),
    ...(error === null && { p99_below: heldIf(PEAK.ms < limitMs) }),
  }

  return {
    facts: { error, hit },
    stage: {
      type: 'execute',
      steps: { concurrency: [1, 8, 64] },
      answer: 'peak',
      ...(runs > 1 && { repeat: runs }),
      expect: { ops_above: rate, ...(error === null && { p99_below: `${limitMs}ms` }) },
    },
    ...(share !== null && { errorHandling: { max_error_share: share } }),
    works: works.flatMap((work) => Array.from({ length: runs }, () => [work])),
    checks,
    verdict: fails ? 'failed' : verdictOf(checks),
  }
}
