/** When a peer notices that the process that started it is gone. */

import { PassThrough } from 'node:stream'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { HERE_EVERY_MS, KILLED_SIGNAL, listenToParent, SILENT_MAX_MS } from '../../../src/shared/system/parent.ts'

const ABORT_MS = 21_000

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }))
afterEach(() => void vi.useRealTimers())

/** `lines` arrive, one every few seconds; then a long time passes, and the input ends if `ends`. */
async function endAfter(lines: readonly string[], ends: boolean, hasPlan = false): Promise<string> {
  const input = new PassThrough()
  const end = listenToParent({ hasPlan: () => hasPlan, abortMs: () => ABORT_MS }, input).ended
  for (const line of lines) {
    input.write(line)
    await new Promise(setImmediate)
    await vi.advanceTimersByTimeAsync(HERE_EVERY_MS)
  }
  await vi.advanceTimersByTimeAsync(SILENT_MAX_MS)
  if (ends) input.end()
  await new Promise((resolve) => setImmediate(() => setImmediate(resolve)))
  return end.reason ?? 'runs'
}

it('the end of standard input ends it, silence does not', async () => {
  expect(await endAfter([], false)).toBe('runs')
  expect(await endAfter(['anything\n'], true)).toBe('standard input ended')
})

it('the silence of a remote parent ends a peer that has no plan', async () => {
  expect(await endAfter(['he', 're\n', 'here\n'], false)).toBe('the host that started it is silent')
})

it('with a plan, only the word of a remote parent ends it', async () => {
  expect(await endAfter(['here\n', 'nonstop\n'], true, true)).toBe('runs')
  expect(await endAfter(['here\nst', 'op\n'], false, true)).toBe('the command that started it has stopped it')
})

it('the end of a local parent ends a peer with a plan too', async () => {
  expect(await endAfter([], true, true)).toBe('standard input ended')
})

it('after the death of a remote parent, a peer first asks for an abort, and leaves if none comes', async () => {
  const input = new PassThrough()
  const { killed, ended } = listenToParent({ hasPlan: () => true, abortMs: () => ABORT_MS }, input)
  input.write('here\n')
  await new Promise(setImmediate)

  process.emit(KILLED_SIGNAL, KILLED_SIGNAL)
  await vi.advanceTimersByTimeAsync(ABORT_MS - 1)
  expect([killed.reason, ended.reason ?? 'runs']).toEqual([null, 'runs'])
  await vi.advanceTimersByTimeAsync(1)
  expect(ended.reason).toContain('was killed')
})
