/** The guard of block devices, against both writers. Each test makes its own loop devices, which needs root. */

import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  closeSync,
  constants,
  existsSync,
  openSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import path from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { describeDevice, lookAtDevice } from '../../../../src/io/stores/device/device.ts'
import { allowPlan } from '../../../../src/io/system/containment.ts'
import { jobLeaves } from '../../../../src/plan/kinds/fio/job-places.ts'
import type { Containment, StageResult } from '../../../../src/work/types.ts'
import {
  allowing,
  context,
  execute,
  isRoot,
  onCleanup,
  op,
  runStage,
  startDisk,
  startEngine,
  tempFolder,
} from '../../helpers.ts'
import { hasFio } from '../../kinds/fio/fio-program.ts'

const MIB = 2 ** 20
const BYTES = 16 * MIB
const newDisk = (sectorBytes = 512): string => startDisk(BYTES, sectorBytes)
const checksum = (device: string): string => createHash('sha1').update(readFileSync(device)).digest('hex')
const run = (program: string, ...args: string[]): unknown => execFileSync(program, args, { stdio: 'pipe' })
const permit = (...places: string[]): Containment => ({
  allow: [tempFolder(), ...places].map((place) => `file://${place}`),
  allowExec: true,
})

function mark(device: string, offset: number, magic: string): string {
  const fd = openSync(device, 'r+')
  writeSync(fd, magic, offset, 'latin1')
  closeSync(fd)
  return device
}

function withTable(disk: string, table = 'start=2048, size=16384'): string {
  execFileSync('sfdisk', ['--quiet', '--no-reread', '--no-tell-kernel', disk], { input: `${table}\n`, stdio: 'pipe' })
  return disk
}

/** Returns the first partition. */
function mapped(disk: string): string {
  run('partx', '--update', disk)
  onCleanup(() => spawnSync('partx', ['--delete', disk]))
  return `${disk}p1`
}

function formatted(device: string): string {
  run('mkfs.ext4', '-qF', '-O', '^has_journal', device)
  return device
}

function mounted(device: string): string {
  const folder = tempFolder()
  run('mount', '-o', 'ro', formatted(device), folder)
  onCleanup(() => run('umount', folder))
  return device
}

/** Gives the device the contents that another host sees while this file system is mounted. */
function mountedElsewhere(device: string, journal: 'has_journal' | '^has_journal'): string {
  const [folder, copy] = [tempFolder(), `${tempFolder()}/copy`]
  run('mkfs.ext4', '-qF', '-O', journal, device)
  run('mount', device, folder)
  try {
    run('dd', `if=${device}`, `of=${copy}`, 'bs=1M', 'iflag=direct', 'status=none')
  } finally {
    run('umount', folder)
  }
  run('dd', `if=${copy}`, `of=${device}`, 'bs=1M', 'conv=fsync', 'status=none')
  return device
}

function swap(device: string): string {
  run('mkswap', device)
  return device
}

/** Only util-linux knows this member. */
const drbdControl = (device: string, offset = 0): string =>
  mark(device, offset, `$DRBDmgr=q\n${'0123456789abcdef'.repeat(2)}\n`)
const intelRaid = (device: string, sectorBytes = 512): string =>
  mark(device, BYTES - 2 * sectorBytes, 'Intel Raid ISM Cfg Sig. 1.1.00')

async function runJob(job: string, containment: Containment, env = {}): Promise<StageResult> {
  const engine = startEngine(containment)
  const stage = (phase: 'layout' | 'run', sequence: number) =>
    runStage(engine, { type: 'fio', phase, job, env }, context({ sequence }))
  const layout = await stage('layout', 1)
  return await (layout.status === 'ok' ? stage('run', 2) : Promise.resolve(layout)).finally(() => engine.close())
}

const WRITE = 'rw=write\nsize=64k\nscramble_buffers=1\nallow_mounted_write=1'
const WRITERS = {
  engine: (device: string, containment = permit(device)) => {
    const engine = startEngine(containment)
    const write = op('write', `direct://${device}`, { blockBytes: 4096, device: { offset: 0, bytes: 65_536 } })
    return runStage(engine, execute([write], { isEpoch: true, durationMs: null })).finally(() => engine.close())
  },
  fio: (device: string, containment = permit(device)) => runJob(`[a]\nfilename=${device}\n${WRITE}`, containment),
}

