/** Many lanes on a FUSE file system, which does one read after another if the caller has to wait for each. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { allowPlan, resolveContainment } from '../../../src/io/mod.ts'
import type { StageProgress } from '../../../src/work/types.ts'
import {
  context,
  countOf,
  execute,
  isRoot,
  onCleanup,
  onFiles,
  op,
  operations,
  runStage,
  startEngine,
  tempFolder,
} from '../helpers.ts'
import { hangingMount } from './hanging-mount.ts'

const canMount = isRoot && existsSync('/dev/fuse')

const LANES = 8

const CASES = ['direct', 'file'].flatMap((scheme) => [['get', scheme] as const, ['put', scheme] as const])

it.skipIf(!canMount).each(CASES)(
  'a slow %s does not stop the other lanes: %s:// on FUSE (needs root)',
  async (name, scheme) => {
    const folder = tempFolder()
    const script = path.join(import.meta.dirname ?? 'test/io/engine', 'slow-mount.ts')
    const server = spawn(process.execPath, [script, folder, `--together=${LANES}`], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const ended = once(server, 'exit')
    onCleanup(async () => {
      server.stdin.end()
      await ended
    })
    await once(server.stdout, 'data')
    const { engine } = onFiles(scheme, folder)
    const base = `${scheme}://${folder}/`
    const slow = name === 'get' ? op('get', `${base}*`, { rangeBytes: 4096 }) : op('put', base)
    const ran = await runStage(engine, operations([slow], 10 * LANES, { concurrency: LANES }))
    expect(countOf(ran, name)).toEqual({ count: 10 * LANES, bytes: 40_960 * LANES, errors: 0 })
    server.stdin.end()
    const [text] = await once(server.stdout, 'data')
    // What the file system itself has counted.
    expect(Number(text)).toBe(LANES)
  },
)

it.skipIf(!canMount).each([false, true])(
  'a mount that hangs during a listing fails the stage, and does not block the agent (cache dropped: %s; needs root)',
  async (dropsCache) => {
    await using mount = await hangingMount('--hangs-at=READDIR')
    const { engine } = onFiles('file', mount.folder)
    const work = operations([op('get', `file://${mount.folder}/*`)], 10, { opTimeoutMs: 1000, dropsCache })
    const result = await runStage(engine, work)
    expect(result).toMatchObject({ code: 'LANE_LOST', reason: expect.stringContaining('The listing hangs') })
  },
)

it.skipIf(!canMount)(
  'a stage that is cancelled while its mount hangs keeps its results, and does not blame Paceline (needs root)',
  async () => {
    await using mount = await hangingMount()
    const { engine } = onFiles('direct', mount.folder)
    const reads = op('get', `direct://${mount.folder}/*`, { rangeBytes: 4096 })
    const cancel = new AbortController()
    const onProgress = ({ ops, waiting }: StageProgress) => {
      if (ops > 0) mount.hang()
      if (waiting !== undefined) cancel.abort()
    }
    // The kernel has to ask the server for a folder that doesn't exist.
    const targets = [`direct://${mount.folder}/missing/`]
    const work = execute([reads], { durationMs: 60_000, concurrency: 2 })
    const result = await runStage(engine, work, context({ targets }), { signal: cancel.signal, onProgress })
    expect(result).toMatchObject({ code: 'CANCELLED', storage: [] })
    expect(countOf(result, 'get').count).toBeGreaterThan(0)
    const codes = result.diagnostics?.map(({ code }) => code)
    expect(codes).toContain('LANES_ABANDONED')
    expect(codes).not.toContain('LANES_IDLE')
  },
)

it.skipIf(!canMount)('a target that hangs does not block a stage that uses another one (needs root)', async () => {
  await using mount = await hangingMount()
  const { engine } = onFiles('file', mount.folder)
  mount.hang()
  const targets = [`file://${mount.folder}/missing/`]
  const result = await runStage(engine, operations([op('put', 'null://x/')], 10), context({ targets }))
  expect(result).toMatchObject({ status: 'ok', storage: [] })
})

const validationOf = (folder: string, opTimeoutMs: number) => {
  const targets = ['a', 'b'].map(() => ({ uri: `file://${folder}/`, writes: true }))
  return { type: 'validation', targets, bytesNeeded: 0, commands: [], opTimeoutMs } as const
}

it.skipIf(!canMount).each([
  ['stops answering', '--hangs-at=CREATE', 1],
  ['answers everything but writes', '--hangs-in=WRITE', 10],
])('a validation fails and names a mount that %s (needs root)', async (_, flag, seconds) => {
  await using mount = await hangingMount(flag)
  const { engine } = onFiles('file', mount.folder)
  const { code, reason } = await runStage(engine, validationOf(mount.folder, 1000))
  const advice = 'Check its mount and its server, or raise op_timeout'
  expect({ code, reason }).toEqual({
    code: 'LANE_LOST',
    reason: `The validation hangs. The storage of file://${mount.folder}/ does not answer (waited ${seconds} s). ${advice}`,
  })
  // The engine replaces the thread that hangs.
  expect(await runStage(engine, operations([op('put', 'null://x/')], 10))).toMatchObject({ status: 'ok' })
})

it.skipIf(!canMount)('a validation can be cancelled while its write hangs (needs root)', async () => {
  await using mount = await hangingMount('--hangs-in=WRITE')
  const { engine } = onFiles('file', mount.folder)
  const cancel = new AbortController()
  void mount.hasHeld.then(() => cancel.abort())
  const result = await runStage(engine, validationOf(mount.folder, 600_000), context(), { signal: cancel.signal })
  expect(result).toMatchObject({ code: 'CANCELLED' })
  await engine.close()
})

it.skipIf(!canMount)('a mount that hangs in the search for foreign files fails the stage (needs root)', async () => {
  await using mount = await hangingMount('--hangs-at=READDIR')
  const base = `file://${mount.folder}/`
  const engine = startEngine(allowPlan(resolveContainment([], false), [base]))
  const result = await runStage(
    engine,
    operations([op('put', base), op('delete', `${base}*`)], 10, { opTimeoutMs: 1000 }),
  )
  expect(result).toMatchObject({ code: 'LANE_LOST', reason: expect.stringContaining('The listing hangs') })
})
