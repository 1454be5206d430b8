/** What counts for `timeout_secs`. */

import { expect, it } from 'vitest'
import { withTimeLimit } from '../../src/agent/time-limit.ts'
import { Lease, now, sleep } from '../../src/io/mod.ts'
import { resultSince, runStage } from '../../src/io/system/begin.ts'
import type { ArmedStage } from '../../src/work/types.ts'

const { signal } = new AbortController()
const run: ArmedStage['run'] = (options) => runStage(options, async (startedAt) => resultSince(startedAt))

it('a listing that takes too long fails the stage', async () => {
  const stage = withTimeLimit(
    {
      run,
      finishArming: (options) =>
        sleep(60_000, options.signal).then(
          () => true,
          () => false,
        ),
    },
    20,
    new Lease(),
  )
  expect(await stage.finishArming({ signal })).toBe(false)
  expect(await stage.run({ signal, startAt: now() })).toMatchObject({ status: 'failed', code: 'STAGE_TIMED_OUT' })
})

it("the wait for other agents doesn't count", async () => {
  const stage = withTimeLimit({ run, finishArming: async () => true }, 20, new Lease())
  expect(await stage.finishArming({ signal })).toBe(true)
  await sleep(50)
  expect(await stage.run({ signal, startAt: now() })).toMatchObject({ status: 'ok' })
})

it("a drop of caches after the listing doesn't count", async () => {
  const finishArming: ArmedStage['finishArming'] = async (options) => {
    options.onAllListed?.()
    await sleep(50)
    return !options.signal.aborted
  }
  expect(await withTimeLimit({ run, finishArming }, 20, new Lease()).finishArming({ signal })).toBe(true)
})
