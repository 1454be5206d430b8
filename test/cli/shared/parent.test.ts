/** When a peer notices that the process that started it is gone. */

import { PassThrough } from 'node:stream'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { HERE_EVERY_MS, parentEnd, SILENT_MAX_MS } from '../../../src/cli/shared/parent.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }))
afterEach(() => void vi.useRealTimers())

/** `lines` arrive, one every few seconds; then a long time passes, and the input ends if `ends`. */
async function endAfter(lines: readonly string[], ends: boolean): Promise<string> {
  const input = new PassThrough()
  const end = parentEnd(input)
  for (const line of lines) {
    input.write(line)
    await new Promise(setImmediate)
    await vi.advanceTimersByTimeAsync(HERE_EVERY_MS)
  }
  await vi.advanceTimersByTimeAsync(SILENT_MAX_MS)
  if (ends) input.end()
  return await Promise.race([end, new Promise<string>((resolve) => setImmediate(() => setImmediate(resolve, 'runs')))])
}

it('the end of standard input ends it, silence does not', async () => {
  expect(await endAfter([], false)).toBe('runs')
  expect(await endAfter(['anything\n'], true)).toBe('standard input ended')
})

it('after a sign of life, silence ends it too', async () => {
  expect(await endAfter(['he', 're\n', 'here\n'], false)).toBe('the host that started it is silent')
})

it('a peer that shall stay ignores both', async () => {
  expect(await endAfter(['here\n', 'here\nst', 'ay\n'], true)).toBe('runs')
  expect(await endAfter([`${'x'.repeat(200)}stay\n`], true)).toBe('standard input ended')
})
