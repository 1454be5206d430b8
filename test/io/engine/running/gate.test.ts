/** A stage waits at its gate, and releases what it holds however it ends. */

import { expect, it } from 'vitest'
import { type Gate, hold } from '../../../../src/io/engine/running/gate.ts'
import { idle } from '../../../../src/io/system/begin.ts'
import { atEnd } from '../../../../src/io/system/disposables.ts'
import { IoError } from '../../../../src/shared/io-errors.ts'
import type { StageResult } from '../../../../src/work/types.ts'

const options = { startAt: 0, signal: new AbortController().signal }

/** Returns a stage that notes its steps. It lists after the release, until `listing` settles. */
function noting(steps: string[], listing = async () => {}): (gate: Gate) => Promise<StageResult> {
  return async (gate) => {
    using _held = atEnd(() => steps.push('closed'))
    steps.push('opened')
    await gate.released()
    await listing()
    steps.push('listed')
    const start = await gate.start()
    steps.push('ran')
    return await idle(start)
  }
}

it('goes on only as far as the agent lets it', async () => {
  const steps: string[] = []
  const stage = await hold(noting(steps))
  expect(steps).toEqual(['opened'])
  expect(await stage.finishArming(options)).toBe(true)
  expect(steps).toEqual(['opened', 'listed'])
  expect(await stage.run(options)).toMatchObject({ status: 'ok' })
  expect(steps).toEqual(['opened', 'listed', 'ran', 'closed'])
})

it('leaves out no step if the agent only calls run', async () => {
  const steps: string[] = []
  await (await hold(noting(steps))).run(options)
  expect(steps).toEqual(['opened', 'listed', 'ran', 'closed'])
})

it.each([
  [false, ['opened', 'closed']],
  [true, ['opened', 'listed', 'closed']],
])('a dropped stage never runs, and releases all (after its listing: %s)', async (hasListed, expected) => {
  const steps: string[] = []
  const stage = await hold(noting(steps))
  if (hasListed) await stage.finishArming(options)

  await stage.drop()
  expect(steps).toEqual(expected)
  expect(await stage.finishArming(options)).toBe(false)
  expect(await stage.run(options)).toMatchObject({ status: 'failed', code: 'BAD_WORK' })
})

it("a drop doesn't wait for a listing that hangs, and the stage ends when it comes back", async () => {
  const steps: string[] = []
  const listing = Promise.withResolvers<void>()
  const stage = await hold(noting(steps, () => listing.promise))
  const arming = stage.finishArming(options)

  await stage.drop()
  listing.resolve()
  expect(await arming).toBe(false)
  expect(await stage.run(options)).toMatchObject({ code: 'BAD_WORK' })
  expect(steps).toEqual(['opened', 'listed', 'closed'])
})

it.each([
  [options.signal, 'NO_OBJECTS'],
  [AbortSignal.abort(), 'CANCELLED'],
])('a stage that throws waits for no other agent, and its result says why', async (signal, code) => {
  const stage = await hold(noting([], () => Promise.reject(new IoError('NO_OBJECTS', 'There are none'))))
  expect(await stage.finishArming(options)).toBe(false)
  expect(await stage.run({ ...options, signal })).toMatchObject({ status: 'failed', code })
})
