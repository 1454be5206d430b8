/** Made-up clients and servers for a `History`. Their counters follow a load, with a little noise and with planted troubles. */

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { SERVERS_FILE, serverLine } from '../../src/results/folder/servers/records.ts'
import { MachineHistory, type ReadingGap } from '../../src/results/machines/history.ts'
import type { MachineRow, MachineSample } from '../../src/work/machines/sample.ts'
import { Prng } from '../sim/prng.ts'
import { STARTED_AT } from './samples.ts'

/** Times are seconds after the start of the stage. */
export type MachinePlant = { readonly name: string; readonly from: number; readonly until: number } & (
  | { readonly kind: 'full cpu' }
  /** An operation takes 20 times as long on this disk. */
  | { readonly kind: 'slow disk'; readonly disk: string }
  | { readonly kind: 'unread'; readonly reason: string }
)

export interface MachinesSketch {
  readonly servers: readonly string[]
  readonly seconds: number
  /** Of the servers. Default: 1 s. */
  readonly intervalSeconds?: number
  readonly plants?: readonly MachinePlant[]
  /** The share of the usual load at this second. Default: 1. */
  loadAt?(second: number): number
}

/** What a machine does under the usual load, within `NOISE`. */
export const USUAL = {
  clients: { cpu: 0.22, link: 0.2 },
  servers: { cpu: 0.4, link: 0.6, diskMs: 0.4 },
}
const NOISE = 0.1
const LINK_BYTES_PER_SECOND = 12.5e9
const CORES = 32
const DISKS = ['nvme0n1', 'nvme1n1', 'nvme2n1', 'nvme3n1']

/** Returns the `machineOf` of a `History`. */
export function madeUpClients(
  sketch: Pick<MachinesSketch, 'plants' | 'loadAt'>,
): (name: string, from: number, until: number) => MachineSample {
  const prng = new Prng(1)
  return (name, from, until) =>
    sampleOf({ side: 'clients', seconds: until - from, prng, ...stateOf(sketch, name, (from + until) / 2) })
}

function* rowsOfServers(sketch: MachinesSketch): Generator<MachineRow> {
  const prng = new Prng(2)
  const { intervalSeconds: seconds = 1 } = sketch
  for (let from = 0; from < sketch.seconds; from += seconds) {
    for (const name of sketch.servers) {
      const state = stateOf(sketch, name, from + seconds / 2)
      if (state.plants.some(({ kind }) => kind === 'unread')) continue
      yield {
        name,
        endedAt: STARTED_AT + 1000 * (from + seconds),
        sample: sampleOf({ side: 'servers', seconds, prng, ...state }),
      }
    }
  }
}

function stateOf(
  { plants = [], loadAt }: Pick<MachinesSketch, 'plants' | 'loadAt'>,
  name: string,
  second: number,
): Pick<Moment, 'load' | 'plants'> {
  return {
    load: loadAt?.(second) ?? 1,
    plants: plants.filter((plant) => plant.name === name && plant.from <= second && second < plant.until),
  }
}

/** Returns the rows and the gaps of the servers, as a page gets them. */
export function historyOfServers(sketch: MachinesSketch): MachineHistory {
  const history = new MachineHistory()
  history.servers.expect(sketch.servers)
  for (const row of rowsOfServers(sketch)) history.servers.add(row)
  for (const gap of gapsOf(sketch)) history.addGap(gap)
  return history
}

/** Writes the servers' file into a result folder, as a command does whose clock is that of `agent`. */
export async function writeServers(dir: string, sketch: MachinesSketch, agent = 'host-1'): Promise<void> {
  function* lines(): Generator<string> {
    yield serverLine({ type: 'servers', at: STARTED_AT, names: sketch.servers })
    yield serverLine({ type: 'clock', at: STARTED_AT, agent, offsetMs: 0, errorMs: 1 })
    for (const row of rowsOfServers(sketch)) yield serverLine({ type: 'row', ...row })
    for (const gap of gapsOf(sketch)) yield serverLine({ type: 'gap', ...gap })
  }
  await writeFile(path.join(dir, SERVERS_FILE), lines())
}

function gapsOf({ plants = [] }: MachinesSketch): ReadingGap[] {
  return plants
    .filter((plant) => plant.kind === 'unread')
    .map(({ name, from, until, reason }) => ({
      name,
      from: STARTED_AT + 1000 * from,
      until: STARTED_AT + 1000 * until,
      reason,
    }))
}

interface Moment {
  readonly side: 'clients' | 'servers'
  readonly seconds: number
  readonly load: number
  readonly plants: readonly MachinePlant[]
  readonly prng: Prng
}

function sampleOf({ side, seconds, load, plants, prng }: Moment): MachineSample {
  const around = (usual: number): number => usual * (1 + NOISE * (prng.next() - prng.next()))
  const cpu = plants.some(({ kind }) => kind === 'full cpu') ? 1 : around(load * USUAL[side].cpu)
  const bytes = around(load * USUAL[side].link) * LINK_BYTES_PER_SECOND * seconds
  const [receivedBytes, sentBytes] = side === 'clients' ? [bytes, bytes / 100] : [bytes / 100, bytes]
  const disks = DISKS.map((name) => {
    const readBytes = bytes / DISKS.length
    const reads = readBytes / 2 ** 17
    const factor = plants.some((plant) => plant.kind === 'slow disk' && plant.disk === name) ? 20 : 1
    const readMs = reads * around(factor * USUAL.servers.diskMs)
    return { name, reads, readBytes, readMs, writes: 0, writtenBytes: 0, writeMs: 0 }
  })
  return {
    seconds,
    cpu: { cores: CORES, busySeconds: cpu * CORES * seconds, busiestCore: Math.min(1, around(1.5 * cpu)) },
    links: [{ name: 'eth0', receivedBytes, sentBytes, speed: LINK_BYTES_PER_SECOND }],
    tcp: { sent: Math.round(sentBytes / 9000), retransmitted: 0 },
    ...(side === 'servers' && { disks }),
  }
}
