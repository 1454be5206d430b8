/** The first sentence has at most 40 words, agrees with the rows, and says if the loads differ. */

import { expect, it } from 'vitest'
import type { RunSummary } from '../../../src/criteria/mod.ts'
import { compareMany, type MeasuredRun } from '../../../src/report/mod.ts'
import { countingOf } from '../../../src/results/mod.ts'
import { planOf } from '../../results/runs.ts'
import { Prng } from '../../sim/prng.ts'
import { type Generated, generatedRun, loggedRun, normal, ONE_STAGE, SWEEP } from './generated.ts'

const sentenceOf = (...runs: MeasuredRun[][]): string => compareMany(runs.flat()).trend.text
const thrice = (label: string, more: Generated): MeasuredRun[] => [1, 2, 3].map(() => generatedRun({ label, ...more }))
const atDepth = (depth: number): string => `${ONE_STAGE}concurrency: ${depth}`

/** As if `paceline load` of this result format had made it, with this many jobs. */
function ofLine(run: MeasuredRun, format: 8 | 9, jobs: string): MeasuredRun {
  const steps = run.steps.map((step) => ({
    ...step,
    isOfLine: true,
    jobsFrom: 'auto' as const,
    load: { ...step.load, jobs },
    inFlight: { ...step.inFlight, jobs },
    counting: countingOf({ format }),
  }))
  return { ...run, steps }
}

it('names the largest gain, counts the others, and adds a loss', () => {
  const before = thrice('before', { plan: SWEEP })
  const after = (rates: Record<string, number>) => thrice('after', { plan: SWEEP, rate: (step) => rates[step] ?? 100 })

  expect(sentenceOf(before, after({ 'read-2': 191, 'read-8': 120 }))).toBe(
    '"after" is 91 % faster than "before" in 4 KiB gets at depth 2, and faster in 2 of 3 loads.',
  )
  expect(sentenceOf(before, after({ 'read-2': 191, 'read-8': 25 }))).toBe(
    '"after" is 75 % slower than "before" in 4 KiB gets at depth 8, but 91 % faster in 4 KiB gets at depth 2.',
  )
})

it('says so if further loads may have changed in the same direction', () => {
  const before = thrice('before', { plan: SWEEP })
  const after = [110, 120, 130].map((unsure) =>
    generatedRun({
      label: 'after',
      plan: SWEEP,
      rate: (step) => ({ 'read-2': 191, 'read-8': unsure + 10 })[step] ?? 100,
    }),
  )

  expect(sentenceOf(before, after)).toBe(
    '"after" is 91 % faster than "before" in 4 KiB gets at depth 2, and possibly faster in 1 more load.',
  )
})

it('says in which part the loads differ, also if the gate fails', () => {
  const runs = [...thrice('a', { plan: atDepth(8) }), ...thrice('b', { plan: atDepth(32), rate: 200, latency: 2 })]

  expect(sentenceOf(runs)).toMatch(/; the loads differ: depth 8 against depth 32\.$/)
  expect(compareMany(runs, { failAbove: 0.1 }).trend.text).toMatch(/^Worse .* depth 8 against depth 32\.$/)
})

it('says which runs were buffered', () => {
  const buffered = (more: Generated): MeasuredRun[] =>
    thrice('new', { rate: 200, ...more }).map((run) => ({
      ...run,
      steps: run.steps.map((step) => ({
        ...step,
        load: { ...step.load, buffered: 'true' },
        inFlight: { ...step.inFlight, buffered: 'true' },
      })),
    }))

  expect(sentenceOf(thrice('old', {}), buffered({}))).toMatch(/ faster .*; only the runs of "new" were buffered\.$/)
  expect(sentenceOf(thrice('old', { plan: atDepth(8) }), buffered({ plan: atDepth(32) }))).toMatch(
    /; the loads differ: depth 8 against depth 32; only the runs of "new" were buffered\.$/,
  )
})

it('names no flag for the former load if a user has changed the jobs', () => {
  const old = thrice('old', { plan: atDepth(8) }).map((run) => ofLine(run, 9, '8'))
  const now = thrice('new', { plan: atDepth(8), rate: 150 }).map((run) => ofLine(run, 9, '1'))

  expect(compareMany([...old, ...now]).trend.text).toMatch(/; the loads differ: 8 jobs against 1 job\.$/)
})

