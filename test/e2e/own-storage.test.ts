/** Integrity stages on the disk of one host, which loses power together with its agent. */

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import type { RunSummary } from '../../src/results/mod.ts'
import type { Ledger } from '../../src/work/kinds/integrity/data.ts'
import { Cluster, type Program } from './cluster.ts'
import { folderInMemory, untilCaughtUp, untilHeard } from './integrity.ts'
import { expectPassed } from './outputs.ts'
import { holdUntil } from './plans.ts'

vi.setConfig({ testTimeout: 120_000 })

const NO_ALARM = { lost: 0, corrupt: 0, diverged: 0, stale: 0, unchecked: 0 }
const INTEGRITY = { name: 'fsync', type: 'integrity', duration: '2s', objects: 10, size: '4KiB', settle: '300ms' }
const hasExt4 = process.getuid?.() === 0 && spawnSync('xfs_io', ['-V']).status === 0 && existsSync('/dev/loop-control')

const sh = (script: string): unknown => execFileSync('sh', ['-ec', script])

/** ext4 on a loop device. */
class Disk implements Disposable {
  readonly dir: string
  readonly #image = path.join(folderInMemory(), 'disk.img')

  constructor({ folder }: Cluster) {
    this.dir = path.join(folder, 'data', 'disk')
    mkdirSync(this.dir, { recursive: true })
    this.format()
    this.mount()
  }

  format(): void {
    sh(`rm -f ${this.#image}; truncate -s 32M ${this.#image}; mkfs.ext4 -q ${this.#image}`)
  }

  /** A long commit interval keeps the journal from saving unsynced files before the test cuts the power. */
  mount(): void {
    sh(`mount -o loop,commit=600 ${this.#image} ${this.dir}`)
  }

  /** The disk continues as a copy: a mount namespace of another suite may keep the old file system alive, and a new mount would get that. */
  losePower(): void {
    sh(`xfs_io -x -c shutdown ${this.dir}; until umount ${this.dir}; do sleep 0.02; done`)
    sh(`cp ${this.#image} ${this.#image}.new; mv ${this.#image}.new ${this.#image}`)
  }

