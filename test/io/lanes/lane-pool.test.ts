/** The thread that plans stages starts with the engine. Nothing is left after the engine's end, whenever that is. */

import { readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it } from 'vitest'
import { newPool } from '../../../src/io/engine/tasks/run-task.ts'
import { lanesOf } from '../../../src/io/lanes/assignments.ts'
import { ringsFor, ringsOf } from '../../../src/io/lanes/rings.ts'
import { resolveContainment } from '../../../src/io/mod.ts'
import { isOnDevice } from '../../../src/io/stores/mounts.ts'
import { native } from '../../../src/io/system/native.ts'
import { context, execute, objectSet, onCleanup, op, prepare, runStage, tempFolder } from '../helpers.ts'
import { createTestEngine } from '../test-plan.ts'

const nothing = resolveContainment(['null://'], false)

function workOf(concurrency: number) {
  return execute([op('put', 'null://x/')], { concurrency })
}

/** The IDs of this process's threads. Their number says less, because Linux still lists a thread for a moment after it was joined. */
function threads(): string[] {
  return readdirSync('/proc/self/task')
}

it('an engine that is closed while it arms a stage starts no more threads', async () => {
  const engine = createTestEngine(nothing, { works: [workOf(4)] })
  const refused = expect(engine.arm(workOf(4), context())).rejects.toMatchObject({ code: 'CLOSED' })
  await engine.close()
  await refused
})

it('a closed pool gives no threads, not even to a stage that is waiting for them', async () => {
  const pool = newPool()
  const waiting = pool.take(3)
  const refused = expect(waiting).rejects.toMatchObject({ code: 'LANE_LOST' })
  await pool.close()
  await refused
  await expect(pool.take(1)).rejects.toMatchObject({ code: 'CLOSED' })
})

it('a stage that is being armed gets no threads from a pool that is closing', async () => {
  const pool = newPool()
  await pool.take(2)
  const refused = expect(pool.take(2)).rejects.toMatchObject({ code: 'CLOSED' })
  await pool.close()
  await refused
})

it.skipIf(native() === null)('each lane has a small thread, which ends with the stage', async () => {
  const engine = createTestEngine(nothing)
  onCleanup(() => engine.close())
  await runStage(engine, workOf(1))
  const before = threads()
  const armed = await engine.arm(workOf(200), context())
  const added = (): number => threads().filter((id) => !before.includes(id)).length
  expect(added()).toBe(200)
  const { measuring, status } = await armed.run({ startAt: 0, signal: new AbortController().signal })
  expect([status, measuring.lanes]).toEqual(['ok', 200])
  await expect.poll(added).toBe(0)
})

// On Deno, two event queues of the runtime stay open for each engine that has worked.
it.skipIf(process.versions.deno !== undefined)('a closed engine leaves no open files', async () => {
  const base = `file://${tempFolder()}/`
  const counts: number[] = []
  for (let i = 0; i < 3; i++) {
    const engine = createTestEngine(resolveContainment([base], false))
    const set = objectSet(base, { count: 100 })
    expect((await runStage(engine, prepare([set], { concurrency: 20 }))).status).toBe('ok')
    await engine.close()
    counts.push(readdirSync('/proc/self/fd').length)
  }
  expect(counts[2]).toBe(counts[0])
})

it('lanes share a thread on each core, but spare half of them for a disk with one queue and few requests', () => {
  expect([1, 2, 3, 64].map((cores) => ringsFor(16, true, cores))).toEqual([1, 1, 2, 32])
  expect([ringsFor(16, false, 2), ringsFor(64, true, 2)]).toEqual([2, 2])
})

it.skipIf(!isOnDevice(tmpdir()))(
  'lanes share threads only for direct reads of ranges, because other operations may block',
  () => {
    const direct = op('get', `direct://${tmpdir()}/*`, { rangeBytes: 4096 })
    const sharing = (ops: Parameters<typeof execute>[0], verify = false): boolean => {
      const work = execute(ops, { concurrency: 1024, verify })
      return ringsOf(work, lanesOf(work, context(), 1024)).length > 0
    }
    expect(sharing([direct])).toBe(true)
    for (const other of [
      { ...direct, uris: [`file://${tmpdir()}/*`] },
      { ...direct, rangeBytes: null },
      op('put', `direct://${tmpdir()}/`),
      op('write', `direct://${tmpdir()}/*`, { blockBytes: 131_072 }),
    ]) {
      expect(sharing([direct, other])).toBe(false)
    }
    const large = [{ ...direct, rangeBytes: 131_072 }]
    expect([sharing(large), sharing(large, true), sharing([direct], true)]).toEqual([true, false, true])
  },
)
