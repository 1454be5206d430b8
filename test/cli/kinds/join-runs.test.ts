import { expect, it } from 'vitest'
import { joinRuns, type PastRun } from '../../../src/cli/kinds/mod.ts'

/** A folder of a run that began at `startAt`, with these decisions after its start. */
function folder(dir: string, startAt: number, ...kinds: string[]): PastRun {
  const decisions = ['start', ...kinds].map((kind, sequence) => ({ kind, sequence, members: ['a', 'b'], startAt }))
  return { dir, iterations: [], decisions, statesOf: () => [], journalOf: () => [] }
}

it('verify follows the side of a split that has come furthest', () => {
  const gaveUp = folder('gave-up', 1, 'release', 'abort')
  const wentOn = folder('went-on', 1, 'release', 'release')
  expect(joinRuns([gaveUp, wentOn]).dir).toBe('went-on')
  expect(joinRuns([wentOn, gaveUp]).dir).toBe('went-on')
})

it('verify refuses the folders of different runs', () => {
  expect(() => joinRuns([folder('one', 1), folder('other', 2)])).toThrow('one and other are results of different runs')
})
