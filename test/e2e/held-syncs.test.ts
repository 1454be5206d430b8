/** No sync of ours is in a measurement of `load`, as strace sees it. */

import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { hasStrace } from '../io/traced-stages.ts'
import { Cluster } from './cluster.ts'

it.skipIf(!hasStrace)(
  'the prepare is synced before the first read, and result folders only after the last one',
  async () => {
    await using cluster = await Cluster.create()
    const log = `${cluster.folder}/calls`
    const prefix = [
      'strace',
      '-f',
      '--seccomp-bpf',
      '-y',
      '-s0',
      '-o',
      log,
      '-e',
      'trace=fsync,fdatasync,syncfs,pread64',
    ]
    const line = 'load data get get --size 4k --count 8 --concurrency 1 --io-rate 20 --duration 2s --agents 2'
    const program = cluster.command(line.split(' '), { prefix })
    expect((await program.ended).code, program.stderr).toBe(0)

    const calls = readFileSync(log, 'utf8').split('\n')
    const isRead = (call: string): boolean => /pread64\(.*prepared-/.test(call)
    const [first, last] = [calls.findIndex(isRead), calls.findLastIndex(isRead)]

    expect(calls.slice(0, first).filter((call) => call.includes('syncfs('))).toHaveLength(2)
    // Without direct I/O, the drop of the cache syncs prepared files between the phases.
    expect(calls.slice(first, last).filter((call) => /(sync|syncfs)\((?!.*prepared-)/.test(call))).toEqual([])
    expect(calls.slice(last).filter((call) => /fdatasync\(.*journal\.jsonl/.test(call))).toHaveLength(3)
  },
)