it('names the flag for the former load, if only new defaults changed it', () => {
  const old = thrice('old', { plan: atDepth(8) }).map((run) => ofLine(run, 8, '8'))
  const now = thrice('new', { plan: atDepth(8), rate: 150 }).map((run) => ofLine(run, 9, '1'))

  expect(compareMany([...old, ...now]).trend).toMatchObject({
    text: expect.stringMatching(/new defaults made the loads differ: --depth 1 gives the former load\.$/),
    tone: 'warning',
  })
})

it('names the best of several groups', () => {
  expect(sentenceOf(...[100, 150, 120].map((rate, at) => thrice(`g${at}`, { rate })))).toMatch(
    /^"g1" is 50 % faster than "g0" .*; it is the best of 3 groups\.$/,
  )
})

it('names no best from the seconds of single runs', () => {
  const runs = [100, 150, 120].map((rate, at) => loggedRun(Array(10).fill(rate), { label: `g${at}` }))
  const { trend, table } = compareMany(runs)

  expect(trend.text).toMatch(/^"g1" is 50 % faster than "g0" .*; none is surely the best of 3 groups\.$/)
  expect(table.best).toBeNull()
})

it('has nothing to compare in one loop', () => {
  expect(sentenceOf([1, 8].map((depth) => generatedRun({ label: 'a', plan: atDepth(depth) })))).toBe(
    'Nothing to compare: each load ran only once.',
  )
})

it('has at most 40 words and hides no sure loss, whatever is compared', { tags: ['soak'] }, () => {
  const random = new Prng(1)
  const oneOf = <T>(...all: readonly T[]): T => all[Math.floor(random.next() * all.length)] as T
  const long = 'a name with very many words '.repeat(3)
  const wordy = planOf(...[1, 2, 3].map((nth) => `name: ${long}${nth}, type: execute`))
  const failed: Partial<RunSummary> = { verdict: 'failed' }
  const openings = new Set<string>()

  for (let trial = 0; trial < 300; trial += 1) {
    const groups = oneOf(1, 1, 2, 2, 3, 9)
    const plans = oneOf([wordy], [SWEEP], [SWEEP, SWEEP.replace(', 32', '')], [atDepth(8), atDepth(32)])
    const labelOf = oneOf<(at: number) => string>(
      String,
      (at) => `${long}${at}`,
      (at) => `${long}${at} ${long}`,
    )
    const [spread, noise, failures, isOfLine] = [
      oneOf(0, 0.5),
      oneOf(0.001, 0.05),
      oneOf(0, 0, 0.1),
      oneOf(true, false),
    ]
    const levels = Array.from({ length: 40 }, () => Math.exp(spread * normal(random)))

    const runs = Array.from({ length: groups * oneOf(1, 3, 6) + 1 }, (_, at) => {
      const group = at % groups
      const era = groups === 1 ? Math.floor(at / 4) : group
      const level = (step: string, shift: number): number =>
        (levels[era + shift + (step.charCodeAt(step.length - 1) % 9)] ?? 1) * (1 + noise * normal(random))
      const run = generatedRun({
        label: labelOf(group),
        plan: plans[group % plans.length] ?? SWEEP,
        rate: (step) => 100 * level(step, 0),
        latency: (step) => level(step, 20),
        summary: random.next() < failures ? failed : {},
      })
      return isOfLine ? ofLine(run, era === 0 ? 8 : 9, era === 0 ? '8' : '1') : run
    })

    const unread = oneOf([], ['a folder is left out'])
    const { trend, table } = compareMany(runs, { unread })
    for (const { text } of [trend, compareMany(runs, { unread, failAbove: 0.1 }).trend]) {
      expect(text.split(/\s+/).length, text).toBeLessThanOrEqual(40)
      openings.add(
        text
          .replace(/^("|group).*/, 'a label')
          .split(' ', 2)
          .join(' '),
      )
    }

    const differences = table.rows.flatMap(({ cells }) => cells.at(-1)?.difference ?? [])
    if (groups <= 2 && differences.some(({ answer, isSure }) => isSure && answer === 'worse'))
      expect(trend.text).toMatch(/slower|worse|higher|behind|No group wins/i)
  }
  expect([...openings]).toEqual(expect.arrayContaining(['a label', 'Slower since', 'Worse by', 'No sure', 'No group']))
})
