/** An integrity stage on a loop device of this test. */

import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { parsePlan } from '../../../../src/cli/mod.ts'
import { integrityOf } from '../../../../src/criteria/kinds/integrity/findings.ts'
import { byteOffsetOf } from '../../../../src/io/kinds/integrity/device-regions.ts'
import { now, verifyLedgers } from '../../../../src/io/mod.ts'
import { resolveContainment } from '../../../../src/io/system/containment.ts'
import type { Ledger } from '../../../../src/work/kinds/integrity/data.ts'
import { recordsOf } from '../../../../src/work/kinds/integrity/ledger.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { context, tempFolder } from '../../helpers.ts'
import { createTestEngine } from '../../test-plan.ts'

const MIB = 2 ** 20
const NO_ALARM = { lost: 0, corrupt: 0, diverged: 0, stale: 0, unchecked: 0 }

function loopDevice(contents: Buffer): { readonly image: string; readonly device: string } {
  const image = path.join(tempFolder(), 'disk.img')
  writeFileSync(image, contents)
  const device = execFileSync('losetup', ['--find', '--show', image], { encoding: 'utf8' }).trim()
  onTestFinished(() => void execFileSync('losetup', ['-d', device]))
  return { image, device }
}

async function run(device: string, allow: string, keys: string, hasRestarted = false): Promise<StageResult[]> {
  // The load must outlast a stall of the machine, or the objects that the test damages may never be written.
  const stage = `{ type: integrity, duration: 3s, size: 8KiB, settle: 100ms, io_rate: { iops: 400 }, ${keys} }`
  const { stages } = parsePlan(`target: ${device}\noffset: 1MiB\nsize: 2MiB\nstages: [${stage}]`)
  const works = stages.map((planned) => planned.workFor('a'))
  const engine = createTestEngine(resolveContainment([`file://${allow}`], false), { works })
  const results: StageResult[] = []
  // A stage at the time 0 was before this host's boot.
  const past = { context: context({ sequence: 1, agent: 'a', agents: ['a'] }), startAt: 0, isFinished: false }
  if (hasRestarted) engine.recall(works.slice(0, 1).map((work) => ({ ...past, work, ownResult: () => null })))
  try {
    for (const [at, work] of works.entries()) {
      const armed = await engine.arm(work, context({ sequence: at + 1, agent: 'a', agents: ['a'] }))
      results.push(await armed.run({ startAt: now(), signal: new AbortController().signal }))
      if (results[at]?.status !== 'ok') break
    }
  } finally {
    await engine.close()
  }
  return results
}

async function verify(ledger: Ledger, base = ledger.base, patienceMs = 30_000) {
  const { audited } = await verifyLedgers([ledger], {
    ...{ bases: [base], audits: [], isCopy: false, mayBeCleaned: false, endpoint: null },
    ...{ patienceMs, settleMs: 0, opTimeoutMs: 30_000, signal: new AbortController().signal },
  })
  return integrityOf(audited)
}

it.skipIf(process.getuid?.() !== 0 || !existsSync('/dev/loop-control'))(
  'stays in its part of a device, and tells old contents from damage',
  async () => {
    const before = randomBytes(4 * MIB)
    const { image, device } = loopDevice(before)
    expect(await run(device, tempFolder(), 'objects: 4')).toMatchObject([{ status: 'failed', code: 'NOT_ALLOWED' }])
    const [unknown] = await run(device, device, 'objects: 4', true)
    expect(unknown?.reason).toContain('no result says which disk')
    expect(readFileSync(image).equals(before)).toBe(true)

    const [first, , second, audit] = await run(device, device, 'repeat: 2')
    expect(first?.diagnostics).toContainEqual(expect.objectContaining({ code: 'FEWER_OBJECTS' }))
    expect(integrityOf(audit?.audit ?? [])).toMatchObject(NO_ALARM)
    const after = readFileSync(image)
    for (const part of [[0, MIB], [3 * MIB]])
      expect(after.subarray(...part).equals(before.subarray(...part))).toBe(true)

    const [ledger, later] = [first?.ledgers?.[0], second?.ledgers?.[0]] as [Ledger, Ledger]
    const { region = { offset: 0, stride: 0, lanes: 0 } } = ledger.home ?? {}
    const at = (slot: number): number => byteOffsetOf(region, `a.2.${slot}.0.dat`)
    const otherRun = later.home?.region?.offset ?? 0
    const fd = openSync(device, 'r+')
    writeSync(fd, before, at(0), 8192, at(0))
    writeSync(fd, before, at(1) + 4096, 512, at(1) + 4096)
    writeSync(fd, after, otherRun, 4096, at(2))
    writeSync(fd, Buffer.from([(after[at(3) + 700] ?? 0) ^ 1]), 0, 1, at(3) + 700)
    writeSync(fd, after, at(5), 8192, at(4))
    fsyncSync(fd)
    closeSync(fd)
    const found = await verify(ledger)
    expect(found).toMatchObject({ ...NO_ALARM, lost: 3, corrupt: 2 })
    expect(found.examples.map(({ detail }) => detail)).toContain(
      `a wrong checksum, at byte ${at(3) + 512} of the device`,
    )

    const stranger = loopDevice(randomBytes(5 * MIB))
    // 128 objects fit, but a slow disk may not get all of them in time.
    expect(ledger.lanes.reduce((sum, { slots }) => sum + slots, 0)).toBe(128)
    const unchecked = recordsOf(ledger).flatMap((record) => record.objects()).length
    const twin = loopDevice(Buffer.alloc(4 * MIB))
    execFileSync('mkfs.ext4', ['-q', '-O', '^has_journal', twin.device])
    for (const other of [stranger, twin])
      expect(await verify(ledger, `direct://${other.device}/`, 1000)).toMatchObject({ lost: 0, corrupt: 0, unchecked })
  },
)