  [Symbol.dispose](): void {
    spawnSync('umount', ['-l', this.dir])
    rmSync(path.dirname(this.#image), { recursive: true })
  }
}

/** Resolves when the submitter has heard that agent a has written all its objects, and overwrites them, in the load at this position. */
async function overwritten(cluster: Cluster, sequence: number, since: number): Promise<void> {
  const isFull = ({ lanes, coldFrom = 0 }: Ledger): boolean =>
    lanes.every(({ steps, slots }, lane) => (lane < coldFrom ? steps > slots : steps === slots))
  await untilHeard(cluster, 'a', (one) => one.sequence === sequence && one.at > since && isFull(one))
}

async function ending(program: Program) {
  const { code } = await program.ended
  const { summary, results } = JSON.parse(program.stdout) as { summary: RunSummary; results: string }
  const { integrity } = summary.stages.findLast((stage) => stage.integrity !== undefined) ?? {}
  return { code, verdict: summary.verdict, checks: summary.checks, stages: summary.stages, results, integrity }
}

async function verify(cluster: Cluster, results: string) {
  const program = cluster.command(['verify', results, '--json', '--wait', '1'])
  const { code } = await program.ended
  return { code, integrity: JSON.parse(program.stdout).stages?.[0].integrity }
}

describe.skipIf(!hasExt4)('three agents, of which a has a disk of its own', () => {
  let cluster: Cluster
  let disk: Disk
  beforeAll(async () => {
    cluster = await Cluster.of(['a', 'b', 'c'])
    disk = new Disk(cluster)
  })
  afterAll(async () => {
    disk?.[Symbol.dispose]()
    await cluster?.[Symbol.asyncDispose]()
  })

  /** Cuts the power of a in the load at the position `sequence`. The audit can't begin before that. */
  async function cut(keys: object, rejoin: string, sequence = 1, signal?: NodeJS.Signals): Promise<Program> {
    await cluster.met()
    const agents = [{ id: 'a', target_override: `file://${disk.dir}/test/` }, { id: 'b' }, { id: 'c' }]
    const mark = path.join(cluster.folder, 'cut')
    const during = [holdUntil('b', `test $PACELINE_SEQUENCE != ${sequence} || rm ${mark}`)]
    const plan = {
      ...{ target: `${cluster.target}shared/`, io_rate: { iops: 200 }, distributed: { agents } },
      ...{ barrier: { type: 'majority', rejoin }, stages: [{ ...INTEGRITY, ...keys, during }, { type: 'cleanup' }] },
    }
    const since = Date.now()
    const program = await cluster.submit(JSON.stringify(plan), ['--json'])
    await overwritten(cluster, sequence, since)
    await cluster.kill('a', signal)
    disk.losePower()
    writeFileSync(mark, '')
    return program
  }

  it('lose nothing if a comes back before its disk, and clean up all runs', async () => {
    const program = await cut({ repeat: 2 }, '60s', 3)
    cluster.start('a')
    await cluster.until('the audit', () => cluster.of('stage.started', 'a').some(({ sequence }) => sequence === 4))
    await sleep(2 * 300)
    expect(readdirSync(disk.dir)).toEqual([])
    disk.mount()
    const { verdict, checks, stages, ...ended } = await ending(program)
    // On a busy machine, the command that holds the stage may outlast its load.
    expectPassed({ verdict, checks, stages }, ['rate_reached', 'commands_ran'])
    expect(ended).toMatchObject({
      code: 0,
      integrity: { ...NO_ALARM, ownStorage: ['a'], unfinished: [{ writer: 'a', hasReturned: true }] },
    })
    expect(checks.find(({ name }) => name === 'no_loss')).toMatchObject({
      result: 'held',
      text: expect.stringContaining('last 10 ms before the restart of a'),
    })
    const left = [`${disk.dir}/test`, `${cluster.folder}/data/shared`]
      .filter(existsSync)
      .flatMap((dir) => readdirSync(dir))
    expect(left).toEqual([])
  })

  it('find the losses without fsync', async () => {
    const program = await cut({ sync: false }, '60s')
    disk.mount()
    cluster.start('a')
    const { code, integrity } = await ending(program)
    expect({ code, integrity }).toMatchObject({ code: 8, integrity: { ...NO_ALARM, lost: 20 } })
  })

  it('find that all is lost if the disk comes back empty from an orderly restart', async () => {
    const program = await cut({}, '60s', 1, 'SIGTERM')
    disk.format()
    disk.mount()
    cluster.start('a')
    const { code, integrity } = await ending(program)
    expect({ code, integrity }).toMatchObject({ code: 8, integrity: { ...NO_ALARM, lost: 20 } })
    expect(integrity?.unfinished.filter(({ isBehind }) => isBehind)).toEqual([])
  })

  it('leave the objects of a unchecked if it stays away, and verify checks them after the cleanup', async () => {
    const { code, integrity, results } = await ending(await cut({}, '1s'))
    const reason = expect.stringContaining('paceline verify RESULTS --hosts ')
    expect({ code, integrity }).toMatchObject({ code: 1, integrity: { ...NO_ALARM, unchecked: 20, reason } })
    expect(await verify(cluster, results)).toMatchObject({ code: 1, integrity: { ...NO_ALARM, unchecked: 20 } })
    disk.mount()
    expect(await verify(cluster, results)).toMatchObject({ code: 0, integrity: NO_ALARM })
  })
})

it.skipIf(!hasExt4).each([
  [true, 0, 0],
  [false, 8, 20],
])('the submitter is the witness of a single agent (sync: %s)', async (sync, code, lost) => {
  await using cluster = await Cluster.of(['a'])
  using disk = new Disk(cluster)
  const stages = [{ ...INTEGRITY, duration: '60s', sync }, { type: 'cleanup' }]
  const submitter = await cluster.submit(
    JSON.stringify({ target: `file://${disk.dir}/`, io_rate: { iops: 200 }, stages }),
  )
  await overwritten(cluster, 1, 0)
  await cluster.kill('a')
  disk.losePower()
  disk.mount()
  await untilCaughtUp(cluster, 'a')
  submitter.kill('SIGKILL')
  await submitter.ended
  expect(await verify(cluster, await cluster.results())).toMatchObject({ code, integrity: { ...NO_ALARM, lost } })
})
