/** From the text of /proc and /sys to samples and figures. */

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { figuresOf } from '../../../src/work/machines/figures.ts'
import { joinMachineSamples, shareOfSample } from '../../../src/work/machines/join.ts'
import { coresIn, disksIn, linksIn, speedIn, tcpIn } from '../../../src/work/machines/proc.ts'
import { type MachineReading, sampleBetween } from '../../../src/work/machines/reading.ts'
import type { DiskSample, LinkSample, MachineSample } from '../../../src/work/machines/sample.ts'
import { machineInText, machineText } from '../../../src/work/machines/sample-text.ts'
import { countedOnce, FACTS_SCRIPT, factsIn } from '../../../src/work/machines/stacks.ts'

const MIB = 2 ** 20

/** The files of a machine after `n` seconds of even work, as one text. */
const textAt = (n: number): string => `cpu  ${90 * n} 0 0 0 0 0 0 0 0 0
cpu0 ${60 * n} ${5 * n} ${10 * n} ${10 * n} 0 ${5 * n} ${5 * n} ${5 * n} ${30 * n} 0
cpu1 ${10 * n} 0 0 ${20 * n} ${70 * n} 0 0 0 0 0
intr 5 0 0
Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
  eth0:${25e6 * n}   9 0 0 0 0 0 0 ${100e6 * n}   9 0 0 0 0 0 0
Udp: OutSegs
Udp: 7
Tcp: MaxConn OutSegs RetransSegs
Tcp: -1 ${1000 * n} ${20 * n}
   8       0 sda ${100 * n} 3 ${2048 * n} ${50 * n} ${300 * n} 7 ${4096 * n} ${750 * n} 0 70 130 0 0 0 0 5 2
`

function readingOf(text: string, atSeconds: number, bootId = 'a'): MachineReading {
  return { atSeconds, bootId, cores: coresIn(text), links: linksIn(text), tcp: tcpIn(text), disks: disksIn(text) }
}

const disk = (name: string, reads = 0, readMs = 0): DiskSample => ({
  ...{ name, reads, readMs, readBytes: 4096 * reads },
  ...{ writes: 0, writeMs: 0, writtenBytes: 0 },
})
const link = (name: string, sentBytes = 1, speed?: number): LinkSample => ({
  ...{ name, receivedBytes: 0, sentBytes },
  ...(speed && { speed }),
})

describe('two readings', () => {
  it('give the figures of the time between them', () => {
    const facts = factsIn('/sys/class/net/eth0/speed:1000\n')
    const [before, after] = [10, 12].map((n) => countedOnce(readingOf(textAt(n), n), facts))
    expect(figuresOf(sampleBetween(before as MachineReading, after as MachineReading) as MachineSample)).toEqual({
      cpu: { value: 0.5 },
      core: { value: 0.9 },
      link: { value: 0.8, device: 'eth0' },
      retransmits: { value: 0.02 },
      diskRead: { value: 1 },
      diskWritten: { value: 2 },
      diskTime: { value: 2000, device: 'sda' },
    })
  })

  it('give nothing after a reboot, or if no time has passed', () => {
    expect(sampleBetween(readingOf(textAt(1), 1), readingOf(textAt(2), 2, 'b'))).toBeNull()
    expect(sampleBetween(readingOf(textAt(1), 1), readingOf(textAt(2), 1))).toBeNull()
  })

  it('leave out the parts whose counters were reset', () => {
    expect(sampleBetween(readingOf(textAt(9), 1), readingOf(textAt(1), 2))).toEqual({ seconds: 1 })
  })

  it.for([
    ['disks', '   8      16 sdb 900000 0 9000000 50 0 0 0 0 0 0 0\n'],
    ['links', '  eth1: 9000000000 9 0 0 0 0 0 0 5 9 0 0 0 0 0 0\n'],
    ['cpu', 'cpu2 90000 0 0 5 0 0 0 0 0 0\n'],
  ] as const)('leave out only the %s if one comes or goes', ([part, line]) => {
    const others = ['seconds', 'cpu', 'links', 'tcp', 'disks'].filter((key) => key !== part)
    const partsOf = (before: string, after: string): string[] =>
      Object.keys(sampleBetween(readingOf(before, 1), readingOf(after, 2)) ?? {})
    expect(partsOf(textAt(1), textAt(2) + line)).toEqual(others)
    expect(partsOf(textAt(1) + line, textAt(2))).toEqual(others)
  })

  it.for([
    ['links', /(?<=eth0:)\d+/, 2 ** 52],
    ['links', /(?<=eth0:)\d+/, 5e9],
    ['disks', /(?<=sda \d+ 3 )\d+/, 2 ** 40],
    ['disks', /(?<=sda \d+ 3 \d+ )\d+/, 2 ** 32],
    ['cpu', /(?<=cpu1 (\d+ ){7})\d+/, 2 ** 40],
    ['tcp', /(?<=Tcp: -1 )\d+/, 2 ** 32],
  ] as const)('leave out only the %s if a counter leaps: %s to %i', ([part, counter, value]) => {
    const facts = factsIn('/sys/class/net/eth0/speed:1000\n')
    const leapt = countedOnce(readingOf(textAt(2).replace(counter, String(value)), 2), facts)
    expect(Object.keys(sampleBetween(readingOf(textAt(1), 1), leapt) ?? {})).toEqual(
      ['seconds', 'cpu', 'links', 'tcp', 'disks'].filter((key) => key !== part),
    )
  })

  it('know nothing if the files are missing, or hold something else', () => {
    const text = 'cpu0 x y\neth0: 1 2\nTcp: OutSegs RetransSegs\n8 0 sda 1 2\n<html>'
    expect(sampleBetween(readingOf(text, 1), readingOf(text, 2))).toEqual({ seconds: 1 })
    expect(['-1', '', '0', '4294967295', '65535'].map(speedIn)).toEqual(Array(5).fill(undefined))
  })
})

