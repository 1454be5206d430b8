/** Compares results with the real state: contents of folders, sizes of devices, and counted calls. */

import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import {
  allowing,
  countOf,
  dataIn,
  execute,
  isRoot,
  MANY_LANES,
  mountDisk,
  objectSet,
  onDiskToFill,
  onFiles,
  op,
  operations,
  prepare,
  runStage,
  startDisk,
  startEngine,
  tempFolder,
} from '../helpers.ts'

const MIB = 2 ** 20

const LANES = [['own threads', 2] as const, ['shared threads', MANY_LANES] as const]

describe.each(LANES)('lanes on %s', (_name, concurrency) => {
  it.skipIf(!isRoot)(
    'leave no object behind when a put fails, so the next stage reads only whole ones (needs root)',
    async () => {
      const size = { kind: 'fixed', bytes: MIB / 4 } as const
      const { folder, base, engine } = onDiskToFill('file', 4 * MIB)
      const puts = await runStage(engine, operations([op('put', base, { size })], 60, { concurrency }))
      const { count, errors } = countOf(puts, 'put')
      const left = dataIn(`${folder}/data`)
      expect([count + errors, errors > 0, left.length]).toEqual([60, true, count])
      expect(new Set(left.map((name) => statSync(`${folder}/data/${name}`).size))).toEqual(new Set([size.bytes]))
      const gets = await runStage(engine, operations([op('get', `${base}*`)], 40, { concurrency }))
      expect(countOf(gets, 'get')).toEqual({ count: 40, bytes: 40 * size.bytes, errors: 0 })
    },
  )

  it('count a range of an empty file as an error', async () => {
    const { folder, base, engine } = onFiles()
    mkdirSync(`${folder}/data`)
    writeFileSync(`${folder}/data/empty`, '')
    const gets = operations([op('get', `${base}*`, { rangeBytes: 4096 })], 20, { concurrency })
    const ran = await runStage(engine, gets)
    expect(countOf(ran, 'get')).toEqual({ count: 0, bytes: 0, errors: 20 })
    expect(ran.errorSamples[0]?.message).toContain('is empty')
  })

  it.skipIf(!isRoot)('read all of a disk, and never write to it (needs root)', async () => {
    const device = startDisk(3 * MIB, 512)
    for (const scheme of ['file', 'direct']) {
      const engine = startEngine(allowing('/dev'))
      const uri = `${scheme}://${device}`
      const ranges = await runStage(engine, operations([op('get', uri, { rangeBytes: 4096 })], 50, { concurrency }))
      expect(countOf(ranges, 'get')).toEqual({ count: 50, bytes: 50 * 4096, errors: 0 })
      const whole = await runStage(engine, operations([op('get', uri)], 5, { concurrency }))
      expect(countOf(whole, 'get')).toEqual({ count: 5, bytes: 5 * 3 * MIB, errors: 0 })
    }
    const folder = tempFolder()
    mkdirSync(`${folder}/data`)
    const [major = '', minor = ''] = execFileSync('stat', ['-c', '%Hr %Lr', device], { encoding: 'utf8' }).split(' ')
    execFileSync('mknod', [`${folder}/data/prepared-00000000.dat`, 'b', major, minor.trim()])
    const { base, engine } = onFiles('file', folder)
    const made = await runStage(engine, prepare([objectSet(base, { count: 1 })], { concurrency }))
    expect(made).toMatchObject({ status: 'failed', code: 'NOT_ALLOWED' })
    expect(made.reason).toContain('is not a regular file')
  })
})

/** The time that a hypervisor has taken from all CPUs of this machine. */
const stolenMs = (): number => 10 * Number(readFileSync('/proc/stat', 'utf8').split(/\s+/)[8])

it.skipIf(!isRoot)('a ring that never waits for the disk is named as the limit (needs root)', async (context) => {
  const folder = mountDisk(512)
  const { base, engine } = onFiles('direct', folder)
  mkdirSync(`${folder}/data`)
  // The kernel answers reads of holes at once.
  writeFileSync(`${folder}/data/holes`, '')
  truncateSync(`${folder}/data/holes`, MIB)
  // Less than half a second isn't judged, and a stall may delay the start.
  const durationMs = 3000
  const reads = execute([op('read', `${base}*`)], { durationMs, concurrency: 256 })
  const stolenBefore = stolenMs()
  const { measuring, diagnostics = [] } = await runStage(engine, reads)
  if (measuring.threads !== 'shared') context.skip('The system does not permit io_uring')
  // For the kernel, a thread neither runs nor waits in stolen time. If there is much of it, the CPUs are named instead.
  const isRobbed = stolenMs() - stolenBefore > 0.04 * durationMs
  const limits = isRobbed ? /THREAD_BUSY|LANES_IDLE|CPU_SATURATED/ : /THREAD_BUSY|LANES_IDLE/
  expect(diagnostics.map(({ code }) => code).join()).toMatch(limits)
})

describe.skipIf(!isRoot)('direct I/O on a disk with sectors of 4 KiB (needs root)', () => {
  it('refuses a plan with ranges that do not fit, and names the alignment', async () => {
    const { base, engine } = onFiles('direct', mountDisk(4096))
    const targets = [{ uri: base, writes: true, ranges: [512, 4096, 6000] }]
    const checked = await runStage(engine, { type: 'validation', targets, bytesNeeded: 0, commands: [] })
    expect(checked).toMatchObject({ status: 'failed', code: 'BAD_WORK' })
    expect(checked.reason).toContain('multiples of 4096 bytes: range_size 512, 6000 does not fit')
    const blocks = await runStage(engine, {
      type: 'validation',
      targets: [{ uri: base, writes: true, blocks: [512, 4096] }],
      bytesNeeded: 0,
      commands: [],
    })
    expect(blocks.reason).toContain('multiples of 4096 bytes: block_size 512 does not fit')
    const fitting = [{ uri: base, writes: true, ranges: [4096, 8192] }]
    const fine = await runStage(engine, { type: 'validation', targets: fitting, bytesNeeded: 0, commands: [] })
    expect(fine).toMatchObject({ status: 'ok', reason: '' })
  })

  it.each(LANES)('reads objects of any size, and tells what is wrong with a range (%s)', async (_name, concurrency) => {
    const { base, engine } = onFiles('direct', mountDisk(4096))
    const set = objectSet(base, { count: 10, size: { kind: 'fixed', bytes: 5000 } })
    const known = { prepared: [set], verify: true, concurrency }
    expect((await runStage(engine, prepare([set], { concurrency }))).status).toBe('ok')
    for (const more of [known, { concurrency }]) {
      const ran = await runStage(engine, operations([op('get', `${base}*`)], 50, more))
      expect(countOf(ran, 'get')).toEqual({ count: 50, bytes: 50 * 5000, errors: 0 })
    }
    const ranges = await runStage(engine, operations([op('get', `${base}*`, { rangeBytes: 1000 })], 200, known))
    const { count, bytes, errors } = countOf(ranges, 'get')
    // One of the five ranges of each object begins at byte 0.
    expect([count + errors, bytes, errors > count]).toEqual([200, count * 1000, true])
    expect(ranges.errorSamples[0]?.message).toContain(
      'direct I/O needs multiples of 4096 bytes here, but the block has 1000 bytes',
    )
  })
})
