/** Workloads on raw devices. Each test makes its own loop device, which needs root. */

import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, constants, existsSync, openSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { holdDevice } from '../../../../src/io/stores/device/hold.ts'
import type { ExecuteWork, StageResult } from '../../../../src/work/types.ts'
import {
  allowing,
  context,
  countOf,
  execute,
  isRoot,
  objectSet,
  onCleanup,
  op,
  prepare,
  runStage,
  startDisk,
  startEngine,
  tempFolder,
} from '../../helpers.ts'
import { createTestEngine } from '../../test-plan.ts'

const MIB = 2 ** 20
const isZero = (bytes: Buffer): boolean => bytes.equals(Buffer.alloc(bytes.length))
const on = (name: 'read' | 'write', device: string, more: Partial<ExecuteWork> = {}, blockBytes = 4096): ExecuteWork =>
  execute([op(name, `direct://${device}`, { blockBytes, device: { offset: MIB + 512, bytes: MIB + 1024 } })], {
    durationMs: 100,
    ...more,
  })
const EPOCH = { isEpoch: true, durationMs: null }

function isHeld(device: string): boolean {
  try {
    closeSync(openSync(device, constants.O_RDONLY | constants.O_EXCL))
    return false
  } catch {
    return true
  }
}

describe.skipIf(!isRoot || !existsSync('/dev/loop-control'))('on a raw device', () => {
  it('writes stay in their region, are verified after an epoch, and hold the device', async () => {
    const device = startDisk(4 * MIB, 512)
    const engine = startEngine(allowing(device))
    let sequence = 0
    const run = (work: ExecuteWork) => runStage(engine, work, context({ sequence: ++sequence }))
    const early = await run(on('read', device, { verify: true }))
    expect([early.verified?.reads, early.diagnostics?.map(({ code }) => code)]).toEqual([
      0,
      expect.arrayContaining(['DEVICE_NOT_VERIFIED']),
    ])
    expect(countOf(await run(on('write', device, EPOCH)), 'write')).toEqual({ count: 256, bytes: MIB, errors: 0 })
    expect(await run(on('write', device))).toMatchObject({ status: 'ok' })
    expect(isHeld(device)).toBe(true)
    const read = await run(on('read', device, { ...EPOCH, verify: true }, 512 * 1024))
    expect([read.verified?.bytes, countOf(read, 'read').errors, isHeld(device)]).toEqual([MIB, 0, false])
    expect(read.traffic?.devices[0]?.id).toMatch(new RegExp(` ${device.slice(5)}$`))
    const [image, from] = [readFileSync(device), MIB + 512]
    const parts = [
      image.subarray(0, from),
      image.subarray(from, from + 512),
      image.subarray(from + MIB - 512, from + MIB),
      image.subarray(from + MIB),
    ]
    expect(parts.map(isZero)).toEqual([true, false, false, true])
    writeFileSync(device, image.fill(0, from + 8192, from + 8704), { flush: true })
    expect(countOf(await run(on('read', device, { ...EPOCH, verify: true })), 'read').errors).toBe(1)
  })

  it('an agent that comes back only writes to the disk that its former process has found', async () => {
    const [device, larger, twin] = [startDisk(8 * MIB, 512), startDisk(9 * MIB, 512), startDisk(8 * MIB, 512)]
    execFileSync('mkfs.ext4', ['-q', '-O', '^has_journal', twin])
    const before = readFileSync(twin)
    const former = await runStage(startEngine(allowing(device)), on('read', device))
    /** After the restart, the device of `result` has the name `name`. A start at 0 is before this host's boot. */
    const write = async (name: string, result: StageResult | null, startAt = 0): Promise<StageResult> => {
      const engine = createTestEngine(allowing(name))
      const ownResult = () =>
        result && { ...result, rawDevices: (result.rawDevices ?? []).map((one) => ({ ...one, name })) }
      // As an agent does while it waits for its admission.
      await engine.arm(on('write', name), context({ sequence: 2 }))
      engine.recall([
        { work: on('read', name), context: context({ sequence: 1 }), startAt, isFinished: true, ownResult },
      ])
      return await runStage(engine, on('write', name), context({ sequence: 2 })).finally(() => engine.close())
    }
    for (const other of [larger, twin]) expect((await write(other, former)).reason).toContain('is another device')
    const unknown = await write(larger, null)
    expect(unknown.reason).toContain('no result says which disk')
    expect((await write(larger, unknown)).reason).toContain('no result says which disk')
    expect([isZero(readFileSync(larger)), readFileSync(twin).equals(before)]).toEqual([true, true])
    expect(await write(device, former)).toMatchObject({ status: 'ok' })
    expect(await write(device, null, Date.now())).toMatchObject({ status: 'ok' })
  })

  it('nothing is written without consent, or while it is mounted or claimed', async () => {
    const [device, folder] = [startDisk(8 * MIB, 512), tempFolder()]
    execFileSync('mkfs.ext4', ['-q', '-O', '^has_journal', device])
    const before = readFileSync(device)
    const write = (place: string) => runStage(startEngine(allowing(place)), on('write', device))
    expect((await write('/dev')).reason).toMatch(new RegExp(`8 MiB.*ext4.*--allow ${device}$`))
    expect(await write(folder)).toMatchObject({ code: 'NOT_ALLOWED', reason: expect.not.stringContaining('ext4') })
    // A mount in another namespace only shows like this.
    const claim = openSync(device, constants.O_RDONLY | constants.O_EXCL)
    expect(await write(device).finally(() => closeSync(claim))).toMatchObject({ code: 'IN_USE' })
    execFileSync('mount', ['-o', 'ro', device, folder])
    onCleanup(() => spawnSync('umount', [folder]))
    expect(await write(device)).toMatchObject({
      code: 'IN_USE',
      reason: expect.stringContaining(`mounted at ${folder}`),
    })
    expect(readFileSync(device).equals(before)).toBe(true)
  })

  it('agents of one run share the hold and take it over, and other runs are refused', async () => {
    const device = startDisk(MIB, 512)
    const hold = (run: string) => holdDevice(`direct://${device}`, allowing(device), run)
    const [first, second] = [await hold('run'), await hold('run')]
    onCleanup(() => second.release())
    await expect(hold('other')).rejects.toMatchObject({ code: 'IN_USE' })
    first.release()
    await expect.poll(() => isHeld(device), { timeout: 30_000 }).toBe(true)
    const third = await hold('run')
    onCleanup(() => third.release())
    second.release()
    const claim = openSync(device, constants.O_RDONLY | constants.O_EXCL)
    onCleanup(() => closeSync(claim))
    await expect.poll(() => third.lost.reason, { timeout: 30_000 }).toMatchObject({ code: 'IN_USE' })
  })

  it('a missing name in /dev is never created, not even through a link', async () => {
    const [missing, link] = [`/dev/paceline-test-${process.pid}`, `${tempFolder()}/link`]
    symlinkSync(missing, link)
    const engine = startEngine(allowing(missing))
    expect((await runStage(engine, on('write', missing))).reason).toContain('does not exist')
    for (const place of [missing, link]) {
      const made = await runStage(engine, prepare([objectSet(`file://${place}/`)]))
      expect(made.reason).toContain('creates and deletes nothing in /dev')
    }
    expect(existsSync(missing)).toBe(false)
  })
})