describe('stacked devices', () => {
  const disksLeft = (names: string, facts = ''): string | undefined =>
    countedOnce({ atSeconds: 0, disks: names.split(' ').map((name) => disk(name)) }, factsIn(facts))
      .disks?.map(({ name }) => name)
      .join(' ')
  const linksLeft = (names: string, facts = ''): string | undefined =>
    countedOnce({ atSeconds: 0, links: names.split(' ').map((name) => link(name)) }, factsIn(facts))
      .links?.map(({ name }) => name)
      .join(' ')

  it.for([
    ['sda sda1 sdaa sdaa12 md0 md127p1 dm-3 bcache0 loop0 zram0 zd16 sr0', 'sda sdaa'],
    ['nvme0n1 nvme0n1p2 nvme0n11 nvme1n1 nvme1n1p1 nvme1c1n1 nvme1c2n1', 'nvme0n1 nvme0n11 nvme1c1n1 nvme1c2n1'],
    ['xvda1 vdb rbd1 rbd10 nbd0 mmcblk0 mmcblk0p1 mmcblk0boot0', 'xvda1 vdb mmcblk0'],
  ] as const)('count once by their names: %s', ([all, left]) => expect(disksLeft(all)).toBe(left))

  it.for([
    ['lo eth0 eth1 bond0 bond0.100 br0 br-4f2a docker0 veth12ab wg0 flannel.1', 'eth0 eth1'],
    ['lo tunl0 veth-a', 'veth-a'],
    ['lo bond0', 'bond0'],
    ['lo', 'lo'],
    ['lo0 ix0 ix1 lagg0 bridge0 epair0a pflog0', 'ix0 ix1'],
  ] as const)('count once by their names: %s', ([all, left]) => expect(linksLeft(all)).toBe(left))

  it('count once by the facts of /sys, whatever their names are', () => {
    const facts =
      '/sys/class/block/fast/slaves/sda\n/sys/class/block/sda/queue/iostats:1\n/sys/class/net/data/lower_a\n'
    expect(disksLeft('fast sda', facts)).toBe('sda')
    expect(linksLeft('data a', facts)).toBe('a')
    expect(disksLeft('mapped0 vda', '/sys/devices/virtual/block/mapped0\n')).toBe('vda')
    expect(linksLeft('eni3a tap-uplink', '/sys/devices/virtual/net/eni3a\n/sys/class/net/tap-uplink/device\n')).toBe(
      'tap-uplink',
    )
  })

  it.for([
    ['eth0', '/sys/devices/virtual/net/eth0'],
    ['veth7', ''],
  ] as const)('leave a container its cable %s, but not the speed that it claims', ([name, fact]) => {
    const facts = factsIn(`/sys/class/net/${name}/speed:10000\n${fact}\n`)
    expect(countedOnce({ atSeconds: 0, links: [link('lo'), link(name)] }, facts).links).toEqual([link(name)])
  })

  it('are unknown if a disk has its counters switched off', () => {
    expect(disksLeft('sda sdb', '/sys/class/block/sdb/queue/iostats:0\n')).toBeUndefined()
    expect(disksLeft('sda zram0', '/sys/class/block/zram0/queue/iostats:0\n')).toBe('sda')
  })

  it.runIf(process.platform === 'linux')('are found on this machine by a script that prints no errors', () => {
    const { stdout, stderr } = spawnSync('sh', ['-c', FACTS_SCRIPT], { encoding: 'utf8' })
    const text = ['stat', 'net/dev', 'net/snmp'].map((file) => readFileSync(`/proc/${file}`, 'utf8')).join('')
    const { cores, links, tcp } = countedOnce(readingOf(text, 0), factsIn(stdout))
    expect([stderr, Boolean(cores?.size), Boolean(links?.length), Boolean(tcp)]).toEqual(['', true, true, true])
  })

  it.runIf(process.platform === 'linux')('are found without any program but sh', () => {
    const [bare, usual] = ['PATH=/none', ''].map((first) =>
      spawnSync('sh', ['-c', `${first}\n${FACTS_SCRIPT}`], { encoding: 'utf8' }),
    )
    expect([bare?.stderr, bare?.stdout]).toEqual(['', usual?.stdout])
  })
})

