/**
 * Faults of files have the same effect and the same reports with `direct:` and `file:`, and on shared and separate
 * threads.
 */

import { execFile, execFileSync } from 'node:child_process'
import { chmodSync, chownSync, mkdirSync, truncateSync, unlinkSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import {
  cleanup,
  context,
  countOf,
  dataIn,
  execute,
  isRoot,
  MANY_LANES,
  mountSmall,
  objectSet,
  onDiskToFill,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
  tempFolder,
  validation,
} from '../helpers.ts'

/** `nobody` on Linux. */
const NOBODY = 65_534

const SCHEMES = ['file', 'direct'].flatMap((scheme) => [[scheme, 2] as const, [scheme, MANY_LANES] as const])

describe.each(SCHEMES)('%s:// with %i lanes', (scheme, concurrency) => {
  it('missing and truncated objects are counted by kind, and the stage continues', async () => {
    const { folder, base, engine } = onFiles(scheme)
    const set = objectSet(base, { count: 4 })
    expect((await runStage(engine, prepare([set], { concurrency }))).status).toBe('ok')
    unlinkSync(`${folder}/data/prepared-00000001.dat`)
    truncateSync(`${folder}/data/prepared-00000002.dat`, 100)
    for (const rangeBytes of [null, 4096]) {
      const ran = await runStage(
        engine,
        operations([op('get', `${base}*`, { rangeBytes })], 200, { prepared: [set], concurrency }),
      )
      const { count, bytes, errors } = countOf(ran, 'get')
      expect(ran.status).toBe('ok')
      expect([count + errors, bytes]).toEqual([200, 4096 * count])
      expect([count > 0, ran.objects.missing > 0, ran.objects.missing < errors]).toEqual([true, true, true])
      const messages = ran.errorSamples.map(({ message }) => message).join('\n')
      expect(messages).toContain('prepared-00000001.dat: does not exist')
      expect(messages).toContain('prepared-00000002.dat: ends after 100 of 4096 bytes')
    }
  })

  it('faults are counted in a series of equal operations too', async () => {
    const { folder, base, engine } = onFiles(scheme)
    const set = objectSet(base, { count: 4 })
    expect((await runStage(engine, prepare([set], { concurrency }))).status).toBe('ok')
    unlinkSync(`${folder}/data/prepared-00000001.dat`)
    truncateSync(`${folder}/data/prepared-00000002.dat`, 100)
    const ran = await runStage(engine, operations([op('get', `${base}*`)], 400, { prepared: [set], concurrency }))
    const { count, bytes, errors } = countOf(ran, 'get')
    expect([ran.status, bytes]).toEqual(['ok', 4096 * count])
    // Half of the objects are good, and all are equally likely.
    expect(Math.abs(errors / (count + errors) - 0.5)).toBeLessThan(0.2)
    expect(ran.failures.reduce((sum, one) => sum + one.count, 0)).toBe(errors)
    const messages = ran.errorSamples.map(({ message }) => message).join('\n')
    expect(messages).toContain('prepared-00000001.dat: does not exist')
    expect(messages).toContain('prepared-00000002.dat: ends after 100 of 4096 bytes')
    expect(messages).not.toMatch(/prepared-0000000[03]/)
  })

  it('ranges of empty objects are read', async () => {
    const { base, engine } = onFiles(scheme)
    const set = objectSet(base, { count: 4, size: { kind: 'fixed', bytes: 0 } })
    expect((await runStage(engine, prepare([set], { concurrency }))).status).toBe('ok')
    const gets = execute([op('get', `${base}*`, { rangeBytes: 4096 })], { prepared: [set], concurrency })
    const { count, bytes, errors } = countOf(await runStage(engine, gets), 'get')
    expect([count > 0, bytes, errors]).toEqual([true, 0, 0])
  })

  it('objects in a folder that is missing are errors, and the stage takes its time', async () => {
    const { base, engine } = onFiles(scheme)
    const set = objectSet(`${base}gone/`, { count: 4 })
    const gets = execute([op('get', `${base}gone/*`)], { prepared: [set], concurrency, durationMs: 300 })
    const ran = await runStage(engine, gets)
    const { count, errors } = countOf(ran, 'get')
    expect([ran.status, count, errors > 0]).toEqual(['ok', 0, true])
    // The errors must not push the beginning of the measured time away.
    expect(ran.seconds).toBeGreaterThan(0.1)
  })

  it('a cancelled stage does not finish large objects', async () => {
    const { folder, base, engine } = onFiles(scheme)
    mkdirSync(`${folder}/data`)
    writeFileSync(`${folder}/data/large`, '')
    // It occupies no space, but reading it takes minutes.
    truncateSync(`${folder}/data/large`, 2 ** 42)
    const cancel = new AbortController()
    const gets = execute([op('get', `${base}large`)], { concurrency, durationMs: 60_000 })
    const ran = await runStage(engine, gets, context(), { signal: cancel.signal, onProgress: () => cancel.abort() })
    expect(ran).toMatchObject({ status: 'failed', code: 'CANCELLED', errorSamples: [] })
    expect(ran.warnings.join()).not.toContain('abandoned')
  })

  it('an object that was replaced by something else is an error and does not block', async () => {
    const { folder, base, engine } = onFiles(scheme)
    const set = objectSet(base, { count: 2 })
    await runStage(engine, prepare([set], { concurrency }))
    for (const name of dataIn(`${folder}/data`)) unlinkSync(`${folder}/data/${name}`)
    execFileSync('mkfifo', [`${folder}/data/prepared-00000000.dat`])
    mkdirSync(`${folder}/data/prepared-00000001.dat`)
    const ran = await runStage(engine, operations([op('get', `${base}*`)], 20, { prepared: [set], concurrency }))
    expect(ran.status).toBe('ok')
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 20 })
    expect(ran.failures.reduce((sum, { count }) => sum + count, 0)).toBe(20)
  })

  it.skipIf(!isRoot)(
    'a full file system fails a prepare, with what was made; a workload counts it (needs root)',
    async () => {
      const { folder, base, engine } = onDiskToFill(scheme, 4 << 20)
      const size = { kind: 'fixed', bytes: 65_536 } as const
      const set = objectSet(base, { count: 100, size })
      const checked = await runStage(engine, validation(base, true, 100 * size.bytes))
      expect(checked).toMatchObject({ status: 'failed', code: 'NO_SPACE' })
      expect(checked.reason).toContain('free')
      const made = await runStage(engine, prepare([set], { concurrency }))
      expect(made).toMatchObject({ status: 'failed', code: 'PREPARE_INCOMPLETE' })
      expect(made.reason).toContain('no space left on the device (ENOSPC)')
      const { count, bytes, errors } = countOf(made, 'put')
      expect([count > 3, count < 100, bytes]).toEqual([true, true, count * size.bytes])
      expect(made.objects.created).toBe(count)
      // At most one per lane.
      expect(errors).toBeGreaterThan(0)
      expect(errors).toBeLessThanOrEqual(concurrency)
      const ran = await runStage(engine, operations([op('put', base, { size })], 40, { concurrency }))
      const puts = countOf(ran, 'put')
      expect([ran.status, puts.count + puts.errors, puts.bytes]).toEqual(['ok', 40, puts.count * size.bytes])
      expect(puts.errors).toBeGreaterThan(20)
      expect(ran.errorSamples).toEqual([{ message: expect.stringContaining('ENOSPC'), count: puts.errors }])
      const cleaned = await runStage(engine, cleanup([set], { putUris: [base], concurrency }))
      expect(cleaned).toMatchObject({ status: 'ok', errorSamples: [] })
      expect(dataIn(`${folder}/data`)).toEqual([])
    },
  )

  it.skipIf(!isRoot)(
    'a read-only file system fails all but reading, and nothing of it is lost (needs root)',
    async () => {
      const { folder, base, engine } = onFiles(scheme, mountSmall(4 << 20))
      const set = objectSet(base, { count: 10 })
      expect((await runStage(engine, prepare([set], { concurrency }))).status).toBe('ok')
      execFileSync('mount', ['-o', 'remount,ro', folder])
      const readOnly = expect.stringContaining('the file system is read-only (EROFS)')
      const checked = await runStage(engine, validation(base, true))
      expect(checked).toMatchObject({ status: 'failed', code: 'NOT_WRITABLE', reason: readOnly })
      const made = await runStage(engine, prepare([objectSet(base, { count: set.count + 10 })], { concurrency }))
      expect(made).toMatchObject({ status: 'failed', code: 'PREPARE_INCOMPLETE', reason: readOnly })
      expect(made.objects.created).toBe(0)
      const ops = [op('get', `${base}prepared-*`), op('put', base)]
      const ran = await runStage(engine, operations(ops, 100, { prepared: [set], verify: true, concurrency }))
      const [gets, puts] = [countOf(ran, 'get'), countOf(ran, 'put')]
      expect(ran.status).toBe('ok')
      expect([gets.count + puts.errors, gets.bytes, gets.errors]).toEqual([100, 4096 * gets.count, 0])
      expect([puts.count, puts.bytes, puts.errors > 0]).toEqual([0, 0, true])
      expect(ran.errorSamples).toEqual([{ message: readOnly, count: puts.errors }])
      const cleaned = await runStage(engine, cleanup([set], { putUris: [base], concurrency }))
      expect(cleaned).toMatchObject({ status: 'failed', code: 'CLEANUP_INCOMPLETE', reason: readOnly })
      expect([cleaned.objects.deleted, countOf(cleaned, 'delete').errors]).toEqual([0, 10])
      expect(dataIn(`${folder}/data`)).toHaveLength(10)
    },
  )

  it.skipIf(!isRoot)('missing permissions to read, write or delete are reported (needs root)', async () => {
    const folder = tempFolder()
    chmodSync(folder, 0o755)
    mkdirSync(`${folder}/data`)
    for (const [number, mode] of [0o444, 0o000].entries()) {
      writeFileSync(`${folder}/data/prepared-0000000${number}.dat`, Buffer.alloc(4096))
      chmodSync(`${folder}/data/prepared-0000000${number}.dat`, mode)
    }
    chownSync(`${folder}/data`, NOBODY, NOBODY)
    const script = fileURLToPath(new URL('forbidden.ts', import.meta.url))
    // Root without its privileges: another user may not be able to read the checkout.
    const words = ['--bounding-set=-all', '--inh-caps=-all', process.execPath, script, `${scheme}://${folder}/`]
    const { stdout } = await promisify(execFile)('setpriv', words)
    const seen = JSON.parse(stdout)
    expect(seen.validation).toMatchObject({ status: 'failed', code: 'NOT_WRITABLE' })
    expect(seen.prepare).toMatchObject({ status: 'failed', code: 'PREPARE_INCOMPLETE', count: 0, bytes: 0 })
    const { status, count, bytes, errors } = seen.gets
    expect([status, count > 0, errors > 0]).toEqual(['ok', true, true])
    expect([count + errors, bytes]).toEqual([100, 4096 * count])
    expect(seen.cleanup).toMatchObject({ status: 'failed', code: 'CLEANUP_INCOMPLETE', count: 0, errors: 2 })
    for (const { text } of [seen.validation, seen.prepare, seen.gets, seen.cleanup]) {
      expect(text).toContain('permission denied')
    }
    expect(dataIn(`${folder}/data`)).toHaveLength(2)
  })
})
