/** An agent times its commands from the true start of its load. */

import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { NOT_BEGUN, now, withCommands } from '../../../../src/io/mod.ts'
import { resultSince } from '../../../../src/io/system/begin.ts'
import type { RunOptions } from '../../../../src/work/types.ts'
import { allowing, context, tempFolder } from '../../helpers.ts'

it('a command is not early if the load starts late, or if its first report is slow', async () => {
  const run = async ({ onStarted, onProgress }: RunOptions) => {
    await sleep(50)
    const startedAt = now()
    onStarted?.(startedAt)
    await sleep(100)
    onProgress?.({ ...NOT_BEGUN, seconds: 0.06 })
    await sleep(100)
    return resultSince(startedAt)
  }
  // It is still running when the report comes.
  const command = { name: 'x', atMs: 20, command: 'sleep', args: ['0.3'], env: {}, timeoutMs: null }
  const place = { context: context(), containment: { ...allowing(tempFolder()), allowExec: true } }
  const { actions } = await withCommands(
    run,
    [command],
    place,
  )({
    startAt: now(),
    signal: new AbortController().signal,
  })
  expect(actions?.[0]?.exitCode).toBe(0)
  expect(actions?.[0]?.atMs).toBeGreaterThanOrEqual(20)
})
