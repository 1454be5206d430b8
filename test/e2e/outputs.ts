import { expect } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { checksOf, resultOf } from '../../src/criteria/mod.ts'

/** The last line of a plan that completed. On a busy machine, its results may be doubtful. */
export const COMPLETED = /^(PASSED|DOUBTFUL) {3}\S+report\.html$/m

/** For the output of a load without a fixed rate. Other tests may saturate the CPUs, so that is the one problem that it may have. */
export function expectCompleted(output: string): void {
  // The checks stand below the lines of the stages. A slow agent changes no verdict.
  const [, last = ''] = output.split(/^ +.* size x depth .*$/m)
  const broken = (last.match(/^ +[!✗] .*$/gm) ?? []).filter((line) => !/median agent/.test(line))
  expect(
    broken.filter((line) => !/CPU|client/.test(line)),
    output,
  ).toEqual([])
  expect(last, output).toMatch(broken.length > 0 ? /^DOUBTFUL /m : /^PASSED /m)
}

/**
 * Only a busy machine may keep the run from passing. It explains a pause only in an iteration which says that an agent stood still or
 * had no CPU time to spare. `ofMachine`: more checks of this run that depend on the machine, such as `rate_reached`.
 */
export function expectPassed(
  { verdict, checks, stages }: Pick<RunSummary, 'verdict' | 'checks' | 'stages'>,
  ofMachine: readonly string[] = [],
): void {
  const paused = stages.filter(({ diagnostics }) => diagnostics.some(({ code }) => breaks(code, 'no_pause')))
  const isExplained = paused.every(({ diagnostics }) =>
    diagnostics.some(({ code }) => code === 'PAUSE_UNSURE' || breaks(code, 'client_had_room')),
  )
  const isUnsure = stages.some(({ diagnostics }) => diagnostics.some(({ code }) => code === 'PAUSE_UNSURE'))
  const ofBusyMachine = ['client_had_room', 'in_step', ...ofMachine]
  if (isExplained && (paused.length > 0 || isUnsure)) ofBusyMachine.push('no_pause')
  const doubts = checks.filter((check) => check.verdict !== 'passed')
  expect(doubts.filter(({ name }) => !ofBusyMachine.includes(name))).toEqual([])
  expect(verdict).toBe(doubts.length === 0 ? 'passed' : 'doubtful')
}

function breaks(code: string, check: string): boolean {
  return resultOf({ code }) === 'broken' && checksOf({ code }).includes(check)
}
