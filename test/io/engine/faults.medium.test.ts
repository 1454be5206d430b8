import { execFileSync } from 'node:child_process'
import { chmodSync, closeSync, mkdirSync, openSync, unlinkSync, writeFileSync, writeSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { now } from '../../../src/io/mod.ts'
import {
  cleanup,
  context,
  countOf,
  dataIn,
  execute,
  isRoot,
  objectSet,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
  validation,
} from '../helpers.ts'

describe('storage that misbehaves', () => {
  it('a folder without permission fails validation', () => {
    const { folder } = onFiles()
    mkdirSync(`${folder}/data`)
    chmodSync(`${folder}/data`, 0o500)

    // Without its privileges, root is bound by permissions like any other user.
    const unprivileged = isRoot ? ['setpriv', '--bounding-set=-all', '--inh-caps=-all'] : []
    const runtime = process.versions.deno === undefined ? [process.execPath] : [process.execPath, 'run', '-A']
    const script = fileURLToPath(new URL('../lanes/forbidden.ts', import.meta.url))
    const output = execFileSync('env', [...unprivileged, ...runtime, script, `file://${folder}/`], { encoding: 'utf8' })

    const checked = JSON.parse(output).validation
    expect(checked).toMatchObject({ status: 'failed', code: 'NOT_WRITABLE' })
    expect(checked.text).toContain('permission denied')
  })

  it('validation fails if the target is a file, or missing and only read', async () => {
    const { folder, base, engine } = onFiles()
    const missing = await runStage(engine, validation(base, false))
    expect(missing).toMatchObject({ status: 'failed', code: 'NOT_REACHABLE' })
    expect(missing.reason).toContain('does not exist')
    writeFileSync(`${folder}/data`, '')
    const file = await runStage(engine, validation(base, true))
    expect(file).toMatchObject({ status: 'failed', code: 'NOT_WRITABLE' })
  })

  it('an object that vanishes between the listing and the get is an error, and the stage continues', async () => {
    const { folder, base, engine } = onFiles()
    mkdirSync(`${folder}/data`)
    for (const name of ['a', 'b']) writeFileSync(`${folder}/data/${name}.bin`, name)
    const { signal } = new AbortController()
    const stage = await engine.arm(operations([op('get', `${base}*.bin`)], 200), context())
    expect(await stage.finishArming({ signal })).toBe(true)
    unlinkSync(`${folder}/data/a.bin`)

    const ran = await stage.run({ startAt: now(), signal })
    expect(ran.status).toBe('ok')
    expect(ran.errorSamples.map(({ message }) => message).join()).toContain('a.bin: does not exist')
    const { count, bytes, errors } = countOf(ran, 'get')
    expect([count > 0, bytes === count, ran.objects.missing === errors]).toEqual([true, true, true])
  })

  it('a stage has failed if more of its operations failed than allowed', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { count: 10 })
    await runStage(engine, prepare([set]))
    for (const name of dataIn(`${folder}/data`).slice(0, 3)) unlinkSync(`${folder}/data/${name}`)
    const gets = (errorShareMax?: number) =>
      operations([op('get', `${base}*`)], 1000, {
        prepared: [set],
        ...(errorShareMax === undefined ? {} : { errorShareMax }),
      })
    const strict = await runStage(engine, gets(0.1))
    const { count, errors } = countOf(strict, 'get')
    // 3 of 10 objects are missing, so about 300 of 1000 random gets fail. Their share has one decimal, so it isn't rounded.
    expect([count + errors, errors > 200, errors < 400]).toEqual([1000, true, true])
    const share = errors / 10
    expect(strict).toMatchObject({
      status: 'failed',
      code: 'TOO_MANY_ERRORS',
      reason: `${share} % of all operations failed; max_error_share allows 10 %: does not exist (ENOENT)`,
      failures: [{ op: 'get', reason: 'does not exist (ENOENT)', count: errors }],
    })

    // The overload of a search doesn't explain missing objects.
    const step = await runStage(engine, { ...gets(0.1), mayOverload: true })
    expect(step.code).toBe('TOO_MANY_ERRORS')

    expect((await runStage(engine, gets(0.5))).status).toBe('ok')
    expect((await runStage(engine, gets())).status).toBe('ok')
  })

  it('verification finds a changed byte', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { count: 1, size: { kind: 'fixed', bytes: 50_000 } })
    await runStage(engine, prepare([set]))
    const fd = openSync(`${folder}/data/prepared-00000000.dat`, 'r+')
    writeSync(fd, Buffer.from([1, 2, 3, 4]), 0, 4, 40_000)
    closeSync(fd)
    const ran = await runStage(engine, execute([op('get', `${base}*`)], { prepared: [set], verify: true }))
    const { errors } = countOf(ran, 'get')
    expect([ran.status, errors > 0]).toEqual(['ok', true])
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors })
    expect(ran.errorSamples).toHaveLength(1)
    expect(ran.errorSamples[0]?.message).toMatch(/byte 4000\d is not what was written/)

    const limited = execute([op('get', `${base}*`)], { prepared: [set], verify: true, errorShareMax: 0.5 })
    expect(await runStage(engine, limited)).toMatchObject({ status: 'failed', code: 'CORRUPT' })
  })

  it('strict cleanup fails on a missing object after deleting the rest; a tolerant one does not', async () => {
    const { folder, base, engine } = onFiles()
    const set = objectSet(base, { count: 5 })
    await runStage(engine, prepare([set]))
    unlinkSync(`${folder}/data/prepared-00000002.dat`)
    const strict = await runStage(engine, cleanup([set], { mode: 'strict' }))
    expect(strict).toMatchObject({ status: 'failed', code: 'CLEANUP_INCOMPLETE', objects: { deleted: 4 } })
    const tolerant = await runStage(engine, cleanup([set]))
    expect(tolerant).toMatchObject({ status: 'ok', objects: { deleted: 0, missing: 5 } })
  })

  it('a lane that hangs fails the stage, which says so', async () => {
    const { engine } = onFiles()
    const endless = op('put', 'null://x/', { size: { kind: 'fixed', bytes: 2 ** 50 } })
    const ran = await runStage(engine, execute([endless], { opTimeoutMs: 10 }))
    expect(ran).toMatchObject({
      status: 'failed',
      code: 'LANE_LOST',
      reason: expect.stringContaining('the storage does not answer'),
    })
  })

  it('an operation that takes longer than allowed is counted as timed out', async () => {
    const { engine } = onFiles()
    const slow = op('put', 'null://x/', { size: { kind: 'fixed', bytes: 256 << 20 } })
    const ran = await runStage(engine, execute([slow], { opTimeoutMs: 0.01 }))
    const { errors } = countOf(ran, 'put')
    expect(countOf(ran, 'put')).toEqual({ count: 0, bytes: 0, errors })
    expect([ran.status, errors > 0, ran.measuring.timedOut]).toEqual(['ok', true, errors])
    expect(ran.errorSamples[0]?.message).toContain('the limit is')
  })
})