/** Each row prepares a disk and returns the device to write to. A row without a refusal is written. */
const DEVICES: readonly (readonly [string, (disk: string) => string, RegExp | null, number?])[] = [
  ['empty', (disk) => disk, null],
  ['unmounted', formatted, null],
  ['unused swap', swap, null],
  ['mounted', mounted, /is mounted at/],
  ['partition mounted', (disk) => mounted(mapped(withTable(disk))).slice(0, -2), /p1 is mounted at/],
  ['mounted on another host', (disk) => mountedElsewhere(disk, 'has_journal'), /says that it is in use.*wipefs --all/],
  [
    'partition without a journal mounted on another host',
    (disk) => mountedElsewhere(mapped(withTable(disk)), '^has_journal').slice(0, -2),
    /says that it is in use.*wipefs --all \/dev\/loop\d+p1/,
  ],
  ['wiped after a crash', (disk) => (run('wipefs', '-a', mountedElsewhere(disk, 'has_journal')) ? disk : ''), null],
  ['member', intelRaid, /firmware RAID.*wipefs/],
  ['member with large sectors', (disk) => intelRaid(disk, 4096), /firmware RAID/, 4096],
  ['member that only util-linux knows', drbdControl, /member of type drbdmanage/],
  ['wiped member', (disk) => (run('wipefs', '-a', intelRaid(disk)) ? disk : ''), null],
  ['partition of a member', (disk) => mapped(intelRaid(withTable(disk))), /firmware RAID array on loop\d+\./],
  [
    'member in an unmapped GPT partition',
    (disk) => drbdControl(withTable(disk, 'label: gpt\n2048,4096'), MIB),
    /drbdmanage.* at byte 1048576/,
  ],
  [
    'member in an unmapped logical partition',
    (disk) => drbdControl(withTable(disk, '2048,24576,5\n4096,2048\n8192,4096'), 4 * MIB),
    /drbdmanage.* at byte 4194304/,
  ],
  [
    'member in an unmapped Sun partition',
    (disk) => drbdControl(withTable(disk, 'label: sun\n16065,16065'), 16_065 * 512),
    /drbdmanage/,
  ],
  ['partition beside a member', (disk) => mapped(drbdControl(withTable(disk, '2048,4096\n8192,4096'), 4 * MIB)), null],
  [
    'swap',
    (disk) => {
      run('swapon', '--priority', '0', swap(disk))
      onCleanup(() => run('swapoff', disk))
      return disk
    },
    /used as swap/,
  ],
]

async function expectRefusal(disk: string, write: () => Promise<StageResult>, reason: RegExp): Promise<void> {
  const before = checksum(disk)
  expect(await write()).toMatchObject({ status: 'failed', reason: expect.stringMatching(reason) })
  expect(checksum(disk)).toBe(before)
}

async function expectWrite(disk: string, write: () => Promise<StageResult>): Promise<void> {
  const before = checksum(disk)
  expect(await write()).toMatchObject({ status: 'ok', reason: '' })
  expect(checksum(disk)).not.toBe(before)
}

/** Another name of the device, in a folder of its own. */
function nodeOf(device: string): string {
  const node = `${tempFolder()}/volume`
  run('mknod', node, 'b', ...lookAtDevice(device).number.split(':'))
  return node
}

