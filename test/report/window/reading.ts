/** What the tests of windows share. */

import { expect } from 'vitest'
import { readWindows } from '../../../src/cli/commands/report-windows.ts'
import type { Window, WindowFigures } from '../../../src/report/window/types.ts'
import { parseWindow } from '../../../src/shared/time-window.ts'
import type { Truth } from '../../results/histories.ts'

export async function windowsOf(dir: string, ...texts: string[]): Promise<readonly Window[]> {
  const windows = texts.map(parseWindow).map((one) => (typeof one === 'string' ? expect.unreachable(one) : one))
  return (await readWindows(dir, windows)).windows
}

export function expectNear(value: number | null | undefined, truth: number, share: number, what: string): void {
  expect(Math.abs((value ?? Number.NaN) / truth - 1), `${what}: ${value} instead of ${truth}`).toBeLessThanOrEqual(
    share,
  )
}

/** Counts must be exact, and percentiles within 5 %. */
export function expectTruth(figures: WindowFigures | null | undefined, truth: Truth, seconds: number): void {
  const { ops, bytes, errors } = truth
  expect(figures).toMatchObject({ ops, bytes, errors })
  expectNear(figures?.opsPerSecond, ops / seconds, 0.001, 'rate')
  expectNear(figures?.meanUs, truth.meanNs / 1000, 0.001, 'mean')
  expectNear(figures?.p50Us, truth.percentileNs(50) / 1000, 0.05, 'p50')
  expectNear(figures?.p99Us, truth.percentileNs(99) / 1000, 0.05, 'p99')
  expectNear(figures?.maxUs, truth.maxNs / 1000, 0.01, 'maximum')
}