describe('figures', () => {
  const ofLinks = (...links: LinkSample[]) => figuresOf({ seconds: 1, links })

  it('have bytes instead of a share if the busy interface has no speed, or carries more than that', () => {
    const network = { value: 100, device: 'ib0' }
    expect(ofLinks(link('eno1', 900, 125e6), link('ib0', 100 * MIB))).toEqual({ network })
    expect(ofLinks(link('ib0', 100 * MIB, 10 * MIB))).toEqual({ network })
  })

  it('name the fullest interface, not the busiest', () => {
    expect(ofLinks(link('a', 200, 1000), link('b', 90, 100))).toEqual({ link: { value: 0.9, device: 'b' } })
  })

  it('name a slow disk that gets few operations, but no system disk that is nearly idle', () => {
    const slowest = (other: DiskSample) => figuresOf({ seconds: 1, disks: [disk('a', 5000, 500), other] }).diskTime
    expect(slowest(disk('system', 1, 30))).toEqual({ value: 100, device: 'a' })
    expect(slowest(disk('slow', 30, 900))).toEqual({ value: 30_000, device: 'slow' })
  })

  it('have no time and no share of nothing', () => {
    const idle = { disks: [disk('a')], tcp: { sent: 0, retransmitted: 0 }, nfs: { requests: 0, roundTripMs: 0 } }
    expect(figuresOf({ seconds: 1, ...idle })).toEqual({ diskRead: { value: 0 }, diskWritten: { value: 0 } })
  })
})

const WHOLE: MachineSample = {
  seconds: 2,
  cpu: { cores: 256, busySeconds: 12.5, busiestCore: 0.75 },
  links: [link('a;b,c d\t"', 118e6, 3125e6), link('lo', 5)],
  tcp: { sent: 81_500, retransmitted: 3 },
  disks: [disk('sda', 125, 40)],
  nfs: { requests: 900, roundTripMs: 450 },
}

describe('joined samples', () => {
  it('add up, and weigh the busiest core by time', () => {
    const other = { ...WHOLE, seconds: 6, cpu: { cores: 256, busySeconds: 0.5, busiestCore: 0.25 } }
    expect(joinMachineSamples([WHOLE, other])).toEqual({
      ...shareOfSample(WHOLE, 2),
      seconds: 8,
      cpu: { cores: 256, busySeconds: 13, busiestCore: 0.375 },
    })
  })

  it('keep the rates if a part is unknown for a short time, and lack the part otherwise', () => {
    const short = figuresOf(joinMachineSamples([WHOLE, { seconds: 0.2 }]))
    expect(short.diskRead?.value).toBeCloseTo(figuresOf(WHOLE).diskRead?.value ?? 0, 9)
    expect(joinMachineSamples([WHOLE, { seconds: 0.3 }])).toEqual({ seconds: 2.3 })
  })
})

describe('the text of a sample', () => {
  it('gives the sample back, and fits into a cell', () => {
    expect(machineInText(machineText(WHOLE))).toEqual(WHOLE)
    expect(machineText(WHOLE)).not.toMatch(/[,\t"]/)
    expect(machineInText(machineText(undefined))).toBeUndefined()
  })

  it('keeps each amount within 0.5 %', () => {
    for (let sent = 1; sent < 1e19; sent = Math.ceil(sent * 1.37)) {
      const read = machineInText(machineText({ seconds: 1, tcp: { sent, retransmitted: 0 } }))
      expect(Math.abs((read?.tcp?.sent ?? 0) / sent - 1)).toBeLessThanOrEqual(0.005)
    }
  })

  it('may have parts and amounts of a later release', () => {
    expect(machineInText('1;m 5 6;t 7 8 9')).toEqual({ seconds: 1, tcp: { sent: 7, retransmitted: 8 } })
  })

  it.for([
    '0',
    'x',
    '1;t 7',
    '1;t 7 -1',
    '1;n 1e999 1',
    '1;c 0 1 1',
    '1;c 2 1 1.5',
    '1;l %E 1 2',
    `1${';t 1 1'.repeat(70)}`,
  ])('is refused if it is damaged: %s', (text) => expect(machineInText(text)).toBeNull())
})
