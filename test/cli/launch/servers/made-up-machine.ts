/** A machine whose counters grow at chosen rates, in folders like /proc and /sys. A real sshd or node_exporter serves them. */

import { randomUUID } from 'node:crypto'
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'

/** Rates are for one second. */
export interface MadeUpLink {
  readonly name: string
  readonly receivedBytes?: number
  readonly sentBytes?: number
  /** Default: -1, which is unknown. */
  readonly megabits?: number
  /** The interfaces below a bond or a bridge. */
  readonly members?: readonly string[]
  /** It is the end of a cable to a container. */
  readonly isVeth?: boolean
  /** Only /sys has it, as if the reader were in a container. */
  readonly isUncounted?: boolean
}

export interface MadeUpDisk {
  readonly name: string
  readonly reads?: number
  readonly writes?: number
  readonly readBytes?: number
  readonly writtenBytes?: number
  /** Default: 0.2. */
  readonly msPerOperation?: number
  /** The disks below a RAID or a volume. */
  readonly members?: readonly string[]
}

export interface MadeUpWork {
  /** For each core, the share of the time in which it works. */
  readonly cores: readonly number[]
  readonly links: readonly MadeUpLink[]
  readonly disks: readonly MadeUpDisk[]
  readonly tcp?: { readonly sent: number; readonly retransmitted: number }
}

const MIB = 2 ** 20

/** A quarter of its CPU, a tenth of its link, and 10 MiB/s read and 20 MiB/s written on each of two disks. */
export const QUIET: MadeUpWork = {
  cores: [0.25, 0.25, 0.25, 0.25],
  links: [{ name: 'eth0', receivedBytes: 12_500_000, sentBytes: 125_000_000, megabits: 10_000 }],
  disks: ['sda', 'sdb'].map((name) => ({ name, reads: 100, writes: 200, readBytes: 10 * MIB, writtenBytes: 20 * MIB })),
  tcp: { sent: 10_000, retransmitted: 10 },
}

const TICK_MS = 20

export class MadeUpMachine implements Disposable {
  readonly proc: string
  readonly sys: string
  #work: MadeUpWork
  #totals = new Map<string, number>()
  #tickedAt = performance.now()
  #bootId = randomUUID()
  #bootSeconds = 1_700_000_000
  readonly #timer = setInterval(() => this.#tick(), TICK_MS)

  /** `folder` needn't exist. */
  constructor(folder: string, work: MadeUpWork = QUIET) {
    this.proc = path.join(folder, 'proc')
    this.sys = path.join(folder, 'sys')
    this.#work = work
    this.#describe()
    // A machine has worked before, so its counters don't begin at zero.
    this.#tick(1000)
  }

  /** From now on, the counters grow at these rates. */
  set(work: MadeUpWork): void {
    this.#tick()
    this.#work = work
    this.#describe()
  }

  /** The counters begin at zero again. */
  reboot(): void {
    this.#totals = new Map()
    this.#bootId = randomUUID()
    this.#bootSeconds += 5000
    this.#tick()
  }

  #describe(): void {
    for (const folder of ['class/net', 'class/block', 'devices/virtual'])
      rmSync(path.join(this.sys, folder), { recursive: true, force: true })
    for (const [at, { name, megabits = -1, members = [], isVeth = false }] of this.#work.links.entries()) {
      put(this.sys, `class/net/${name}/ifindex`, `${at + 2}\n`)
      put(this.sys, `class/net/${name}/iflink`, `${isVeth ? 999 : at + 2}\n`)
      if (isVeth) put(this.sys, `devices/virtual/net/${name}/ifindex`, `${at + 2}\n`)
      put(this.sys, `class/net/${name}/speed`, `${megabits}\n`)
      for (const member of members) put(this.sys, `class/net/${name}/lower_${member}`, '')
    }
    for (const { name, members = [] } of this.#work.disks) {
      put(this.sys, `class/block/${name}/queue/iostats`, '1\n')
      for (const member of members) put(this.sys, `class/block/${name}/slaves/${member}`, '')
    }
  }

  #tick(moreSeconds = 0): void {
    const seconds = moreSeconds + (performance.now() - this.#tickedAt) / 1000
    this.#tickedAt = performance.now()
    const grown = (key: string, rate = 0): number => {
      const total = (this.#totals.get(key) ?? 0) + rate * seconds
      this.#totals.set(key, total)
      return Math.floor(total)
    }

    const { cores, links, disks, tcp } = this.#work
    const coreLines = cores.map(
      (busy, at) =>
        `cpu${at} ${grown(`busy ${at}`, 100 * busy)} 0 0 ${grown(`idle ${at}`, 100 * (1 - busy))} 0 0 0 0 0 0`,
    )
    const counted = links.filter(({ isUncounted }) => !isUncounted)
    const linkLines = counted.map(({ name, receivedBytes, sentBytes }) => {
      const [received, sent] = [grown(`received ${name}`, receivedBytes), grown(`sent ${name}`, sentBytes)]
      return `  ${name}: ${received} 0 0 0 0 0 0 0 ${sent} 0 0 0 0 0 0 0`
    })
    const diskLines = disks.map((disk, at) => {
      const { name, reads = 0, writes = 0, readBytes = 0, writtenBytes = 0, msPerOperation: ms = 0.2 } = disk
      const direction = (kind: string, count: number, bytes: number): string =>
        `${grown(`${kind} ${name}`, count)} 0 ${grown(`${kind} sectors ${name}`, bytes / 512)} ${grown(`${kind} ms ${name}`, count * ms)}`
      const queuedMs = (reads + writes) * ms
      const times = `${grown(`busy ${name}`, Math.min(1000, queuedMs))} ${grown(`queued ${name}`, queuedMs)}`
      return `   8 ${16 * at} ${name} ${direction('read', reads, readBytes)} ${direction('write', writes, writtenBytes)} 0 ${times}`
    })

    const files = {
      'sys/kernel/random/boot_id': [this.#bootId],
      uptime: [`${(grown('uptime', 100) / 100).toFixed(2)} 0.00`],
      stat: ['cpu  0 0 0 0 0 0 0 0 0 0', ...coreLines, `btime ${this.#bootSeconds}`],
      diskstats: diskLines,
      'net/dev': [...NET_DEV_HEAD, ...linkLines],
      'net/snmp': [
        'Tcp: OutSegs RetransSegs',
        `Tcp: ${grown('sent', tcp?.sent)} ${grown('again', tcp?.retransmitted)}`,
      ],
      'net/netstat': [],
    }
    for (const [name, lines] of Object.entries(files)) put(this.proc, name, lines.map((line) => `${line}\n`).join(''))
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }
}

const NET_DEV_HEAD = [
  'Inter-|   Receive                                                |  Transmit',
  ' face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed',
]

/** A reader sees the old text or the new one. */
function put(folder: string, name: string, text: string): void {
  const file = path.join(folder, name)
  mkdirSync(path.dirname(file), { recursive: true })
  writeFileSync(`${file}.new`, text)
  renameSync(`${file}.new`, file)
}