function withBlkid(script: string): void {
  const folder = tempFolder()
  writeFileSync(`${folder}/blkid`, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`)
  onCleanup(() => vi.unstubAllEnvs())
}

describe.skipIf(!isRoot || !existsSync('/dev/loop-control') || !hasFio)('the guard of devices', () => {
  describe.each(Object.entries(WRITERS))('with the %s', (_, write) => {
    it.each(DEVICES.map(([name, ...row]) => [name, row] as const))('%s', async (_, [prepare, refusal, sectorBytes]) => {
      const disk = newDisk(sectorBytes)
      const device = prepare(disk)
      await (refusal === null
        ? expectWrite(disk, () => write(device))
        : expectRefusal(disk, () => write(device), refusal))
    })

    it('knows a device by a name outside /dev', async () => {
      const disk = newDisk()
      const node = nodeOf(disk)
      await expectWrite(disk, () => write(node))
      await expectRefusal(formatted(disk), () => write(node, permit(path.dirname(node))), /ext4.*add --allow/)
      await expectRefusal(mounted(disk), () => write(node), /is mounted at/)
    })

    it('refuses a device that another program has opened exclusively', async () => {
      const disk = newDisk()
      const fd = openSync(disk, constants.O_RDONLY | constants.O_EXCL)
      await expectRefusal(disk, () => write(disk), /exclusively/).finally(() => closeSync(fd))
    })

    it.each(['exit 4', 'echo denied >&2; exit 2', 'echo nonsense', 'exec sleep 60'])(
      'refuses if blkid does "%s"',
      async (script) => {
        const disk = newDisk()
        withBlkid(script)
        await expectRefusal(disk, () => write(disk), /can't be checked, because .*blkid/)
      },
    )
  })

  it('finds blkid without the sbin folders in PATH, and says if it is missing', () => {
    const disk = drbdControl(newDisk())
    vi.stubEnv('PATH', tempFolder())
    onCleanup(() => vi.unstubAllEnvs())
    const device = lookAtDevice(disk)
    expect(describeDevice(device)).toMatch(/contains a member of type drbdmanage_control_volume$/)
    expect(describeDevice({ ...device, isCommonOnly: true })).toContain('Only the common signatures were looked for')
  })

  it('finds a member among signatures that contradict each other', async () => {
    const disk = mark(formatted(newDisk()), 0, 'bluestore block device')
    await expectRefusal(disk, () => WRITERS.engine(disk), /Ceph OSD/)
  })

  it('lets a folder above the device allow only fio, and only on a device without signatures', async () => {
    const disk = newDisk()
    await expectRefusal(disk, () => WRITERS.engine(disk, permit('/dev')), /add --allow/)
    const own = allowPlan({ ...allowing(tempFolder()), isDefault: true }, [`file://${disk}`])
    await expectRefusal(disk, () => WRITERS.fio(disk, own), /add --allow/)
    await expectWrite(disk, () => WRITERS.fio(disk, permit('/dev')))
    await expectRefusal(swap(disk), () => WRITERS.fio(disk, permit('/dev')), /swap space.*add --allow/)
  })

  it('finds the device of a fio job however the job names it', async () => {
    const [disk, folder] = [intelRaid(newDisk()), tempFolder()]
    for (const name of ['link', 'a:b', 'a.1.0', 'disk1']) symlinkSync(disk, `${folder}/${name}`)
    symlinkSync(nodeOf(disk).replace(/\/volume$/, ''), `${folder}/nodes`)
    const logOf = (name: string, file: string): string => {
      writeFileSync(`${folder}/${name}`, `fio version 2 iolog\n${file} add\n${file} open\n${file} write 0 4096\n`)
      return `${folder}/${name}`
    }
    const jobs = [
      ...[
        `filename=${folder}/file:${disk}`,
        `filename=${folder}/a\\:b`,
        `filename=${disk}\nfilename=${folder}/file`,
        `directory=${folder}\nfilename=link`,
        `directory=${folder}\nfilename=nodes/volume`,
        `directory=${folder}\nnumjobs=2`,
        `filename_format=${folder}/disk$JOBNUM\nnumjobs=2`,
        `filename_format=${folder}/disk$filenum\nnrfiles=0x2`,
        'filename=${DISK}',
        '${LINE}',
      ].map((options) => `[a]\n${WRITE}\n${options}`),
      `[${disk}]\n${WRITE}`,
      `[global]\nfilename=${disk}\n[a]\ndirectory=${folder}\nfilename=file\n${WRITE}`,
      ...['rw=trim', 'rw=randrw', 'ioengine=falloc'].map((option) => `[a]\nfilename=${disk}\n${option}`),
      `[a]\nread_iolog=${logOf('direct.log', disk)}`,
      `[a]\nread_iolog=${logOf('other.log', `${folder}/file`)}\nreplay_redirect=${disk}`,
      `[a]\nsize=64k\nwrite_iolog=${disk}`,
      `[a]\nsize=64k\niomem=mmapshared:${disk}`,
    ]
    const env = { DISK: disk, LINE: `filename=${disk}` }
    for (const job of jobs)
      await expectRefusal(disk, () => runJob(job, permit(disk, path.dirname(folder)), env), /firmware RAID/)
    expect(await runJob(`[a]\nfilename=${disk}\nsize=64k`, permit(disk))).toMatchObject({ status: 'ok' })
  })

  it('holds the device while fio runs, which can still trim it', async () => {
    const disk = mark(newDisk(), 0, 'data')
    const [engine, job] = [startEngine(permit(disk)), `[a]\nfilename=${disk}\nrw=trim\nsize=64k`]
    await expectWrite(disk, async () => {
      await runStage(engine, { type: 'fio', phase: 'layout', job, env: {} }, context({ sequence: 1 }))
      return await runStage(engine, { type: 'fio', phase: 'run', job, env: {} }, context({ sequence: 2 }))
    })
    expect(() => openSync(disk, constants.O_RDONLY | constants.O_EXCL)).toThrow('EBUSY')
  })

  it("neither deletes a device's name nor advises that", async () => {
    const disk = newDisk()
    const node = nodeOf(disk)
    await expectRefusal(
      disk,
      () => runJob(`[a]\nfilename=${node}\nioengine=filedelete`, permit(node)),
      /name must stay/,
    )
    await expectWrite(disk, () => runJob(`[a]\nfilename=${node}\nunlink=1\n${WRITE}`, permit(node)))
    expect(existsSync(node)).toBe(true)
    const leaves = (options: string): string[] => jobLeaves(`[a]\nrw=write\n${options}`, { DISK: disk })
    expect(leaves(`filename=\${DISK}:/mnt/file:${node}`)).toEqual(['/mnt/file'])
    expect(leaves(`directory=/dev\nfilename=${path.basename(disk)}`)).toEqual([])
    expect(leaves('directory=/mnt')).toEqual(['files in /mnt'])
  })
})
